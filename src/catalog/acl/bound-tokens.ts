import { AccessDenied, denied } from '../../policy/index.js'
import type { Caller } from '../../model/acl/access.js'
import { describeBinding, isBoundNode } from '../../model/acl/node-binding.js'
import { sameName } from '../../lib/text/same-name.js'
import type { DraftReads } from '../commands/kv/key-draft.js'

/** Returns the error if the caller's token is bound to another node than the one whose entries it would change. */
export function otherNodeDenial(caller: Caller, node: string): AccessDenied | undefined {
  const { binding } = caller.authorizer
  return binding === undefined || isBoundNode(binding, node) ? undefined : denied(caller, 'node', 'write', node)
}

/** @throws MusterError ACL_DENIED (403) if the caller's token is bound to another node */
export function checkBoundNode(caller: Caller, node: string): void {
  const denial = otherNodeDenial(caller, node)
  if (denial !== undefined) throw denial
}

const isConsulService = (name: string): boolean => sameName(name, 'consul')

/**
 * Returns the error if a bound token would add the service `consul` to its node. Programs find the servers by that
 * name, and send them their tokens. A server already has the service.
 */
export function consulServiceDenial(
  caller: Caller,
  { services }: Pick<DraftReads, 'services'>,
  node: string,
  name: string,
): AccessDenied | undefined {
  const { binding } = caller.authorizer
  if (binding === undefined || !isConsulService(name)) return undefined
  if (services.ofNode(node).some(service => isConsulService(service.name))) return undefined
  const hint = `the token ${describeBinding(binding)}, and the service "consul" lists only servers; choose another name`
  const missing = { resource: 'service', access: 'write', name, isPrefix: false } as const
  return new AccessDenied('Permission denied', { status: 403, hint }, caller, missing, name)
}
