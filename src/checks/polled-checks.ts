import { startsProgram, type PolledOptions } from './schema/index.js'
import { deferred, type Deferred } from '../lib/async/deferred.js'
import { LightSignal } from '../lib/async/light-signal.js'
import { errorMessage } from '../lib/errors.js'
import type { CheckDefinition } from './schema/index.js'
import { firstBytes } from '../lib/http/first-bytes.js'
import { noSecrets } from '../lib/text/secret-values.js'
import { RunRecord, type Runs } from '../model/run-record.js'
import { containerConcurrency, containerExtraOutputBytes } from './container-limits.js'
import { RunQueue, type Queued } from './run-queue.js'
import { runPolledCheck } from './runners.js'
import { redefine } from './redefine.js'
import { Schedule } from './schedule.js'
import { applyThresholds, initialCounts, type ResultCounts } from './thresholds.js'
import type { CheckResult, RunnerDependencies } from './types.js'
import { critical } from './results.js'

/** A check without a known status first runs within this many milliseconds... */
const firstRunWindowMs = 200
/** ...plus this for each check whose first run is not due yet, which staggers a start with thousands... */
const spreadPerCheck = 1
/** ...but never later than this, which is also the window for a check with a restored status. */
const maxStagger = 10_000

/** A check is late if it waits for a slot for longer than its interval, and at least this long. */
const minLateMs = 5000
const isLate = (waitedMs: number, { interval }: PolledOptions): boolean => waitedMs > Math.max(interval, minLateMs)
/** A failed run that took this share of its timeout has timed out. Timers can fire slightly early. */
const timedOutShare = 0.9

/**
 * Run times are rounded to a multiple of `ms` or of `share` of the interval, whichever is less. Thousands of checks
 * then wake the process only ten times a second, which halves their CPU time.
 */
const alignment = { ms: 100, share: 0.01 }

/** Rounds a time so that checks with the same interval run together. */
function alignedTime(at: number, interval: number): number {
  const step = Math.floor(Math.min(alignment.ms, interval * alignment.share))
  return step < 2 ? at : Math.round(at / step) * step
}

/** Reruns are spread over a window that grows with each check, more so if it starts a program. In milliseconds. */
const rerunWindow = { min: 2000, perNetworkCheck: 2, perProgram: 10, max: 20_000 }

function rerunWindowMs(checks: readonly PolledCheck[]): number {
  const { perNetworkCheck, perProgram, max } = rerunWindow
  const programs = checks.filter(({ options }) => startsProgram(options.type)).length
  const needed = programs * perProgram + (checks.length - programs) * perNetworkCheck
  return Math.min(needed, max)
}

/** Decides how soon a check first runs. */
export type StartReason = 'new' | 'restored' | 'urgent'

/** One scheduled check. Kept small, since there are thousands. */
class PolledCheck implements Queued {
  due = 0
  heapIndex = -1
  definition: CheckDefinition
  readonly options: PolledOptions
  counts: ResultCounts = initialCounts
  readonly runs = new RunRecord()
  /** Whether the run in progress began before a rerun was requested. */
  mustRepeat = false
  wasDue = false
  lastRun: Queued['lastRun'] = 'none'
  tookMs = 0
  /** Set while it waits for a slot, on the monotonic clock. */
  waitingSince: number | undefined
  /** How long its last run waited for a slot. */
  waitedMs = 0
  stopped = false
  /** Aborts the run in progress. */
  run: LightSignal | undefined
  /** The queue in which it last ran or waited. */
  queue: RunQueue<PolledCheck> | undefined
  /** The check that replaced this one and became due before this one's last run had finished. */
  successor: PolledCheck | undefined
  constructor(definition: CheckDefinition, options: PolledOptions) {
    this.definition = definition
    this.options = options
  }
}

interface PolledChecksDeps extends Pick<
  RunnerDependencies,
  'clock' | 'random' | 'tls' | 'proxies' | 'concurrency' | 'secrets' | 'onRun' | 'beforeFailure'
> {
  /** Whether the failure that a check has just had is no evidence about its target. */
  readonly ignoresFailure?: (checkId: string) => boolean
}

