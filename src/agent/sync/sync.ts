import type { NodeData, SyncTarget } from '../../catalog/index.js'
import type { ServiceDefinition } from '../../config/index.js'
import type { CheckStatus } from '../../model/catalog/health.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { deferred, type Deferred } from '../../lib/async/deferred.js'
import { runInSlices } from '../../lib/async/in-slices.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { errorCode, errorMessage } from '../../lib/errors.js'
import { DeduplicatingLog, type Counter, type Logger, type Metrics } from '../../lib/telemetry/index.js'
import type { SyncDenial } from '../api.js'
import { localChanges } from './local-changes.js'
import { DeferredOutputs } from './deferred-outputs.js'
import { EntryTokens, type AgentEntryTokens } from './entry-tokens.js'
import type { WatchedHealth } from '../health-state.js'
import type { LocalChange } from '../local-state.js'
import {
  compare,
  findSynced,
  isEmpty,
  removalsOfRenamed,
  sameNode,
  union,
  type Correction,
  type ConsulService,
} from './compare.js'
import { isLocalChange, logCorrections } from './corrections.js'
import { describeDenial } from './denials.js'
import { SyncLag } from '../../lib/async/sync-lag.js'
import { entryName, SyncDenials, type SyncEntry } from './denial-log.js'
import { isWorking, next, type SyncEvent, type AntiEntropyState } from './state.js'
import { UnitWriter } from './unit-writer.js'

export interface SyncDependencies {
  readonly local: WatchedHealth
  readonly target: SyncTarget
  readonly tokens: AgentEntryTokens
  readonly node: () => NodeData
  /** This server's `consul` service. It is restored when a local service with the same ID is removed. */
  readonly consulService: ConsulService
  /**
   * Returns `check_update_interval` in milliseconds; 0 syncs every output change. A function, since reloads can change
   * it.
   */
  readonly checkUpdateInterval: () => number
  /** Returns the cluster size. Large clusters run full syncs less often. */
  readonly members: () => number
  /** Called at the start of each full sync, which includes the local changes that the call makes. */
  readonly beforeFullSync?: () => void
  readonly clock: Clock
  /** In [0, 1). */
  readonly random: () => number
  readonly log: Logger
  readonly metrics: Metrics
}

/** Interval plus stagger stays under a minute, so external changes are corrected and logged within that time. */
const fullInterval = 45_000
const fullStagger = 15_000
/** Backoff after a failed or denied sync. The stagger adds up to a quarter. */
const retryMs = { min: 1000, max: 8000 }
/**
 * Staggers full syncs when a server returns: over three seconds from `largeCluster` members up, and proportionally less
 * below.
 */
const serverStagger = 3_000
const largeCluster = 128

/**
 * Anti-entropy: keeps this node's catalog entries equal to the local state. Local changes are pushed immediately,
 * batched per event loop turn. A full sync every minute reverts external changes.
 */
export class Sync {
  readonly #deps: SyncDependencies
  readonly #outputs: DeferredOutputs
  readonly #failures: Counter
  readonly #corrections: Counter
  readonly #failureLog: DeduplicatingLog
  readonly #tokens: EntryTokens
  readonly #denials: SyncDenials
  readonly #lag: SyncLag
  readonly #writer: UnitWriter
  #state: AntiEntropyState = 'idle'
  #services = new Set<string>()
  #checks = new Set<string>()
  #isFullPending = false
  #isPushPending = false
  #syncedFully = false
  /** Consecutive attempts that failed or left entries denied. */
  #retries = 0
  /** Resolves when the next attempt finishes. Created on demand. */
  #next: Deferred<void> | undefined
  #working: Promise<void> = Promise.resolve()
  /** The current or most recent attempt. Under load, attempts run back to back and `#working` never resolves. */
  #inFlight: Promise<void> = Promise.resolve()
  #fullTimer: Timer | undefined
  /** Counts the calls of {@link scheduleFullSync}. */
  #fullRequests = 0
  #fullDueAt = Infinity
  #subscription: { close(): void } | undefined
  #resolveFirstSync: (() => void) | undefined

