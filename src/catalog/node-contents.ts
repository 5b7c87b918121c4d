import { unrestrictedCaller } from '../acl/policy/index.js'
import type { Caller } from '../acl/model/access.js'
import type { CatalogReads } from './api.js'
import { nodeNamed } from './named-node.js'
import type { NodeContents } from './types.js'

/** Returns a node with its services and checks, filtered by the caller's permissions. */
export function nodeContents(
  catalog: Pick<CatalogReads, 'nodes' | 'services' | 'checks'>,
  name: string,
  { authorizer, unrestricted }: Caller = unrestrictedCaller,
): NodeContents {
  const whole = {
    node: nodeNamed(catalog, name),
    services: catalog.services.ofNode(name),
    checks: catalog.checks.ofNode(name),
  }
  if (unrestricted || whole.node === undefined) return whole
  if (!authorizer.allows('node', 'read', whole.node.node))
    return { node: undefined, services: [], checks: [], leftOut: true }
  const canReadService = (service: string): boolean => service === '' || authorizer.allows('service', 'read', service)
  const services = whole.services.filter(one => canReadService(one.name))
  const checks = whole.checks.filter(one => canReadService(one.serviceName))
  const leftOut = services.length < whole.services.length || checks.length < whole.checks.length
  return { node: whole.node, services, checks, ...(leftOut && { leftOut }) }
}
