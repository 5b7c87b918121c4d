import type { Clock } from '../../lib/async/clock.js'
import { firstOf } from '../../lib/async/first-of.js'
import { isAborted } from '../../lib/async/light-signal.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { Notifier } from '../../lib/async/notifier.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { objectsOf, type Fields } from '../../lib/data/plain-data.js'
import type { ConsulApi } from '../mirror/consul-client.js'
import { earliestChange, pauseAfter, retryDelays } from '../pacing.js'
import {
  assertHasLeader,
  assertOtherCluster,
  listNodes,
  nextIndex,
  nodesWithNewStatus,
  readNode,
  registrationIndex,
  type ListedNodes,
  type Listing,
} from './requests.js'
import { MusterError } from '../../lib/errors.js'

export interface ConsulCacheDeps {
  /** Called for each read, which fails if it throws. */
  readonly consul: () => ConsulApi
  readonly clusterId: () => string | undefined
  readonly clock: Clock
}

export interface ConsulSnapshot {
  /** A node that has not changed is usually the same object as in the previous snapshot. */
  readonly nodes: ListedNodes
  /** How often the whole catalog has been read. */
  readonly fullReads: number
}

/** Reading more nodes one by one would cost as much as a full read. */
const maxNodeReads = 64
const concurrentReads = 4
const pingIntervalMs = 5000
/** How long a change that affects no status may wait for a full read. */
const deferralMs = ({ megabytes }: Listing): number => Math.min(30_000, 1000 * megabytes)
/** The interval of full reads without a change. They find what the token has since been allowed or denied to read. */
const idleIntervalMs = ({ megabytes }: Listing): number => Math.min(300_000, Math.max(60_000, 30_000 * megabytes))

/**
 * Consul's catalog, read once for the mirror and the export. Consul reports that something has changed, but not what.
 * So a changed node or service needs a full read, while a new status of a check is found in the list of failing checks.
 */
export class ConsulCache {
  /** Called for each new snapshot, with the monotonic time of the oldest change in it. */
  onChange: ((changedAt: number) => void) | undefined
  readonly #deps: ConsulCacheDeps
  readonly #updated = new Notifier()
  readonly #readRequested = new Notifier()
  #snapshot: ConsulSnapshot | undefined
  #failure: { readonly error: unknown } | undefined
  #listing: Listing | undefined
  /** The nodes that were read one by one since the last full read started. */
  readonly #newer = new Map<string, { readonly index: number; readonly node: Fields }>()
  /** The index up to which each change has been read or deferred. */
  #index = 0
  readonly #fullRead = { started: 0, endedAt: 0, dueAt: -Infinity }
  #behindSince: number | undefined
  #pingSince: number | undefined

  constructor(deps: ConsulCacheDeps) {
    this.#deps = deps
  }

