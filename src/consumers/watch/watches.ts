import type { WatchPlan, WatchSource } from './types.js'
import type { Clock } from '../../lib/async/clock.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { SecretMask } from '../../lib/text/secret-values.js'
import { RunRecord, type Runs } from '../../model/run-record.js'
import { runHandler } from './handler.js'
import { handlerInputs, liveQuery } from './live-query.js'

/** What has happened to the handler of a running watch. */
export interface WatchState {
  readonly plan: WatchPlan
  readonly runs: Runs
  /** Why the latest run has failed, without the handler's output. */
  readonly error: string | undefined
}

interface MutableState extends WatchState {
  plan: WatchPlan
  readonly runs: RunRecord
  error: string | undefined
}

interface Running {
  readonly state: MutableState
  readonly stop: AbortController
  readonly done: Promise<void>
}

/**
 * An agent's running watches. Plans are identified by content, so a watch that is unchanged by a reload keeps its
 * query, index and last data.
 */
export class Watches {
  readonly #dependencies: WatchDependencies
  readonly #running = new Map<string, Running>()

  constructor(dependencies: WatchDependencies) {
    this.#dependencies = dependencies
  }

  get size(): number {
    return this.#running.size
  }

  /** Starts new watches, stops removed ones and leaves the rest alone. Duplicate plans each run. */
  update(plans: readonly WatchPlan[]): void {
    const desired = new Map<string, WatchPlan>()
    const seen = new Map<string, number>()
    for (const plan of plans) {
      const number = seen.get(plan.identity) ?? 0
      seen.set(plan.identity, number + 1)
      desired.set(`${number} ${plan.identity}`, plan)
    }
    for (const [key, running] of this.#running) {
      if (desired.has(key)) continue
      running.stop.abort()
      this.#running.delete(key)
    }
    for (const [key, plan] of desired) {
      const running = this.#running.get(key)
      // The watch may have moved to another position.
      if (running !== undefined) running.state.plan = plan
      else this.#start(key, { plan, runs: new RunRecord(), error: undefined })
    }
  }

  states(): readonly WatchState[] {
    return [...this.#running.values()].map(({ state }) => state)
  }

  /** Runs the handlers of the selected watches again with the current data. */
  restart(isSelected: (state: WatchState) => boolean): void {
    for (const [key, { state, stop }] of this.#running) {
      if (!isSelected(state)) continue
      stop.abort()
      this.#start(key, state)
    }
  }

  /** Stops all watches and their handlers, and waits for them to exit. */
  async close(): Promise<void> {
    const stopping = [...this.#running.values()]
    this.#running.clear()
    for (const { stop } of stopping) stop.abort()
    await Promise.all(stopping.map(({ done }) => done))
  }

  #start(key: string, state: MutableState): void {
    const stop = new AbortController()
    this.#running.set(key, { state, stop, done: runWatch(state, this.#dependencies, stop.signal) })
  }
}

interface WatchDependencies {
  readonly source: WatchSource
  readonly log: Logger
  readonly clock: Clock
  /** Masked in the output of handlers. */
  readonly secrets?: SecretMask
}

/**
 * Runs one watch until `signal` is aborted: queries, runs the handler if the data changed, and repeats. The next query
 * starts only after the handler finishes, so runs of a slow handler never pile up.
 */
async function runWatch(state: MutableState, deps: WatchDependencies, signal: AbortSignal): Promise<void> {
  const { plan } = state
  const { source, log, clock } = deps
  const failures = new DeduplicatingLog(log, clock)
  const query = liveQuery(plan.query, {
    source,
    clock,
    onError: (cause, count) => {
      const error = errorMessage(cause)
      failures.log('warn', 'watch query failed', error, { watch: plan.label, failures: count, error })
    },
    onResponse: () => {
      failures.reset()
    },
  })
  for await (const { data, index } of handlerInputs(plan.query, query.results(signal)))
    await handle(state, data, index, deps, signal)
}

async function handle(
  state: MutableState,
  data: unknown,
  index: string,
  { log, clock, secrets }: WatchDependencies,
  signal: AbortSignal,
): Promise<void> {
  const { plan } = state
  const startedAt = clock.monotonic()
  try {
    const output = await runHandler(plan.handler, data, index, signal, secrets)
    log.debug('watch handler ran', { watch: plan.label, output })
    state.error = undefined
  } catch (error) {
    if (signal.aborted) return
    state.error = errorMessage(error)
    log.error('watch handler failed', {
      watch: plan.label,
      error: state.error,
      output: error instanceof MusterError ? error.hint : undefined,
    })
  }
  state.runs.add(startedAt, state.error === undefined ? 'passing' : 'critical')
}
