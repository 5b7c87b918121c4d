import type { AgentApi, Override } from '../../agent/index.js'
import type { Caller } from '../../model/acl/access.js'

/** The overridden entries that the caller may read. */
export const visibleOverrides = (
  agent: Pick<AgentApi, 'overrides' | 'settings'>,
  { authorizer }: Caller,
): readonly Override[] =>
  agent
    .overrides()
    .filter(({ serviceId, service }) =>
      serviceId === ''
        ? authorizer.allows('node', 'read', agent.settings.nodeName)
        : authorizer.allows('service', 'read', service),
    )
