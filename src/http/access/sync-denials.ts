import type { AgentApi, SyncDenial } from '../../agent/index.js'
import type { Caller } from '../../model/acl/access.js'

/** The sync denials of entries that the caller may read. */
export function visibleDenials(
  agent: Pick<AgentApi, 'syncDenials' | 'settings'>,
  { authorizer }: Caller,
): readonly SyncDenial[] {
  return agent.syncDenials().filter(({ kind, service, origin }) => {
    if (service !== '') return authorizer.allows('service', 'read', service)
    // A removed entry may have belonged to any service.
    const isRemoved = kind !== 'node' && origin === undefined
    return (
      authorizer.allows('node', 'read', agent.settings.nodeName)
      && (!isRemoved || authorizer.allowsAll('service', 'read'))
    )
  })
}
