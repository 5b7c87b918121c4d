import type { CheckStatus } from './catalog/health.js'

/** When the runs of a check or a watch handler began, in monotonic ms. Undefined means never. */
export interface Runs {
  /** Of the latest run that has finished. */
  readonly latestAt: number | undefined
  readonly succeededAt: number | undefined
  /** Of the latest run without a warning or failure. */
  readonly passedAt: number | undefined
  /** Of the first failure since the last success. Undefined unless the latest run has failed. */
  readonly failingSince: number | undefined
  /** Likewise for warnings, which count as successes. */
  readonly warningSince?: number | undefined
}

export class RunRecord implements Runs {
  latestAt: number | undefined
  succeededAt: number | undefined
  passedAt: number | undefined
  failingSince: number | undefined
  warningSince: number | undefined

  /** Whether a result would be the first of a series of failures, or of warnings. */
  startsTrouble(result: CheckStatus): boolean {
    if (result === 'passing') return false
    return (result === 'critical' ? this.failingSince : this.warningSince) === undefined
  }

  add(startedAt: number, result: CheckStatus): void {
    const hasSucceeded = result !== 'critical'
    this.warningSince = result === 'warning' ? (this.warningSince ?? startedAt) : undefined
    this.latestAt = startedAt
    if (hasSucceeded) this.succeededAt = startedAt
    if (result === 'passing') this.passedAt = startedAt
    this.failingSince = hasSucceeded ? undefined : (this.failingSince ?? startedAt)
  }
}

export const noRuns: Runs = new RunRecord()

/** For a check whose status is a warning, where a warning has the effect of a failure. */
export const asFailing = ({ latestAt, failingSince = latestAt }: Runs): Runs => ({
  latestAt,
  succeededAt: undefined,
  passedAt: undefined,
  failingSince,
})

export interface Run {
  readonly startedAt: number
  readonly result: CheckStatus
}

/** Returns the last pass, a later warning and a later failure in that order, if they began after a time. */
export function runsAfter(
  { latestAt, succeededAt, passedAt, failingSince }: Runs,
  after: number | undefined,
): readonly Run[] {
  const runs: Run[] = []
  if (passedAt !== undefined) runs.push({ startedAt: passedAt, result: 'passing' })
  if (succeededAt !== undefined && succeededAt !== passedAt) runs.push({ startedAt: succeededAt, result: 'warning' })
  if (latestAt !== undefined && failingSince !== undefined) runs.push({ startedAt: latestAt, result: 'critical' })
  return runs.filter(({ startedAt }) => after === undefined || startedAt > after)
}
