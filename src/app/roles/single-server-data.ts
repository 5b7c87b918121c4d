import type { Catalog } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'

/** @throws MusterError if the catalog holds data other than this agent's own registrations */
export function assertNoDataLoss(catalog: Catalog, node: string): void {
  const keys = [...catalog.kv.keysBelow('')].length
  const nodes = [...catalog.nodes.all()].filter(one => one.node.toLowerCase() !== node.toLowerCase()).length
  const queries = catalog.queries.all().length
  const contents = [
    keys > 0 && `${keys} keys`,
    nodes > 0 && `${nodes} other nodes`,
    queries > 0 && `${queries} prepared queries`,
  ].filter(one => one !== false)
  if (contents.length === 0) return
  throw new MusterError(
    'CLUSTER_JOIN_FAILED',
    `this agent has been running as a single server and holds ${contents.join(' and ')} that would be lost`,
    {
      hint: 'save them with "muster snapshot save", then start the agent with -server=false and another -data-dir, or make it one of several servers with -server -bootstrap-expect',
    },
  )
}
