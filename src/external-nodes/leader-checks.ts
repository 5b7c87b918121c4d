import { exactNode, putCheckResults, reapCriticalService, type Catalog, type ExternalResult } from '../catalog/index.js'
import { createCheckRunner, type AliasSource, type RunnerDependencies, type CheckRunner } from '../checks/index.js'
import type { CheckDefinition, Settings } from '../config/index.js'
import { RoundLoop } from '../declared/index.js'
import { pause } from '../lib/async/pause.js'
import type { StallClock } from '../lib/async/stall-clock.js'
import { errorMessage } from '../lib/errors.js'
import { BurstLog, DeduplicatingLog, type Logger } from '../lib/telemetry/index.js'
import { summarizeOutput } from '../agent/index.js'
import { storedOutput } from '../model/catalog/entry-limits.js'
import { isCheckStatus, type CheckStatus } from '../model/catalog/health.js'
import { noRuns, type Runs } from '../model/run-record.js'
import type { AssignedCheck, CheckSource } from './check-sources.js'
import { checkedBy, isNotChecked, isResult, notCheckedBy, withoutServer } from './outputs.js'

const concurrency = 128
const resultsPerTransaction = 100
/** Characters of definitions and outputs at which a transaction is full. A result rewrites its whole check. */
const transactionSize = 256 * 1024
/** If this process or the quorum is unresponsive for longer, results may reflect that instead of their targets. */
const maxDelayMs = 2000
const retryMs = 1000
/** How long a TTL report waits for its status to be written, in milliseconds. */
const maxReportWaitMs = 5000

export interface LeaderChecksDeps extends Pick<
  RunnerDependencies,
  'clock' | 'random' | 'tls' | 'proxies' | 'secrets' | 'beforeFailure'
> {
  readonly catalog: Catalog
  readonly isLeader: () => boolean
  readonly stalls: StallClock
  readonly log: Logger
}

interface RunningCheck {
  readonly assigned: AssignedCheck
  isTtl: boolean
  /** No server has a result for this definition yet. */
  isNew: boolean
  latest: Pick<ExternalResult, 'status' | 'output'> | undefined
  /** On the monotonic clock. */
  writtenAt: number
}

const keyOf = ({ node, id }: { readonly node: string; readonly id: string }): string => `${node.toLowerCase()}\0${id}`

const knownStatus = (status: string): CheckStatus => (isCheckStatus(status) ? status : 'critical')

/**
 * Runs the checks of one source during one term as leader. Each round compares the latest results with the catalog, so
 * it also corrects a status that a registration has reset.
 */
export class LeaderChecks {
  readonly loop: RoundLoop
  readonly #deps: LeaderChecksDeps
  readonly #settings: () => Settings
  readonly #source: CheckSource
  readonly #runner: CheckRunner
  readonly #warnings: DeduplicatingLog
  readonly #firstFailures: BurstLog
  readonly #running = new Map<string, RunningCheck>()
  readonly #aliasListeners = new Set<() => void>()
  readonly #closed = new AbortController()
  readonly #unsubscribe: () => void

