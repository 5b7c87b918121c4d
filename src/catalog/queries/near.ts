import { roundTrip, type Coordinate } from '../../model/catalog/coordinate.js'
import type { CatalogReads } from '../api.js'

/** The agent and the client of a query, for `_agent` and `_ip`. */
export interface QueryOrigin {
  readonly agentNode: string
  /** The client's address, or '' if unknown. */
  readonly address: string
}

/** Resolves `near` to a lowercase node name, or '' if it is unset or no node has the client's address. */
export function originNode(
  reads: Pick<CatalogReads, 'nodes'>,
  near: string,
  { agentNode, address }: QueryOrigin,
): string {
  if (near === '_agent') return agentNode.toLowerCase()
  if (near !== '_ip') return near.toLowerCase()
  // On a dual-stack socket, IPv4 clients have IPv4-mapped IPv6 addresses.
  return address === '' ? '' : (reads.nodes.at(address.replace(/^::ffff:(?=\d+\.)/i, ''))[0]?.node.toLowerCase() ?? '')
}

/**
 * Stable sort by estimated round-trip time from `origin` (lowercase). Items on that node come first and items without a
 * coordinate last. If `origin` has no coordinate, the other items keep their order.
 */
export function nearestFirst<Item>(
  items: readonly Item[],
  origin: string,
  nodeOf: (item: Item) => string,
  coordinateOf: (node: string) => Coordinate | undefined,
): readonly Item[] {
  const from = coordinateOf(origin)
  const known = new Map<string, number>([[origin, -1]])
  const distance = (node: string): number => {
    const found = known.get(node)
    if (found !== undefined) return found
    const to = from && coordinateOf(node)
    const measured = from === undefined || to === undefined ? Number.POSITIVE_INFINITY : roundTrip(from, to)
    known.set(node, measured)
    return measured
  }
  return items
    .map(item => ({ item, at: distance(nodeOf(item).toLowerCase()) }))
    .sort((a, b) => (a.at === b.at ? 0 : a.at - b.at))
    .map(({ item }) => item)
}
