import type { CatalogReads, MemberRecord } from '../catalog/index.js'
import type { AclAuthorizer } from '../model/acl/access.js'
import { serfHealthCheckId } from '../model/catalog/health.js'
import type { ServerReports } from './report-table.js'

/** What the status is computed from. */
export interface FleetFacts {
  readonly catalog: CatalogReads
  /** The servers that have responded, by node ID. */
  readonly responses: ReadonlyMap<string, ServerReports>
  /** The voters of Raft; undefined if the servers do not run it, so that one of them is enough. */
  readonly voters: readonly { readonly id: string; readonly node: string }[] | undefined
  /** Whether the catalog should be at least as new as the reports, and no leader has confirmed that. */
  readonly isStale?: boolean
  /** `dns_config.only_passing` */
  readonly onlyPassing: boolean
  /** Unix milliseconds. */
  readonly now: number
}

export const canSeeAgent = (authorizer: AclAuthorizer, node: string): boolean =>
  authorizer.allows('node', 'read', node) || authorizer.allows('agent', 'read', node)

/** When a member failed, or stopped sending heartbeats, if that is known. */
export const absentSince = ({ catalog }: FleetFacts, { info, state, absence }: MemberRecord): number | undefined =>
  state === 'failed' ? catalog.checks.get(info.name, serfHealthCheckId)?.since : absence?.since

/** Returns undefined for a time that is unknown or out of range. */
export function timeText(time: number | undefined): string | undefined {
  const date = new Date(time ?? Number.NaN)
  return Number.isNaN(date.getTime()) ? undefined : date.toISOString()
}
