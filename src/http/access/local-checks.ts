import type { LocalCheck } from '../../agent/index.js'
import type { Caller } from '../../model/acl/access.js'

/** Whether a caller may read a check of this agent, whose node has this name. */
export const canReadLocalCheck = ({ authorizer }: Caller, node: string, check: LocalCheck): boolean =>
  check.serviceId === ''
    ? authorizer.allows('node', 'read', node)
    : authorizer.allows('service', 'read', check.serviceName)
