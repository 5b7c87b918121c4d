import type { CheckStatus } from './catalog/health.js'

/** When the runs of a check or a watch handler began, in monotonic ms. -Infinity means never. */
export interface Runs {
  /** Of the latest run that has finished. */
  readonly latestAt: number
  readonly succeededAt: number
  /** Of the latest run without a warning or failure. */
  readonly passedAt?: number | undefined
  /** Of the first failure since the last success. Undefined unless the latest run has failed. */
  readonly failingSince: number | undefined
  /** Likewise for warnings, which count as successes. */
  readonly warningSince?: number | undefined
}

export class RunRecord implements Runs {
  latestAt = -Infinity
  succeededAt = -Infinity
  passedAt: number | undefined
  failingSince: number | undefined
  warningSince: number | undefined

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
export const asFailing = ({ latestAt, passedAt, failingSince = latestAt }: Runs): Runs =>
  latestAt === -Infinity ? noRuns : { latestAt, succeededAt: -Infinity, passedAt, failingSince }
