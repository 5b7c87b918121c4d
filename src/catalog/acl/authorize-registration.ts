import { checkPermission, denied } from '../../policy/index.js'
import type { Caller } from '../../model/acl/access.js'
import { sameData } from '../../lib/data/plain-data.js'
import { sameName } from '../../lib/text/same-name.js'
import { MusterError } from '../../lib/errors.js'
import type { DeregisterRequest } from '../commands/deregister.js'
import type { DraftReads } from '../commands/kv/key-draft.js'
import type { RegisterRequest } from '../commands/register.js'
import { entryId } from '../entry-id.js'
import { nodeNamed } from '../named-node.js'
import { checkBoundIdentity, checkBoundNode, consulServiceDenial } from './bound-tokens.js'

/**
 * Authorizes a catalog registration. Requires write permission on the node if it is new or changed, on the service and
 * any service that it replaces, and on each check's service or node. The permission must also cover services whose
 * names differ only in case, since lookups are case-insensitive. A bound token must be bound to the node.
 * @throws MusterError ACL_DENIED (403), or REGISTER_INVALID for a check of an unknown service
 */
export function authorizeRegister(caller: Caller, state: DraftReads, request: RegisterRequest): void {
  checkBoundIdentity(caller, state, request.node, request.id)
  const node = nodeNamed(state, request.node)
  const nodeName = node?.node ?? request.node
  if (node === undefined || changesNode(node, request))
    for (const found of nodesWritten(state, request))
      checkPermission(caller, 'node', 'write', { found, by: found === nodeName ? found : (request.id ?? '') })
  const { service, checks = [] } = request
  const id = entryId(service ?? {})
  if (service !== undefined) {
    const { name = '' } = service
    checkPermission(caller, 'service', 'write', name)
    const denial = consulServiceDenial(caller, state, nodeName, name)
    if (denial !== undefined) throw denial
    const found = deniedSpelling(caller, state, name)
    if (found !== undefined) throw denied(caller, 'service', 'write', { found, by: name })
    const existing = state.services.get(nodeName, id)
    if (existing !== undefined) checkPermission(caller, 'service', 'write', { found: existing.name, by: id })
  }
  for (const check of checks) {
    const { serviceId = '', node: checkNode = '' } = check
    const checkId = entryId(check)
    if (checkNode !== '' && !sameName(checkNode, request.node))
      throw new MusterError(
        'REGISTER_INVALID',
        `Node '${checkNode}' for check '${checkId}' doesn't match register request node '${request.node}'`,
      )
    authorizeCheckTarget(caller, state, nodeName, serviceId, {
      registered: service === undefined ? undefined : id,
      check: checkId,
    })
    const existing = state.checks.get(nodeName, checkId)
    if (existing !== undefined && existing.serviceId !== serviceId)
      authorizeCheckWrite(caller, nodeName, existing.serviceName, checkId)
  }
}

/** Returns a registered spelling of a service name that keeps the caller from writing the service. */
export const deniedSpelling = (
  { authorizer }: Caller,
  { services }: Pick<DraftReads, 'services'>,
  name: string,
): string | undefined => services.spellings(name).find(spelling => !authorizer.allowsSpelling(name, spelling))

/**
 * Returns the registered names of the nodes that a node write affects: the node with this name, and the node with this
 * ID, which loses its name and entries.
 */
export function nodesWritten(
  state: Pick<DraftReads, 'nodes'>,
  { node, id = '' }: { readonly node: string; readonly id?: string },
): readonly string[] {
  const renamed = state.nodes.withId(id)
  return [...new Set([nodeNamed(state, node)?.node ?? node, ...(renamed === undefined ? [] : [renamed.node])])]
}

/**
 * Checks write permission using the node's registered name, which may differ in case.
 * @throws MusterError ACL_DENIED (403)
 */
export const authorizeNodeWrite = (
  caller: Caller,
  state: Pick<DraftReads, 'nodes'>,
  name: string,
  resource: 'node' | 'session' = 'node',
): void => {
  checkPermission(caller, resource, 'write', nodeNamed(state, name)?.node ?? name)
}

function authorizeCheckTarget(
  caller: Caller,
  state: DraftReads,
  node: string,
  serviceId: string,
  { registered, check }: { readonly registered: string | undefined; readonly check: string },
): void {
  if (serviceId === '') {
    checkPermission(caller, 'node', 'write', node)
    return
  }
  if (serviceId === registered) return
  const service = state.services.get(node, serviceId)
  if (service === undefined)
    throw new MusterError('REGISTER_INVALID', `Unknown service '${serviceId}' for check '${check}'`)
  checkPermission(caller, 'service', 'write', { found: service.name, by: serviceId })
}

/** Checks write permission on the check's service, or on the node for a node check. */
function authorizeCheckWrite(caller: Caller, node: string, serviceName: string, id: string): void {
  if (serviceName === '') checkPermission(caller, 'node', 'write', node)
  else checkPermission(caller, 'service', 'write', { found: serviceName, by: id })
}

function changesNode(node: NonNullable<ReturnType<DraftReads['nodes']['find']>>, request: RegisterRequest): boolean {
  if (request.skipNodeUpdate === true) return false
  const { id = '', address = '', taggedAddresses = null, meta = null } = request
  return (
    // With an ID, a registration also sets the letter case of the name, to which ACL rules are sensitive.
    (id !== '' && (id !== node.id || request.node !== node.node))
    || address !== node.address
    || !sameData(taggedAddresses ?? {}, node.taggedAddresses ?? {})
    || !sameData(meta ?? {}, node.meta ?? {})
    || !sameData(request.locality, node.locality)
  )
}

/**
 * Authorizes a catalog deregistration. Requires write permission on the node or on the affected service.
 * @throws MusterError ACL_DENIED (403), or DEREGISTER_INVALID for an unknown entry
 */
export function authorizeDeregister(
  caller: Caller,
  state: DraftReads,
  { node, serviceId = '', checkId = '' }: DeregisterRequest,
): void {
  checkBoundNode(caller, node)
  const nodeName = nodeNamed(state, node)?.node ?? node
  if (caller.authorizer.allows('node', 'write', nodeName)) return
  if (serviceId !== '') {
    const service = state.services.get(nodeName, serviceId)
    if (service === undefined) throw new MusterError('DEREGISTER_INVALID', `Unknown service '${serviceId}'`)
    checkPermission(caller, 'service', 'write', { found: service.name, by: serviceId })
    return
  }
  if (checkId !== '') {
    const check = state.checks.get(nodeName, checkId)
    if (check === undefined) throw new MusterError('DEREGISTER_INVALID', `Unknown check '${checkId}'`)
    authorizeCheckWrite(caller, nodeName, check.serviceName, checkId)
    return
  }
  throw denied(caller, 'node', 'write', nodeName)
}
