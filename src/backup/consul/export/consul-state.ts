import { withTimeout } from '../../../lib/async/with-timeout.js'
import { text } from '../../../lib/data/field-values.js'
import { objectsOf, type Fields } from '../../../lib/data/plain-data.js'
import { errorCode, errorMessage } from '../../../lib/errors.js'
import { nodesPath, noNodesError, putToConsul, queryConsul, type ConsulApi } from '../mirror/consul-client.js'
import { copyOfConsulNode } from './node-copy.js'
import type { ExportInput } from './plan.js'

/** Its index advances when a node appears, goes or changes its owner, but not when a check changes. */
export const nodeListPath = '/v1/catalog/nodes'

/** Serf's numbers for alive and leaving. */
const runningStatuses: readonly unknown[] = [1, 2]
/** Consul prunes at once, but responds only when gossip has spread that. */
const pruneWaitMs = 1000

/**
 * Reads Consul's nodes with their contents, and its gossip members. `index` is that of {@link nodeListPath}.
 * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
 */
export async function readConsulState(
  api: ConsulApi,
  closed: AbortSignal,
): Promise<Pick<ExportInput, 'nodes' | 'members'> & { readonly index: number }> {
  const read = async (path: string, name: string) => {
    const { index, body = '[]' } = await queryConsul(api, path, 0, closed)
    const rows = objectsOf(JSON.parse(body))
    if (rows.length === 0) throw noNodesError(api)
    return { index, byName: new Map<string, Fields>(rows.map(row => [text(row[name]).toLowerCase(), row])) }
  }
  // In this order, each list is at least as new as the indexes that guard the writes.
  const { index, byName: entries } = await read(nodeListPath, 'Node')
  const { byName: contents } = await read(nodesPath, 'Node')
  const { byName: members } = await read('/v1/agent/members', 'Name')
  return {
    index,
    nodes: new Map(
      [...entries].map(([key, entry]) => [key, { entry, content: copyOfConsulNode(contents.get(key) ?? entry) }]),
    ),
    members: new Map(
      [...members].map(([key, { Name, Status }]) => [
        key,
        { name: text(Name), isRunning: runningStatuses.includes(Status) },
      ]),
    ),
  }
}

/** Removes a member that has left or failed from Consul's gossip pool. Resolves with the reason of a rejection. */
export async function pruneMember(api: ConsulApi, name: string, closed: AbortSignal): Promise<string | undefined> {
  const path = `/v1/agent/force-leave/${encodeURIComponent(name)}?prune`
  try {
    await withTimeout(closed, pruneWaitMs, limited => putToConsul(api, path, undefined, limited))
    return undefined
  } catch (error) {
    const reason = errorMessage(error)
    return errorCode(error) === 'MIRROR_UNREACHABLE' || reason.includes('No node found') ? undefined : reason
  }
}