/** Schedules polled checks. Runs of one check never overlap, and concurrency is bounded. */
export class PolledChecks {
  readonly #deps: PolledChecksDeps
  readonly #report: (definition: CheckDefinition, result: CheckResult) => void
  readonly #runCheck: typeof runPolledCheck
  readonly #checks = new Map<string, PolledCheck>()
  readonly #schedule: Schedule<PolledCheck>
  readonly #network: RunQueue<PolledCheck>
  /** A program may have side effects, so it is never interrupted, and must not occupy the slots of other kinds. */
  readonly #programs: RunQueue<PolledCheck>
  /** By container ID, while one of its checks runs. */
  readonly #containerQueues = new Map<string, RunQueue<PolledCheck>>()
  /** Stopped checks whose last run has not finished, by ID. */
  readonly #stopping = new Map<string, PolledCheck>()
  /** The checks that wait for a slot, or whose last run was late. */
  readonly #delayed = new Set<PolledCheck>()
  #running = 0
  #drained: Deferred<void> | undefined
  #awaitingFirstRun = 0

  constructor(
    deps: PolledChecksDeps,
    report: (definition: CheckDefinition, result: CheckResult) => void,
    runCheck: typeof runPolledCheck = runPolledCheck,
  ) {
    this.#deps = deps
    this.#runCheck = runCheck
    this.#report = report
    this.#schedule = new Schedule<PolledCheck>(deps.clock, check => {
      this.#enqueue(check)
    })
    const { clock, concurrency } = deps
    const common = { clock, fastSlots: concurrency, run: (check: PolledCheck) => void this.#run(check) }
    this.#network = new RunQueue({ ...common, slowSlots: 2 * concurrency, interrupt: check => check.run?.abort() })
    this.#programs = new RunQueue({ ...common, slowSlots: concurrency })
  }

  start(definition: CheckDefinition, options: PolledOptions, reason: StartReason, counts = initialCounts): void {
    const check = new PolledCheck(definition, options)
    check.counts = counts
    this.#checks.set(definition.id, check)
    this.#schedule.set(check, this.#deps.clock.monotonic() + this.#firstDelay(definition, options.interval, reason))
    this.#awaitingFirstRun++
  }

  redefine(definition: CheckDefinition): void {
    redefine(this.#checks, definition)
  }

  stop(id: string): void {
    const check = this.#checks.get(id)
    if (check === undefined) return
    this.#checks.delete(id)
    this.#delayed.delete(check)
    check.stopped = true
    if (!check.wasDue) this.#awaitingFirstRun--
    this.#schedule.remove(check)
    check.queue?.cancel(check)
    if (check.run === undefined) return
    this.#stopping.set(id, check)
    check.run.abort()
  }

  delays(): readonly number[] {
    const now = this.#deps.clock.monotonic()
    const delays: number[] = []
    for (const { waitedMs, waitingSince = now, options } of this.#delayed) {
      const delay = Math.max(waitedMs, now - waitingSince)
      if (isLate(delay, options)) delays.push(delay)
    }
    return delays
  }

  runsOf(id: string): Runs | undefined {
    return this.#checks.get(id)?.runs
  }

  rerun(isSelected: (checkId: string) => boolean, minSpreadMs = rerunWindow.min): void {
    const { clock, random } = this.#deps
    const checks = [...this.#checks.values()].filter(({ definition }) => isSelected(definition.id))
    const now = clock.monotonic()
    const windowMs = Math.max(minSpreadMs, rerunWindowMs(checks))
    for (const check of checks) {
      const isScheduled = check.heapIndex >= 0 && check.waitingSince === undefined
      if (check.run !== undefined) check.mustRepeat = true
      else if (isScheduled && check.due > now + windowMs) this.#schedule.set(check, now + random() * windowMs)
    }
  }

  /** Stops all checks and waits for aborted runs to finish. */
  async close(): Promise<void> {
    for (const id of [...this.#checks.keys()]) this.stop(id)
    this.#schedule.close()
    if (this.#running === 0) return
    this.#drained ??= deferred()
    await this.#drained.promise
  }

  #firstDelay({ status }: CheckDefinition, interval: number, reason: StartReason): number {
    // A declared initial status holds until the first regular run, as in Consul.
    if (reason === 'new' && status !== 'critical') return this.#deps.random() * interval
    const maxDelay = Math.min(interval, maxStagger)
    if (reason === 'restored') return this.#deps.random() * maxDelay
    return (this.#awaitingFirstRun * spreadPerCheck + this.#deps.random() * firstRunWindowMs) % maxDelay
  }

  #enqueue(check: PolledCheck): void {
    if (check.stopped) return
    if (!check.wasDue) this.#awaitingFirstRun--
    check.wasDue = true
    const before = this.#stopping.get(check.definition.id)
    if (before !== undefined) {
      before.successor = check
      return
    }
    check.waitingSince = this.#deps.clock.monotonic()
    this.#delayed.add(check)
    check.queue = this.#queueOf(check)
    check.queue.enter(check)
  }

  #queueOf({ definition: { container }, options }: PolledCheck): RunQueue<PolledCheck> {
    if (container === undefined) return startsProgram(options.type) ? this.#programs : this.#network
    const queue =
      this.#containerQueues.get(container)
      ?? new RunQueue<PolledCheck>({
        clock: this.#deps.clock,
        fastSlots: containerConcurrency,
        slowSlots: 0,
        run: check => void this.#run(check, container),
      })
    this.#containerQueues.set(container, queue)
    return queue
  }

  /** Allocates only one promise per run, since there are hundreds per second. */
  async #run(check: PolledCheck, container?: string): Promise<void> {
    const { clock } = this.#deps
    const startedAt = clock.monotonic()
    this.#running++
    check.waitedMs = startedAt - (check.waitingSince ?? startedAt)
    check.waitingSince = undefined
    if (!isLate(check.waitedMs, check.options)) this.#delayed.delete(check)
    check.mustRepeat = false
    const run = (check.run = new LightSignal())
    let result: CheckResult
    try {
      const { outputMaxSize } = check.definition
      const { tls, proxies, secrets = noSecrets } = this.#deps
      const isContainerCheck = container !== undefined
      const context = { signal: run, outputMaxSize, tls, proxies, secrets, isContainerCheck }
      result = await this.#runCheck(check.options, context)
      if (isContainerCheck)
        result = {
          ...result,
          output: firstBytes(secrets.mask(result.output), outputMaxSize + containerExtraOutputBytes),
        }
    } catch (error) {
      result = critical(`the check could not be run: ${errorMessage(error)}`)
    }
    check.run = undefined
    this.#running--
    check.tookMs = clock.monotonic() - startedAt
    const isTimedOut = result.status === 'critical' && check.tookMs >= check.options.timeout * timedOutShare
    check.lastRun = run.aborted ? 'interrupted' : isTimedOut ? 'timedOut' : 'finished'
    check.queue?.leave(check)
    if (container !== undefined && check.queue?.isIdle === true) this.#containerQueues.delete(container)
    if (check.stopped) this.#onStopped(check)
    else if (run.aborted) this.#enqueue(check)
    else this.#handleResult(check, result, startedAt)
    if (this.#running === 0) this.#drained?.resolve()
  }

  #handleResult(check: PolledCheck, result: CheckResult, startedAt: number): void {
    // Reschedule before reporting, since the report may stop this check.
    const { interval } = check.options
    const now = this.#deps.clock.monotonic()
    this.#schedule.set(check, check.mustRepeat ? now : alignedTime(now + interval, interval))
    if (result.status !== 'passing' && this.#deps.ignoresFailure?.(check.definition.id) === true) return
    const { counts, report } = applyThresholds(check.definition, check.counts, result)
    check.counts = counts
    if (check.runs.startsTrouble(result.status)) this.#deps.beforeFailure?.()
    check.runs.add(startedAt, result.status)
    this.#deps.onRun?.(check.definition.id)
    if (report !== undefined) this.#report(check.definition, { status: report, output: result.output })
  }

  #onStopped(check: PolledCheck): void {
    this.#stopping.delete(check.definition.id)
    if (check.successor !== undefined) this.#enqueue(check.successor)
  }
}
