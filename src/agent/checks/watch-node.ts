import { exactNode, nodeContents, type Catalog, type NodeContents, type ViewedCatalog } from '../../catalog/index.js'
import type { AbortSignalLike } from '../../lib/async/light-signal.js'

/** What a token can read of another node. `leftOut` is set if ACLs hide the node or some of its services. */
export interface NodeState extends NodeContents {
  /** The accessor ID of the token, unless it is the anonymous token. */
  readonly accessor?: string | undefined
}

export interface NodeWatch {
  /** A name or an ID. */
  readonly node: string
  readonly token: string
  readonly onState: (state: NodeState | 'invalid-token') => void
  readonly signal: AbortSignalLike
}

/**
 * Reports the state of a node, and then waits for a change for some seconds. Reports nothing if the agent has no data.
 * Resolves to whether it may be called again without a pause.
 */
export type WatchNode = (watch: NodeWatch) => Promise<boolean>

/** After this many milliseconds, a watch notices that its token has changed or that no check needs it. */
const waitMs = 10_000

/** Implements {@link WatchNode} for a catalog that has all the entries of the node. */
export function reportAndWait(
  catalog: Pick<ViewedCatalog, 'nodes' | 'services' | 'checks' | 'wait'>,
  { node, signal }: NodeWatch,
  report: (contents: NodeContents) => void,
): Promise<boolean> {
  const name = exactNode(catalog, node)?.node
  const topic = catalog.nodes.topics.one(name ?? node)
  const { index } = topic
  report(name === undefined ? { node: undefined, services: [], checks: [] } : nodeContents(catalog, name))
  return catalog.wait(topic, index, waitMs, signal)
}

/** A server has the whole catalog, and reads it without a token. */
export const watchCatalogNode =
  (catalog: Catalog): WatchNode =>
  async watch =>
    catalog.loaded && reportAndWait(catalog, watch, watch.onState)