  constructor(deps: SyncDependencies) {
    this.#deps = deps
    this.#outputs = new DeferredOutputs(deps, ids => {
      for (const id of ids) this.#checks.add(id)
      this.#push()
    })
    this.#failures = deps.metrics.counter('sync.failures', 'failed attempts to sync local state to the catalog')
    this.#failureLog = new DeduplicatingLog(deps.log, deps.clock)
    this.#tokens = new EntryTokens(deps.local, deps.tokens)
    this.#denials = new SyncDenials(deps.log)
    this.#lag = new SyncLag(deps.clock)
    this.#writer = new UnitWriter({ ...deps, tokens: this.#tokens, denials: this.#denials })
    deps.metrics.gauge(
      'sync.lag_seconds',
      'age of the oldest local change that is not synced to the catalog',
      () => this.#lag.seconds,
    )
    deps.metrics.gauge('sync.refused', 'local entries whose sync is denied by ACLs', () => this.#denials.count)
    this.#corrections = deps.metrics.counter(
      'sync.corrections',
      'catalog entries of this node that were restored after an external change',
    )
  }

  /**
   * Starts syncing. Resolves when the first full sync is committed, after any number of retries, or on {@link stop}.
   */
  start(): Promise<void> {
    this.#subscribe()
    const first = new Promise<void>(resolve => {
      this.#resolveFirstSync = resolve
    })
    this.#fire('full-due')
    return first
  }

  /** Resolves when all changes so far have been sent, or the attempt has failed and was logged. */
  pushed(): Promise<void> {
    if (this.#state === 'stopped') return Promise.resolve()
    return this.#isPushPending ? (this.#next ??= deferred()).promise : this.#inFlight
  }

  /** Like {@link pushed}, but resolves at the latest when the oldest unsynced change is `ms` old. */
  async pushedWithin(ms: number): Promise<void> {
    const lag = this.lagMs
    if (this.#lag.isBehind && lag < ms) await waitAtMost(this.#deps.clock, ms - lag, this.pushed())
  }

  /** Resolves to whether all changes so far have reached the catalog within `ms`. Later changes do not count. */
  async hasPushedWithin(ms: number): Promise<boolean> {
    const { clock } = this.#deps
    const calledAt = clock.monotonic()
    await waitAtMost(clock, ms, this.pushed())
    return !this.#lag.hasChangeUntil(calledAt)
  }

  /**
   * Schedules a full sync, for example when a server appears: within three seconds if this agent has something to
   * sync, and otherwise later in a large cluster, whose agents all do this at once.
   */
  scheduleFullSync(): void {
    if (this.#subscription === undefined) return
    this.#fullRequests++
    const { members, random } = this.#deps
    const factor = this.#syncedFully && this.#retries === 0 ? scale(members()) : 1
    this.#scheduleFull(factor * serverStagger * Math.min(1, members() / largeCluster) * random())
  }

  /** Runs a full sync now, after the node entry or an agent token has changed. */
  syncFullNow(): void {
    // Before the start, the local state is incomplete and a sync would remove the missing entries.
    if (this.#subscription === undefined) return
    this.#lag.changed()
    this.#fire('full-due')
  }

  /** The entries that the servers denied at the last attempt. */
  denials(datacenter: string): readonly SyncDenial[] {
    const context = { local: this.#deps.local, tokens: this.#tokens, node: this.#deps.node().node, datacenter }
    return this.#denials.all.map(denial => describeDenial(denial, context))
  }

  /** Implements `PublishedStatus`. */
  publishedStatus(service: ServiceDefinition | undefined): CheckStatus {
    return this.#syncedFully ? this.#writer.published.statusOf(service) : 'critical'
  }

  /** Retries denied entries, if there are any. Resolves when the attempt is over. */
  retryDenied(): Promise<void> {
    if (this.#denials.count === 0 || this.#state === 'stopped') return Promise.resolve()
    const { promise } = (this.#next ??= deferred())
    this.#fire('full-due')
    return promise
  }

  /** Resumes after {@link stop} with a full sync. */
  resume(): void {
    if (this.#state !== 'stopped') return
    this.#state = 'idle'
    this.#subscribe()
    this.#fire('full-due')
  }

  /** Stops syncing and waits for the attempt in flight. */
  async stop(): Promise<void> {
    this.#subscription?.close()
    this.#fullTimer?.cancel()
    this.#outputs.close()
    const working = this.#working
    this.#state = next(this.#state, 'stop')
    this.#resolveFirstSync?.()
    this.#next?.resolve()
    this.#next = undefined
    await working
  }

  #subscribe(): void {
    this.#subscription = this.#deps.local.subscribe(change => {
      this.#changed(change)
    })
  }

  #changed(change: LocalChange): void {
    if (change.op === 'gone') this.#tokens.onRemovedLocally(change.kind, change.id, change.token ?? '')
    if (change.kind === 'check' && change.op === 'output' && this.#outputs.defer(change.id)) return
    if (change.kind === 'check') {
      this.#outputs.forget(change.id)
      this.#checks.add(change.id)
    } else this.#services.add(change.id)
    this.#lag.changed()
    this.#push()
  }

  /** Schedules a push that batches all changes of this event loop turn. */
  #push(): void {
    if (this.#isPushPending || this.#state === 'stopped') return
    this.#isPushPending = true
    setImmediate(() => {
      if (this.#isPushPending) this.#fire('changes-due')
    })
  }

  get lagMs(): number {
    return this.#lag.seconds * 1000
  }

  #fire(event: SyncEvent): void {
    if (event === 'full-due') this.#isFullPending = true
    if (isWorking(this.#state)) return
    this.#state = next(this.#state, event)
    if (isWorking(this.#state)) this.#working = this.#work()
  }

  async #work(): Promise<void> {
    while (isWorking(this.#state)) {
      const waitedFor = this.#next
      this.#next = undefined
      this.#isPushPending = false
      if (this.#state === 'full') this.#isFullPending = false
      this.#lag.startAttempt()
      // Until a full sync has succeeded, the catalog may lack the service of a changed check, or the reverse.
      const attempt = this.#attempt(this.#state === 'full' || !this.#syncedFully)
      this.#inFlight = attempt.then(() => undefined)
      const outcome = await attempt
      this.#lag.finishAttempt(outcome)
      waitedFor?.resolve()
      this.#state = next(this.#state, outcome)
      if (outcome === 'failed' || this.#denials.count > 0) this.#scheduleRetry()
      else this.#retries = 0
      if (this.#isFullPending) this.#state = next(this.#state, 'full-due')
      else if (this.#isPushPending) this.#state = next(this.#state, 'changes-due')
    }
  }

  async #attempt(full: boolean): Promise<'succeeded' | 'failed'> {
    if (full) {
      this.#deps.beforeFullSync?.()
      this.#queueDeniedRemovals()
    }
    const services = this.#services
    const checks = this.#checks
    this.#services = new Set()
    this.#checks = new Set()
    try {
      if (full || !(await this.#sendChanges(services, checks))) await this.#compareAll(services, checks)
      this.#failureLog.reset()
      return 'succeeded'
    } catch (error) {
      for (const id of services) this.#services.add(id)
      for (const id of checks) this.#checks.add(id)
      if (this.#state === 'stopped') return 'failed'
      this.#failures.add()
      this.#failureLog.log(
        isJoinPending(error) ? 'warn' : 'error',
        'failed to sync local state to the catalog; retrying',
        errorMessage(error),
        { full, error: errorMessage(error) },
      )
      return 'failed'
    }
  }

  /** Returns false if the catalog has lost the service of a changed check. */
  async #sendChanges(services: ReadonlySet<string>, checks: ReadonlySet<string>): Promise<boolean> {
    const changes = await this.#writer.requestFor(services, checks)
    try {
      if (!isEmpty(changes)) this.#denials.record(changes, await this.#writer.write(changes, false))
      return true
    } catch (error) {
      if (errorCode(error) === 'CATALOG_MISSING_SERVICE') return false
      throw error
    }
  }

  /** Retries denied removals, which the comparison would miss if the agent's token cannot read the entry. */
  #queueDeniedRemovals(): void {
    const { local } = this.#deps
    for (const { kind, id } of [...this.#denials.all, ...this.#writer.retained]) {
      if (kind === 'service' && !local.services().has(id)) this.#services.add(id)
      if (kind === 'check' && !local.checks().has(id)) this.#checks.add(id)
    }
  }

  async #compareAll(services: ReadonlySet<string>, checks: ReadonlySet<string>): Promise<void> {
    const { local, node, consulService, clock, random, members, log } = this.#deps
    const desired = node()
    const started = clock.monotonic()
    const fullRequests = this.#fullRequests
    const remote = await this.#writer.read()
    const ignoreOutput = this.#deps.checkUpdateInterval() > 0
    const synced = await runInSlices(findSynced(local, remote, desired.node, ignoreOutput))
    for (const id of this.#services) synced.services.delete(id)
    for (const id of this.#checks) synced.checks.delete(id)
    const { changes, corrections, tags } = compare(local, remote, desired, { ignoreOutput, consulService, synced })
    for (const [id, foreign] of tags) if (!services.has(id) && !this.#services.has(id)) local.adoptTags(id, foreign)
    const all = union(changes, localChanges(this.#deps, services, checks))
    const isNodeCurrent = sameNode(remote, desired)
    // A previously denied entry is not an external change.
    const isAllowed = (entry: SyncEntry): boolean => !this.#denials.has(entry)
    const isLocal = (entry: SyncEntry): boolean =>
      isLocalChange(entry, services, checks) || isLocalChange(entry, this.#services, this.#checks)
    const external = corrections.filter(({ entry }) => !isLocal(entry) && isAllowed(entry))
    this.#denials.record('all', await this.#writer.write(all, !isNodeCurrent))
    const outdated = removalsOfRenamed(all, remote, id => !isAllowed({ kind: 'service', id }))
    if (!isEmpty(outdated)) await this.#writer.write(outdated, false)
    const retained = new Set(this.#writer.retained.map(entryName))
    this.#report(
      external.filter(
        ({ entry, reason }) =>
          // An entry that ACLs hide from this agent may still exist.
          isAllowed(entry)
          && !retained.has(entryName(entry))
          && !(remote.leftOut === true && reason === 'missing in the catalog'),
      ),
    )
    log.debug('compared this node with the catalog', {
      written: all.put.services.length + all.put.checks.length,
      took: Math.round(clock.monotonic() - started) / 1000,
    })
    // A full sync that was requested meanwhile stays due, because the catalog may have changed after the read.
    if (fullRequests === this.#fullRequests)
      this.#scheduleFull(scale(members()) * (fullInterval + fullStagger * random()))
    this.#syncedFully = true
    this.#resolveFirstSync?.()
    this.#resolveFirstSync = undefined
  }

  #report(corrections: readonly Correction[]): void {
    this.#corrections.add(logCorrections(this.#deps.log, corrections, !this.#syncedFully))
  }

  /** Never postpones a full sync, which a steady stream of changes would do forever. */
  #scheduleRetry(): void {
    const { members, random, clock } = this.#deps
    const delay = scale(members()) * retryDelay(retryMs, ++this.#retries) * (1 + random() / 4)
    if (clock.monotonic() + delay < this.#fullDueAt) this.#scheduleFull(delay)
  }

  #scheduleFull(delay: number): void {
    this.#fullTimer?.cancel()
    this.#fullDueAt = this.#deps.clock.monotonic() + delay
    if (this.#state !== 'stopped')
      this.#fullTimer = this.#deps.clock.after(delay, () => {
        this.#fullDueAt = Infinity
        this.#fire('full-due')
      })
  }
}

/** Interval multiplier: adds 1 for each doubling of the cluster above 128 members, to limit the total load. */
const scale = (members: number): number => (members <= 128 ? 1 : Math.ceil(Math.log2(members) - 7) + 1)

/** Whether the cluster has no leader yet, this agent knows no server, or no server has accepted it as a member. */
const isJoinPending = (error: unknown): boolean =>
  ['STORE_NO_LEADER', 'CLUSTER_NO_SERVERS', 'CLUSTER_ID_IN_USE'].includes(errorCode(error) ?? '')
