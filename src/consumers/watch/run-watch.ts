import type { Clock } from '../../lib/async/clock.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { runHandler } from './handler.js'
import { handlerInputs, liveQuery } from './live-query.js'
import type { WatchPlan, WatchSource } from './types.js'

export interface WatchDependencies {
  readonly source: WatchSource
  readonly log: Logger
  readonly clock: Clock
}

/**
 * Runs one watch until `signal` is aborted: queries, runs the handler if the data changed, and repeats. The next query
 * starts only after the handler finishes, so runs of a slow handler never pile up.
 */
export async function runWatch(
  plan: WatchPlan,
  { source, log, clock }: WatchDependencies,
  signal: AbortSignal,
): Promise<void> {
  const failures = new DeduplicatingLog(log, clock)
  const query = liveQuery(plan.query, {
    source,
    clock,
    onError: (cause, count) => {
      const error = errorMessage(cause)
      failures.tell('warn', 'watch query failed', error, { watch: plan.label, failures: count, error })
    },
    onResponse: () => {
      failures.over()
    },
  })
  for await (const { data, index } of handlerInputs(plan.query, query.results(signal)))
    await handle(plan, data, index, log, signal)
}

async function handle(plan: WatchPlan, data: unknown, index: string, log: Logger, signal: AbortSignal): Promise<void> {
  try {
    const output = await runHandler(plan.handler, data, index, signal)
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
