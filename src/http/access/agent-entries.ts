import { checkMay, denied, toldName, type Subject } from '../../acl/index.js'
import type { AgentApi } from '../../agent/index.js'
import { exactNode, type CatalogReads } from '../../catalog/index.js'
import type { Caller } from '../../common/access.js'
import { MusterError } from '../../common/errors.js'
import { sameName } from '../../common/same-name.js'
import type { CheckDefinition } from '../../config/index.js'

/**
 * @param echoed a name that the request contained, so the body may repeat it
 * @throws MusterError ACL_DENIED (403) unless the caller may write a service of this agent
 */
export function checkWritesService(caller: Caller, about: Subject, echoed?: string): void {
  if (caller.unrestricted) return
  const name = echoed ?? toldName(caller, 'service', about)
  const message = `Permission denied: Missing service:write${name === undefined ? '' : ` on ${name}`}`
  checkMay(caller, 'service', 'write', about, { message })
}

/**
 * Unless the caller may write a check: that of a service needs the right on it, that of the node the right on the node.
 * @param by what the request calls the check or its service
 * @throws MusterError ACL_DENIED (403)
 */
export function checkWritesCheckOf(
  caller: Caller,
  agent: Pick<AgentApi, 'services'>,
  nodeName: string,
  serviceId: string,
  by = serviceId,
): void {
  const service = serviceId === '' ? undefined : agent.services().get(serviceId)
  if (service !== undefined) {
    const { name } = service.definition
    // Consul's body names the service. That is kept for check IDs that begin with the name, such as `web-ttl`.
    checkWritesService(caller, { found: name, by }, by !== serviceId && by.startsWith(`${name}-`) ? name : undefined)
    return
  }
  checkMay(caller, 'node', 'write', nodeName, { message: `Permission denied: Missing node:write on ${nodeName}` })
}

/** What is known of the targets of alias checks: of this node, and of others. */
interface AliasTargets {
  readonly agent: Pick<AgentApi, 'services'>
  readonly catalog: Pick<CatalogReads, 'nodes' | 'services'>
  readonly nodeName: string
}

/**
 * Unless the caller may read what a check mirrors, whose output it would show otherwise. Of a target that is not known
 * here it cannot be told what it will be, so that takes the right to read all.
 * @param brought the service that the check is registered with, which it may mirror
 * @throws MusterError ACL_DENIED (403)
 */
export function checkReadsMirrored(
  caller: Caller,
  { kind }: Pick<CheckDefinition, 'kind'>,
  { agent, catalog, nodeName }: AliasTargets,
  brought?: string,
): void {
  if (caller.unrestricted || kind.type !== 'alias') return
  const { node, service: id } = kind
  const isHere = node === '' || sameName(node, nodeName)
  const found = isHere ? nodeName : exactNode(catalog, node)?.node
  if (!isHere || id === '') checkReads(caller, 'node', found, node === '' ? nodeName : node)
  if (id === '' || (isHere && id === brought)) return
  const service = isHere ? agent.services().get(id)?.definition.name : catalog.services.get(found ?? '', id)?.name
  checkReads(caller, 'service', service, id)
}

function checkReads(caller: Caller, resource: 'node' | 'service', found: string | undefined, by: string): void {
  if (found !== undefined) checkMay(caller, resource, 'read', { found, by })
  else if (!caller.authorizer.allowsAll(resource, 'read'))
    throw denied(caller, resource, 'read', '', { isPrefix: true })
}

/**
 * Unless the caller may write the check of an id.
 * @throws MusterError ACL_DENIED (403), ACL_UNKNOWN_ENTRY (500) where nobody can say what right is needed
 */
export function checkWritesCheck(
  caller: Caller,
  agent: Pick<AgentApi, 'services' | 'checks'>,
  nodeName: string,
  id: string,
): void {
  if (caller.unrestricted) return
  const check = agent.checks().get(id)
  if (check === undefined) throw unknownEntry('check', id)
  checkWritesCheckOf(caller, agent, nodeName, check.serviceId, id)
}

/**
 * Unless the caller may write the service of an id.
 * @throws MusterError ACL_DENIED (403), ACL_UNKNOWN_ENTRY (500) where nobody can say what right is needed
 */
export function checkWritesServiceOf(caller: Caller, agent: Pick<AgentApi, 'services'>, id: string): void {
  if (caller.unrestricted) return
  const service = agent.services().get(id)
  if (service === undefined) throw unknownEntry('service', id)
  checkWritesService(caller, { found: service.definition.name, by: id })
}

const unknownEntry = (what: 'service' | 'check', id: string): MusterError =>
  new MusterError('ACL_UNKNOWN_ENTRY', `Unknown ${what} ${JSON.stringify(id)}`)
