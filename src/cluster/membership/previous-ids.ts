import { memberLeft, removeNode } from '../../catalog/index.js'
import { serfHealthCheckId } from '../../model/catalog/health.js'
import type { MembershipOptions } from './types.js'

/**
 * Removes a single server's member records and nodes under its previous node IDs, which would hold its name forever.
 * Every other server in its catalog is such an entry.
 */
export async function removePreviousIds({ catalog, self, log }: MembershipOptions): Promise<void> {
  const currentId = self().id
  const cause = { reason: 'the node ID of the server has changed' }
  const warn = (node: string, previousId: string): void => {
    log.warn('the node ID has changed; removing the catalog entries of this server under its previous ID', {
      node,
      former: previousId,
      now: currentId,
    })
  }
  for (const { info } of catalog.members.servers().filter(({ info }) => info.id !== currentId)) {
    warn(info.name, info.id)
    await catalog.execute(memberLeft(info.id, undefined), cause)
  }
  const previous = [...catalog.nodes.all()].filter(
    ({ node, id }) =>
      id !== ''
      && id !== currentId
      && catalog.checks.get(node, serfHealthCheckId) !== undefined
      && catalog.services.get(node, 'consul') !== undefined,
  )
  for (const { node, id } of previous) {
    warn(node, id)
    await catalog.execute(removeNode(node, id), cause)
  }
}
