import type { AgentApi, Override } from '../../agent/index.js'
import type { Caller } from '../../model/acl/access.js'
import { allowsReads } from '../../model/acl/read-permissions.js'
import type { ReadPermission } from '../../lib/problem.js'

/** The overridden entries that the caller may read. */
export const visibleOverrides = (
  agent: Pick<AgentApi, 'overrides' | 'settings'>,
  { authorizer }: Caller,
): readonly Override[] =>
  agent.overrides().filter(override => allowsReads(authorizer, [overridePermission(override, agent.settings.nodeName)]))

export const overridePermission = ({ serviceId, service }: Override, node: string): ReadPermission =>
  serviceId === '' ? { resource: 'node', name: node } : { resource: 'service', name: service }
