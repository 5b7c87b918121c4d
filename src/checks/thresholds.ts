import type { CheckStatus } from '../model/catalog/health.js'
import type { CheckDefinition } from './schema/index.js'
import type { CheckResult } from './types.js'

export interface ResultCounts {
  readonly successes: number
  readonly failures: number
}

type Thresholds = Pick<CheckDefinition, 'successBeforePassing' | 'failuresBeforeWarning' | 'failuresBeforeCritical'>

/** Above any threshold, but still a small integer that V8 does not box. */
const saturated = 1e9

/** Initial counts. They exceed every threshold, so the first result applies immediately. */
export const initialCounts: ResultCounts = { successes: saturated, failures: saturated }

/** The counts of a check that has had a status for a long time. */
export const countsAt = (status: CheckStatus): ResultCounts =>
  status === 'critical' ? { successes: 0, failures: saturated } : { successes: saturated, failures: 0 }

/**
 * Applies one result to the counts. `report` is the new status, or undefined while a threshold is not reached, in which
 * case status and output stay unchanged. Passing and warning results count as successes. Without
 * `failuresBeforeWarning`, a failing check skips the warning stage.
 */
export function applyThresholds(
  thresholds: Thresholds,
  before: ResultCounts,
  result: CheckResult,
): { readonly counts: ResultCounts; readonly report: CheckStatus | undefined } {
  if (result.status !== 'critical') {
    // Fast path: most runs are just another success and need no counting.
    const settled = before.failures === 0 && before.successes >= thresholds.successBeforePassing
    const counts = settled ? before : { successes: before.successes + 1, failures: 0 }
    return { counts, report: counts.successes >= thresholds.successBeforePassing ? result.status : undefined }
  }
  const counts = { successes: 0, failures: before.failures + 1 }
  if (counts.failures >= thresholds.failuresBeforeCritical) return { counts, report: 'critical' }
  const warns = thresholds.failuresBeforeWarning > 0 && counts.failures >= thresholds.failuresBeforeWarning
  return { counts, report: warns ? 'warning' : undefined }
}