  constructor(deps: LeaderChecksDeps, settings: () => Settings, source: CheckSource) {
    const { catalog, clock, random, tls, proxies, secrets, beforeFailure, log } = deps
    this.#deps = deps
    this.#settings = settings
    this.#source = source
    this.#warnings = new DeduplicatingLog(log, clock)
    this.#firstFailures = new BurstLog(log, clock, {
      level: 'warn',
      summary: 'more checks failed at their first run',
    })
    this.loop = new RoundLoop({ catalog, clock, topics: () => source.topics(), round: () => this.#round() })
    this.#runner = createCheckRunner({
      clock,
      random,
      tls,
      proxies,
      ...(secrets && { secrets }),
      beforeFailure,
      log,
      concurrency,
      aliases: this.#aliases(),
      reports: {
        report: (key, status, output) => {
          this.#report(key, status, output)
        },
        reap: (service, key) => void this.#reap(service, key),
      },
    })
    // After a stall of this process, probes time out and TTLs expire although their services are healthy.
    this.#unsubscribe = deps.stalls.onTick(lateMs => {
      if (lateMs > maxDelayMs && this.#running.size > 0) this.#discard('this process was stalled')
    })
    void this.loop.run()
  }

  /** Passes a report to a TTL check. Resolves to whether the check runs here and the catalog has the status. */
  async heartbeat(node: string, id: string, status: CheckStatus, output: string): Promise<boolean> {
    const key = keyOf({ node, id })
    if (this.#running.get(key)?.isTtl !== true) await this.loop.settle(maxReportWaitMs)
    const check = this.#running.get(key)
    if (check?.isTtl !== true) return false
    this.#runner.heartbeat(key, status, output)
    if (this.#isDue(check)) await this.loop.settle(maxReportWaitMs)
    return this.#running.get(key) === check && !this.#isDue(check)
  }

  /** Returns no runs while the catalog has another definition of the check. */
  runsOf(node: string, definition: CheckDefinition): Runs {
    const key = keyOf({ node, id: definition.id })
    return this.#running.get(key)?.assigned.define() === definition ? this.#runner.runsOf(key) : noRuns
  }

  rerun(): void {
    this.#runner.rerun(() => true)
  }

  close(): Promise<void> {
    this.loop.close()
    this.#firstFailures.flush()
    this.#closed.abort()
    this.#unsubscribe()
    this.#stopAll()
    return this.#runner.close()
  }

  async #round(): Promise<boolean> {
    const { clock } = this.#deps
    const started = clock.monotonic()
    try {
      this.#assign()
      this.loop.charge(clock.monotonic() - started)
      if (this.#running.size > 0) this.loop.repeatIn(Math.max(retryMs, this.#settings().checkUpdateInterval / 10))
      await this.#write([...this.#running.values()].filter(check => this.#isDue(check)))
    } catch (error) {
      this.#discard(errorMessage(error))
      await pause(clock, retryMs, this.#closed.signal)
    }
    return true
  }

  /** Starts and stops checks to match the source. */
  #assign(): void {
    const assigned = new Map(this.#source.list().map(one => [keyOf(one), one]))
    for (const key of this.#running.keys()) if (!assigned.has(key)) this.#stop(key)
    for (const [key, one] of assigned)
      if (this.#running.get(key)?.assigned.version !== one.version) this.#start(key, one)
    for (const listener of this.#aliasListeners) listener()
  }

  #start(key: string, assigned: AssignedCheck): void {
    const { catalog, clock } = this.#deps
    const { status = '', output = '' } = catalog.checks.get(assigned.node, assigned.id) ?? {}
    const isChanged = this.#running.has(key)
    const defined = assigned.define()
    const check: RunningCheck = {
      assigned,
      isTtl: false,
      isNew: isChanged || !isResult(output),
      latest: undefined,
      writtenAt: clock.monotonic(),
    }
    this.#stop(key)
    this.#running.set(key, check)
    if (typeof defined === 'string') {
      check.latest = { status: undefined, output: notCheckedBy(this.#settings().nodeName, defined) }
      return
    }
    if (isNotChecked(output)) check.latest = { status: undefined, output: '' }
    check.isTtl = defined.kind.type === 'ttl'
    const { kind } = defined
    const definition: CheckDefinition = {
      ...defined,
      id: key,
      kind: kind.type === 'alias' && kind.node === '' ? { ...kind, node: assigned.node } : kind,
    }
    // A changed check runs at once, and its first result applies, as on an agent.
    if (isChanged) this.#runner.start({ ...definition, status: 'critical' })
    else if (!isResult(output)) this.#runner.start(definition)
    else
      this.#runner.start(definition, { status: knownStatus(status), output: withoutServer(output), isConfirmed: true })
  }

  #report(key: string, status: CheckStatus, output: string): void {
    const { nodeName, discardCheckOutput } = this.#settings()
    this.#deps.stalls.poll()
    const check = this.#running.get(key)
    if (check === undefined) return
    const shown = discardCheckOutput ? '' : output
    if (check.isNew && status !== 'passing') {
      const { node, id } = check.assigned
      this.#firstFailures.log('check failed at its first run', {
        node,
        check: id,
        status,
        output: summarizeOutput(shown),
      })
    }
    check.isNew = false
    check.latest = { status, output: storedOutput(checkedBy(nodeName, shown)) }
    if (this.#isDue(check)) this.loop.request()
  }

  /**
   * Whether the latest result must be written now. If only the output differs between two results of a check, the write
   * waits for `check_update_interval`. Any other change is due at once.
   */
  #isDue({ assigned: { node, id }, latest, writtenAt }: RunningCheck): boolean {
    const { catalog, clock } = this.#deps
    const stored = catalog.checks.get(node, id)
    if (latest === undefined || stored === undefined) return false
    if ((latest.status ?? stored.status) !== stored.status) return true
    if (latest.output === stored.output) return false
    const isDeferred = isResult(latest.output) && isResult(stored.output)
    return !isDeferred || clock.monotonic() - writtenAt >= this.#settings().checkUpdateInterval
  }

  async #write(checks: readonly RunningCheck[]): Promise<void> {
    const { catalog, clock, log } = this.#deps
    const results = checks.flatMap(check => (check.latest ? { ...this.#fenced(check), ...check.latest } : []))
    if (results.length === 0) return
    const started = clock.monotonic()
    // A leader that is cut off sees every target fail. The quorum must respond after the results were obtained.
    await catalog.barrier({ requireQuorum: true })
    if (clock.monotonic() - started > maxDelayMs) throw new Error('the other servers were slow to respond')
    for (const batch of batchesOf(results, catalog)) {
      const { result } = await catalog.execute(putCheckResults(batch, clock.now()), {
        reason: 'the leader runs this check',
      })
      for (const { node, id, status = '' } of result)
        log[status === 'passing' ? 'info' : 'warn'](`check is now ${status}`, { node, check: id })
    }
    for (const check of checks) check.writtenAt = clock.monotonic()
  }

  async #reap(service: string, key: string): Promise<void> {
    const { catalog, log } = this.#deps
    const check = this.#running.get(key)
    if (check === undefined) return
    const fields = { node: check.assigned.node, service, check: check.assigned.id }
    try {
      const { result } = await catalog.execute(reapCriticalService(this.#fenced(check)), {
        reason: `its check ${JSON.stringify(check.assigned.id)} was critical for too long`,
      })
      if (result) log.warn('deregistered a service that was critical for too long', fields)
    } catch (error) {
      log.warn('failed to deregister a critical service; retrying', { ...fields, error: errorMessage(error) })
    }
  }

  /** Wraps a check so that its `isCurrent` is false once the check is stopped or this server loses leadership. */
  #fenced(check: RunningCheck): AssignedCheck {
    const { assigned } = check
    const isRunning = (): boolean => this.#deps.isLeader() && this.#running.get(keyOf(assigned)) === check
    return { ...assigned, isCurrent: (state, stored) => isRunning() && assigned.isCurrent(state, stored) }
  }

  /** Drops all results. The next round continues from the catalog, as a new leader would. */
  #discard(cause: string): void {
    if (this.loop.isClosed) return
    this.#warnings.log('warn', 'discarded the results of external checks; restarting them', cause, { cause })
    this.#stopAll()
    this.loop.request()
  }

  #stopAll(): void {
    for (const key of this.#running.keys()) this.#stop(key)
  }

  #stop(key: string): void {
    this.#running.delete(key)
    this.#runner.stop(key)
  }

  #aliases(): AliasSource {
    const { catalog } = this.#deps
    return {
      statusOf: ({ node, service }) => {
        const name = exactNode(catalog, node)?.node
        if (name === undefined || (service !== '' && catalog.services.get(name, service) === undefined)) return 'absent'
        return catalog.checks
          .ofNode(name)
          .filter(({ serviceId }) => serviceId === '' || serviceId === service)
          .map(check => ({ ...check, id: keyOf(check), status: knownStatus(check.status) }))
      },
      onChange: listener => {
        this.#aliasListeners.add(listener)
        return { close: () => this.#aliasListeners.delete(listener) }
      },
    }
  }
}

function* batchesOf(results: readonly ExternalResult[], { checks }: Catalog): Generator<readonly ExternalResult[]> {
  let batch: ExternalResult[] = []
  let size = 0
  for (const result of results) {
    const { definition, notes } = checks.get(result.node, result.id) ?? {}
    size += JSON.stringify([definition, notes, result.output]).length
    if (batch.push(result) < resultsPerTransaction && size < transactionSize) continue
    yield batch
    batch = []
    size = 0
  }
  if (batch.length > 0) yield batch
}
