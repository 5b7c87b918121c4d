// The requests that fill the cache. Each throws MusterError MIRROR_REFUSED or MIRROR_UNREACHABLE.
// `?leader` overrides Consul's `discovery_max_stale`, under which a response could lack the change that is looked for.

import { createHash } from 'node:crypto'
import { text } from '../../lib/json/lenient.js'
import { fieldsOf, objectsOf, tryParseObject, without, type Fields } from '../../lib/data/plain-data.js'
import { mapArrayItems } from '../../lib/json/array-items.js'
import {
  noLeaderError,
  noNodesError,
  queryConsul,
  rowsOf,
  shortWaitSeconds,
  type ConsulApi,
} from '../mirror/consul-client.js'
import { MusterError } from '../../lib/errors.js'

/** Consul's nodes with their services and checks, by name in lower case. */
export type ListedNodes = ReadonlyMap<string, Fields>

export interface Listing {
  readonly index: number
  readonly megabytes: number
  readonly nodes: ListedNodes
  /** The nodes by the digest of their text. */
  readonly parsed: ReadonlyMap<string, Fields>
}

const nodesPath = '/v1/internal/ui/nodes'

export const nodeKeyOf = ({ Node }: Fields): string => text(Node).toLowerCase()

/** Reads the whole catalog. A node that has not changed since the previous listing is the same object as there. */
export async function listNodes(api: ConsulApi, previous: Listing | undefined, closed: AbortSignal): Promise<Listing> {
  const { index, body = Buffer.from('[]') } = await queryConsul(api, nodesPath, 0, closed)
  const parsed = new Map(
    await mapArrayItems(body, item => {
      const digest = createHash('sha256').update(item).digest('base64')
      return [digest, previous?.parsed.get(digest) ?? parseNode(item)] as const
    }),
  )
  // Since 1.13, the list ends with the nodes of peered clusters, which may have the names of local nodes.
  const local = [...parsed.values()].filter(({ PeerName }) => text(PeerName) === '')
  if (local.length === 0) throw noNodesError(api)
  return { index, megabytes: body.length / 1e6, parsed, nodes: new Map(local.map(node => [nodeKeyOf(node), node])) }
}

/** Returns undefined if Consul does not list the node. */
export async function readNode(
  api: ConsulApi,
  key: string,
  closed: AbortSignal,
): Promise<{ readonly index: number; readonly node: Fields } | undefined> {
  // Consul redirects a path that has an empty segment or a dot as a segment.
  if (/\/|^\.+$/.test(key)) return undefined
  const { index, body } = await queryConsul(api, `/v1/internal/ui/node/${encodeURIComponent(key)}`, 0, closed)
  const node = body && parseNode(body)
  return node !== undefined && nodeKeyOf(node) === key ? { index, node } : undefined
}

/** Since 1.16.1, these endpoints give a node without an agent the version of any member that has its address. */
function parseNode(json: Buffer): Fields {
  const node = fieldsOf(JSON.parse(json.toString()))
  const meta = fieldsOf(node.Meta)
  return text(node.ID) === '' && 'consul-version' in meta ? { ...node, Meta: without(meta, 'consul-version') } : node
}

/** Blocks until the catalog changes or the wait is over, and returns its index. The filter empties the response. */
export const nextIndex = async (api: ConsulApi, index: number, closed: AbortSignal): Promise<number> =>
  (await queryConsul(api, `${nodesPath}?filter=${encodeURIComponent('Node == ""')}`, index, closed, shortWaitSeconds))
    .index

/**
 * After the machine at `mirror.address` has moved, a muster agent responds there.
 * @throws MusterError MIRROR_OF_ITSELF
 */
export async function assertOtherCluster(api: ConsulApi, clusterId: string, closed: AbortSignal): Promise<void> {
  const { body = '' } = await queryConsul(api, '/v1/operator/mirror', 0, closed)
  if (tryParseObject(body.toString())?.ClusterID === clusterId)
    throw new MusterError('MIRROR_OF_ITSELF', `${api.address} is an agent of this cluster`, {
      hint: 'set mirror.address to a Consul server, and restart the muster servers',
    })
}

export async function assertHasLeader(api: ConsulApi, closed: AbortSignal): Promise<void> {
  const { body } = await queryConsul(api, '/v1/status/leader', 0, closed)
  if (body?.toString().trim() === '""') throw noLeaderError(api)
}

/** Returns the index of the last change of any node or service, but not of a check. No node has this metadata. */
export const registrationIndex = async (api: ConsulApi, closed: AbortSignal): Promise<number> =>
  (await queryConsul(api, '/v1/catalog/services?leader&node-meta=muster-no-node:none', 0, closed)).index

/** Returns the nodes whose failing checks differ from those in `cached`, or undefined if Consul lists no checks. */
export async function nodesWithNewStatus(
  api: ConsulApi,
  cached: ListedNodes,
  closed: AbortSignal,
): Promise<readonly string[] | undefined> {
  const path = `/v1/health/state/any?leader&filter=${encodeURIComponent('Status != "passing"')}`
  const response = await queryConsul(api, path, 0, closed)
  if (response.body === undefined) return undefined
  const now = failingChecks(await rowsOf(response))
  const before = failingChecks([...cached.values()].flatMap(({ Checks }) => objectsOf(Checks)))
  const changed = [...now, ...before].filter(([check]) => now.has(check) !== before.has(check))
  return [...new Set(changed.map(([, node]) => node))]
}

/** Maps each failing check, with its status, to its node. */
const failingChecks = (checks: readonly Fields[]): ReadonlyMap<string, string> =>
  new Map(
    checks
      .filter(({ Status }) => Status !== 'passing')
      .map(check => [JSON.stringify([nodeKeyOf(check), check.CheckID, check.Status]), nodeKeyOf(check)]),
  )