  /** For how long the cache may have lacked a change. That includes the time for which Consul has not responded. */
  get lagSeconds(): number {
    const since = this.#behindSince ?? this.#pingSince
    return since === undefined ? 0 : (this.#deps.clock.monotonic() - since) / 1000
  }

  /** Resolves with the latest snapshot, once it differs from `previous`. Rejects while Consul cannot be read. */
  async read(signal: AbortSignal, previous?: ConsulSnapshot): Promise<ConsulSnapshot> {
    for (;;) {
      signal.throwIfAborted()
      if (this.#failure !== undefined) throw this.#failure.error
      if (this.#snapshot !== undefined && this.#snapshot !== previous) return this.#snapshot
      await this.#updated.next(signal)
    }
  }

  /** Resolves when the snapshot has the current state of these nodes, given their names in lower case. */
  async refresh(keys: readonly string[], signal: AbortSignal): Promise<void> {
    const isRead = await this.#readNodes(this.#deps.consul(), keys, signal).catch(() => false)
    if (!isRead) await this.refreshAll(signal)
  }

  async refreshAll(signal: AbortSignal): Promise<void> {
    const { started } = this.#fullRead
    this.#fullRead.dueAt = -Infinity
    this.#readRequested.notify()
    let snapshot = await this.read(signal)
    while (snapshot.fullReads <= started) snapshot = await this.read(signal, snapshot)
  }

  /** Never rejects. */
  async run(closed: AbortSignal): Promise<void> {
    const { consul, clock } = this.#deps
    let failures = 0
    let readAt = clock.monotonic()
    while (!closed.aborted) {
      try {
        const api = consul()
        const waitingSince = clock.monotonic()
        const index = await this.#waitForChange(api, closed)
        this.#behindSince ??= this.#pingSince ?? earliestChange(readAt, waitingSince, clock.monotonic())
        readAt = clock.monotonic()
        const isRead =
          index !== undefined
          && (index === this.#index || (await this.#readStatuses(api, index, closed).catch(falseIfDenied)))
        if (!isRead) await this.#readAll(api, closed)
        this.#behindSince = undefined
        failures = 0
      } catch (error) {
        this.#failure = { error }
        this.#behindSince ??= this.#pingSince ?? clock.monotonic()
        this.#fullRead.dueAt = -Infinity
        this.#updated.notify()
        failures++
      }
      this.#pingSince = undefined
      const delayMs = failures > 0 ? retryDelay(retryDelays, failures) : pauseAfter(clock.monotonic() - readAt)
      await pause(clock, delayMs, closed)
    }
  }

  /** Resolves with the index of the catalog, or with undefined when a full read is due. */
  async #waitForChange(api: ConsulApi, closed: AbortSignal): Promise<number | undefined> {
    const { clock } = this.#deps
    const dueInMs = this.#fullRead.dueAt - clock.monotonic()
    if (dueInMs <= 0 || this.#index === 0) return undefined
    const index = await firstOf<unknown>(
      closed,
      signal => nextIndex(api, this.#index, signal),
      signal => pause(clock, dueInMs, signal),
      signal => this.#readRequested.next(signal),
      signal => this.#ping(api, signal),
    )
    return typeof index === 'number' ? index : undefined
  }

  /** A blocking query alone cannot distinguish a Consul that hangs from one in which nothing changes. */
  async #ping(api: ConsulApi, signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps
    for (;;) {
      await pause(clock, pingIntervalMs, signal)
      if (isAborted(signal)) return
      this.#pingSince = clock.monotonic()
      await assertHasLeader(api, signal).catch(falseIfDenied)
      this.#pingSince = undefined
    }
  }

  /** Reads the nodes on which a check has a new status. Returns false if the change needs a full read. */
  async #readStatuses(api: ConsulApi, index: number, closed: AbortSignal): Promise<boolean> {
    const listing = this.#listing
    const snapshot = this.#snapshot
    // An index that went backward means that Consul was reset.
    if (listing === undefined || snapshot === undefined || index < this.#index) return false
    if ((await registrationIndex(api, closed)) > listing.index) return false
    const keys = await nodesWithNewStatus(api, snapshot.nodes, closed)
    if (keys === undefined || !(await this.#readNodes(api, keys, closed))) return false
    this.#index = index
    // An output or a passing check may have changed too. That is certain if the latest change is still unread.
    const hasLatest = [...this.#newer.values()].some(({ node }) =>
      objectsOf(node.Checks).some(({ ModifyIndex }) => ModifyIndex === index),
    )
    const { dueAt, endedAt } = this.#fullRead
    const deferredFrom = hasLatest ? this.#deps.clock.monotonic() : endedAt
    this.#fullRead.dueAt = Math.min(dueAt, deferredFrom + deferralMs(listing))
    return true
  }

  /** May run during a full read. Returns false if there are too many nodes, or if one is gone. */
  async #readNodes(api: ConsulApi, keys: readonly string[], signal: AbortSignal): Promise<boolean> {
    if (keys.length > maxNodeReads) return false
    const results = await mapConcurrently(keys, concurrentReads, async key => ({
      key,
      result: await readNode(api, key, signal),
    }))
    if (keys.length === 0 || this.#snapshot === undefined) return keys.length === 0
    const nodes = new Map(this.#snapshot.nodes)
    for (const { key, result } of results) {
      const cachedIndex = Math.max(this.#listing?.index ?? 0, this.#newer.get(key)?.index ?? 0)
      if (result === undefined || result.index <= cachedIndex) continue
      this.#newer.set(key, result)
      nodes.set(key, result.node)
    }
    this.#publish({ ...this.#snapshot, nodes })
    return results.every(({ result }) => result !== undefined)
  }

  async #readAll(api: ConsulApi, closed: AbortSignal): Promise<void> {
    const { clock } = this.#deps
    const fullRead = this.#fullRead
    fullRead.started++
    fullRead.dueAt = Infinity
    this.#newer.clear()
    const clusterId = this.#deps.clusterId()
    if (clusterId !== undefined) await assertOtherCluster(api, clusterId, closed).catch(falseIfDenied)
    const listing = await listNodes(api, this.#listing, closed)
    const nodes = new Map(listing.nodes)
    for (const [key, { index, node }] of this.#newer) if (index > listing.index) nodes.set(key, node)
    fullRead.endedAt = clock.monotonic()
    fullRead.dueAt = Math.min(fullRead.dueAt, fullRead.endedAt + idleIntervalMs(listing))
    this.#listing = listing
    this.#index = listing.index
    this.#failure = undefined
    this.#publish({ nodes, fullReads: fullRead.started })
  }

  #publish(snapshot: ConsulSnapshot): void {
    this.#snapshot = snapshot
    this.onChange?.(this.#behindSince ?? this.#deps.clock.monotonic())
    this.#updated.notify()
  }
}

/** `block_endpoints`, or a proxy in front of Consul, may allow only the full read. */
function falseIfDenied(error: unknown): false {
  if (error instanceof MusterError && error.status === 403) return false
  throw error
}
