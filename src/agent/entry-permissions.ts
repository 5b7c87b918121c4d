// Decides which of this agent's services and checks a token may write, for the API and for the labels of containers.
import { checkPermission, denied, disclosableName, type Subject } from '../policy/index.js'
import { exactNode, type CatalogReads } from '../catalog/index.js'
import type { Caller } from '../model/acl/access.js'
import { MusterError } from '../lib/errors.js'
import { sameName } from '../lib/text/same-name.js'
import type { CheckDefinition, ServiceDefinition } from '../config/index.js'
import type { LocalReads } from './api.js'

/**
 * Requires write permission on a service of this agent.
 * @param echoed a name from the request, which the error may therefore repeat
 * @throws MusterError ACL_DENIED (403)
 */
export function requireServiceWrite(caller: Caller, subject: Subject, echoed?: string): void {
  if (caller.unrestricted) return
  const name = echoed ?? disclosableName(caller, 'service', subject)
  const message = `Permission denied: Missing service:write${name === undefined ? '' : ` on ${name}`}`
  checkPermission(caller, 'service', 'write', subject, { message })
}

/**
 * Requires permission to write a check: service:write for a service check, node:write for a node check.
 * @param by the request's name for the check or its service
 * @throws MusterError ACL_DENIED (403)
 */
export function requireCheckOwnerWrite(
  caller: Caller,
  agent: Pick<LocalReads, 'services'>,
  nodeName: string,
  serviceId: string,
  by = serviceId,
): void {
  const service = serviceId === '' ? undefined : agent.services().get(serviceId)
  if (service !== undefined) {
    const { name } = service.definition
    // Consul's error names the service. Do the same for check IDs that start with the name, such as `web-ttl`.
    requireServiceWrite(caller, { found: name, by }, by !== serviceId && by.startsWith(`${name}-`) ? name : undefined)
    return
  }
  checkPermission(caller, 'node', 'write', nodeName, {
    message: `Permission denied: Missing node:write on ${nodeName}`,
  })
}

/** Sources for looking up the targets of alias checks, on this node and others. */
export interface AliasTargets {
  readonly agent: Pick<LocalReads, 'services' | 'checks'>
  /** Undefined on a client agent, whose catalog is partial. */
  readonly catalog: Pick<CatalogReads, 'nodes' | 'services'> | undefined
  readonly nodeName: string
}

/**
 * Requires all permissions for registering a service with its checks.
 * @throws MusterError ACL_DENIED (403)
 */
export function requireServiceRegistration(
  caller: Caller,
  { id, name, checks }: ServiceDefinition,
  targets: AliasTargets,
): void {
  const { agent, nodeName } = targets
  requireServiceWrite(caller, name)
  if (agent.services().has(id)) requireServiceWriteById(caller, agent, id)
  for (const check of checks) {
    // The check replaces any check with the same ID, which may belong to another service.
    if (agent.checks().has(check.id)) requireCheckWrite(caller, agent, nodeName, check.id)
    requireAliasTargetRead(caller, check, targets, id)
  }
}

/**
 * Requires read permission on an alias check's target, whose output the check would otherwise leak. An unknown target
 * could become anything, so it requires permission to read all.
 * @param registeredWith the service registered along with the check, which it may alias
 * @throws MusterError ACL_DENIED (403)
 */
export function requireAliasTargetRead(
  caller: Caller,
  { kind, token }: Pick<CheckDefinition, 'kind' | 'token'>,
  { agent, catalog, nodeName }: AliasTargets,
  registeredWith?: string,
): void {
  if (caller.unrestricted || kind.type !== 'alias') return
  const { node, service: id } = kind
  const isLocalNode = node === '' || sameName(node, nodeName)
  if (isLocalNode) {
    if (id === '') requireRead(caller, 'node', nodeName, node === '' ? nodeName : node)
    else if (id !== registeredWith) requireRead(caller, 'service', agent.services().get(id)?.definition.name, id)
  } else if (catalog === undefined) {
    // A client agent reads the target with the check's token. Without one, it uses a token of the agent.
    requireRead(caller, 'node', token === '' ? undefined : node, node)
    if (id !== '' && token === '') requireRead(caller, 'service', undefined, id)
  } else {
    const found = exactNode(catalog, node)?.node
    requireRead(caller, 'node', found, node)
    if (id !== '') requireRead(caller, 'service', catalog.services.get(found ?? '', id)?.name, id)
  }
}

function requireRead(caller: Caller, resource: 'node' | 'service', found: string | undefined, by: string): void {
  if (found !== undefined) checkPermission(caller, resource, 'read', { found, by })
  else if (!caller.authorizer.allowsAll(resource, 'read'))
    throw denied(caller, resource, 'read', '', { isPrefix: true })
}

/**
 * Requires permission to write the check with this ID.
 * @throws MusterError ACL_DENIED (403); ACL_UNKNOWN_ENTRY (500) if the check is unknown
 */
export function requireCheckWrite(
  caller: Caller,
  agent: Pick<LocalReads, 'services' | 'checks'>,
  nodeName: string,
  id: string,
): void {
  if (caller.unrestricted) return
  const check = agent.checks().get(id)
  if (check === undefined) throw unknownEntry('check', id)
  requireCheckOwnerWrite(caller, agent, nodeName, check.serviceId, id)
}

/**
 * Requires permission to write the service with this ID.
 * @throws MusterError ACL_DENIED (403); ACL_UNKNOWN_ENTRY (500) if the service is unknown
 */
export function requireServiceWriteById(caller: Caller, agent: Pick<LocalReads, 'services'>, id: string): void {
  if (caller.unrestricted) return
  const service = agent.services().get(id)
  if (service === undefined) throw unknownEntry('service', id)
  requireServiceWrite(caller, { found: service.definition.name, by: id })
}

const unknownEntry = (kind: 'service' | 'check', id: string): MusterError =>
  new MusterError('ACL_UNKNOWN_ENTRY', `Unknown ${kind} ${JSON.stringify(id)}`)
