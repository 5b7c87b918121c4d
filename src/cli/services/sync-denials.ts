import { fieldsOf } from '../../lib/data/plain-data.js'
import { withoutRedundantChecks } from '../../model/acl/sync-denials.js'
import type { SyncDenialJson } from '../../model/api/agent.js'
import type { ApiClient } from '../api/client.js'

const maxPrinted = 20

/** The agent's sync denials that the token may read. Empty for an agent without the endpoint. */
export async function readDenials(client: ApiClient): Promise<readonly SyncDenialJson[]> {
  const { status, body } = await client.request('GET', '/v1/agent/sync')
  if (status !== 200 || !body.startsWith('{')) return []
  const { Denied } = fieldsOf(JSON.parse(body))
  return Array.isArray(Denied) ? (Denied as readonly SyncDenialJson[]) : []
}

/** Omits checks that are denied for the same reason as their service. */
export const distinctDenials = (denials: readonly SyncDenialJson[]): readonly SyncDenialJson[] =>
  withoutRedundantChecks(denials, ({ Kind, Service, Reason }) => ({ kind: Kind, service: Service, reason: Reason }))

/** One line: the entry, the permission and the cause. */
export const denialText = ({ Kind, ID, Origin, Permission, Reason }: SyncDenialJson): string =>
  `${Kind} ${JSON.stringify(ID)}${Origin === '' ? '' : ` (${Origin})`} is not synced to the catalog, which requires ${Permission}: ${Reason}`

/** Warnings for standard error; '' without denials. */
export function denialWarnings(denials: readonly SyncDenialJson[]): string {
  const all = distinctDenials(denials)
  const lines = all.slice(0, maxPrinted).map(denial => `Warning: ${denialText(denial)}\n  fix: ${denial.Fix}\n`)
  if (all.length > maxPrinted) lines.push(`and ${all.length - maxPrinted} more, which /v1/agent/sync lists\n`)
  return lines.join('')
}
