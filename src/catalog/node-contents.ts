import { unrestrictedCaller } from '../policy/index.js'
import type { Caller } from '../model/acl/access.js'
import type { CatalogReads } from './api.js'
import { nodeNamed } from './named-node.js'
import type { NodeContents } from './types.js'

/** Returns a node with its services and checks, filtered by the caller's permissions. */
export function nodeContents(
  catalog: Pick<CatalogReads, 'nodes' | 'services' | 'checks'>,
  name: string,
  { authorizer, unrestricted }: Caller = unrestrictedCaller,
): NodeContents {
  const all = {
    node: nodeNamed(catalog, name),
    services: catalog.services.ofNode(name),
    checks: catalog.checks.ofNode(name),
  }
  if (unrestricted || all.node === undefined) return all
  if (!authorizer.allows('node', 'read', all.node.node))
    return { node: undefined, services: [], checks: [], leftOut: true }
  const canReadService = (service: string): boolean => service === '' || authorizer.allows('service', 'read', service)
  const services = all.services.filter(one => canReadService(one.name))
  const checks = all.checks.filter(one => canReadService(one.serviceName))
  const leftOut = services.length < all.services.length || checks.length < all.checks.length
  return { node: all.node, services, checks, ...(leftOut && { leftOut }) }
}
