import type { AgentApi, SyncDenial } from '../../agent/index.js'
import type { Caller } from '../../model/acl/access.js'
import { allowsReads, readAll } from '../../model/acl/read-permissions.js'
import type { ReadPermission } from '../../lib/problem.js'

/** The sync denials of entries that the caller may read. */
export function visibleDenials(
  agent: Pick<AgentApi, 'syncDenials' | 'settings'>,
  { authorizer }: Caller,
): readonly SyncDenial[] {
  return agent
    .syncDenials()
    .filter(denial => allowsReads(authorizer, denialPermissions(denial, agent.settings.nodeName)))
}

export function denialPermissions({ kind, service, origin }: SyncDenial, node: string): readonly ReadPermission[] {
  if (service !== '') return [{ resource: 'service', name: service }]
  // A removed entry may have belonged to any service.
  const isRemoved = kind !== 'node' && origin === undefined
  return [{ resource: 'node', name: node }, ...(isRemoved ? [readAll('service')] : [])]
}
