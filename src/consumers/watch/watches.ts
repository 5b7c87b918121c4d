import type { WatchPlan, WatchSource } from './types.js'
import type { Clock } from '../../lib/async/clock.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { SecretMask } from '../../lib/text/secret-values.js'
import { runHandler } from './handler.js'
import { handlerInputs, liveQuery } from './live-query.js'

interface Running {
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
      if (this.#running.has(key)) continue
      const stop = new AbortController()
      this.#running.set(key, { stop, done: runWatch(plan, this.#dependencies, stop.signal) })
    }
  }

  /** Stops all watches and their handlers, and waits for them to exit. */
  async close(): Promise<void> {
    const stopping = [...this.#running.values()]
    this.#running.clear()
    for (const { stop } of stopping) stop.abort()
    await Promise.all(stopping.map(({ done }) => done))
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
async function runWatch(plan: WatchPlan, deps: WatchDependencies, signal: AbortSignal): Promise<void> {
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
    await handle(plan, data, index, deps, signal)
}

async function handle(
  plan: WatchPlan,
  data: unknown,
  index: string,
  { log, secrets }: WatchDependencies,
  signal: AbortSignal,
): Promise<void> {
  try {
    const output = await runHandler(plan.handler, data, index, signal, secrets)
    log.debug('watch handler ran', { watch: plan.label, output })
  } catch (error) {
    if (signal.aborted) return
    log.error('watch handler failed', {
      watch: plan.label,
      error: errorMessage(error),
      output: error instanceof MusterError ? error.hint : undefined,
    })
  }
}
