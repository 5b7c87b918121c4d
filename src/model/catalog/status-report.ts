import type { CheckStatus } from './health.js'

/** The health of a node, as its agent reports it in the response to a probe while it has no server to sync with. */
export interface StatusReport {
  readonly checks: readonly ReportedCheck[]
  /** The IDs of all its services. Only a report that has them also has all checks. */
  readonly services?: readonly string[] | undefined
}

export type ReportedCheck = readonly [id: string, serviceId: string, status: CheckStatus]

/** A node with more services and checks than this reports only the checks that changed last. */
export const maxReportedEntries = 500
