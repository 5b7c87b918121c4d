import { AccessDenied, denied, disclosableName } from '../../policy/index.js'
import type { Caller } from '../../model/acl/access.js'
import { describeBinding, isBoundNode } from '../../model/acl/node-binding.js'
import { sameName } from '../../lib/text/same-name.js'
import type { DraftReads } from '../commands/kv/key-draft.js'
import { otherHolderOfId, type NodeIdReads } from './node-id-holders.js'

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

/** Returns the error if a bound token would give its node an ID that another machine holds. */
export function otherIdDenial(caller: Caller, state: NodeIdReads, node: string, id = ''): AccessDenied | undefined {
  const { binding } = caller.authorizer
  const holder = binding && otherHolderOfId(state, id, node)
  if (binding === undefined || holder === undefined) return undefined
  const name = disclosableName(caller, 'node', { found: holder, by: id })
  const hint =
    `the token ${describeBinding(binding)}, and the node ID ${id} belongs to ${name === undefined ? 'another node' : `the node "${name}"`}; `
    + 'give this machine another ID, or run "muster remove" for that node'
  const missing = { resource: 'node', access: 'write', name: holder, isPrefix: false } as const
  return new AccessDenied('Permission denied', { status: 403, hint }, caller, missing, name)
}

/** @throws MusterError ACL_DENIED (403) if the caller's token is bound to another node, or may not claim the ID */
export function checkBoundIdentity(caller: Caller, state: NodeIdReads, node: string, id?: string): void {
  const denial = otherNodeDenial(caller, node) ?? otherIdDenial(caller, state, node, id)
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
