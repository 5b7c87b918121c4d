import type { AclFilter } from '../../policy/index.js'
import { nearestFirst, type CatalogReads, type Instance, type Node, type Topic } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import type { RequestQuery } from '../request/query.js'

/** Returns a predicate that requires every `?node-meta=key:value`; undefined if the query has none. */
export function nodeMetaFilter(query: RequestQuery): ((node: Pick<Node, 'meta'>) => boolean) | undefined {
  const pairs = [...new Set(query.all('node-meta'))].map(pair => {
    const colon = pair.indexOf(':')
    return colon < 0 ? ([pair, ''] as const) : ([pair.slice(0, colon), pair.slice(colon + 1)] as const)
  })
  if (pairs.length === 0) return undefined
  return ({ meta }) => meta !== null && pairs.every(([key, value]) => Object.hasOwn(meta, key) && meta[key] === value)
}

/** Returns a case-insensitive predicate that requires every `?tag=`; undefined if the query has none. */
function tagFilter(query: RequestQuery): ((tags: readonly string[]) => boolean) | undefined {
  // An empty tag is not ignored, so it matches almost no instance.
  const requiredTags = [...new Set(query.all('tag').map(tag => tag.toLowerCase()))]
  if (requiredTags.length === 0) return undefined
  return tags => {
    const present = new Set(tags.map(tag => tag.toLowerCase()))
    return requiredTags.every(tag => present.has(tag))
  }
}

/** Returns the instances that match `node-meta` and `tag`, in order. */
export function selectInstances(instances: readonly Instance[], query: RequestQuery): readonly Instance[] {
  const byMeta = nodeMetaFilter(query)
  const byTag = tagFilter(query)
  if (byMeta === undefined && byTag === undefined) return instances
  return instances.filter(({ node, service }) => (byMeta?.(node) ?? true) && (byTag?.(service.tags) ?? true))
}

/** Sorts by round-trip time from the `?near=` node (`_agent` is this one); see {@link nearestFirst}. */
export function sortNear<Item>(
  items: readonly Item[],
  query: RequestQuery,
  { catalog, agentNode, aclFilter }: NearContext,
  nodeOf: (item: Item) => string,
): readonly Item[] {
  const near = query.first('near')
  if (near === '') return items
  // The order would reveal the position of a node that the caller cannot read. The agent's own node is exempt.
  const from = near === '_agent' ? undefined : catalog.coordinates.get(near)
  if (from !== undefined && !aclFilter.canReadRequestedNode(from.node)) return items
  return nearestFirst(
    items,
    (near === '_agent' ? agentNode : near).toLowerCase(),
    nodeOf,
    node => catalog.coordinates.get(node)?.coordinate,
  )
}

export interface NearContext {
  readonly catalog: Pick<CatalogReads, 'coordinates'>
  /** The node that `_agent` stands for. */
  readonly agentNode: string
  readonly aclFilter: Pick<AclFilter, 'canReadRequestedNode'>
}

/** Returns the coordinates topic as the order dependency if the query uses `?near=`. */
export const orderOf = (
  query: RequestQuery,
  { coordinates }: Pick<CatalogReads, 'coordinates'>,
): { readonly order?: Topic } => (query.first('near') === '' ? {} : { order: coordinates.topics.all() })

/**
 * Returns the rest of the path after the endpoint's prefix.
 * @throws MusterError 400 if it is empty
 */
export function required(rest: string, message: string): string {
  if (rest === '') throw new MusterError('HTTP_MISSING', message, { status: 400 })
  return rest
}
