import type { CatalogCommand, CatalogReads } from '../../api.js'
import { awaitedNodeKey } from '../../keys.js'
import type { Node } from '../../types.js'
import { drafted, type CatalogDraft } from '../draft.js'

/** Returns the nodes of a restored snapshot whose agents have not returned yet. */
export const awaitedNodesOf = ({
  awaitedNodes,
  nodes,
}: Pick<CatalogReads, 'awaitedNodes' | 'nodes'>): readonly Node[] =>
  awaitedNodes.all().flatMap(({ id }) => nodes.withId(id) ?? [])

/** Ends the wait for a node ID, and returns whether there was one. */
export function endWait(
  draft: CatalogDraft,
  { awaitedNodes }: Pick<CatalogReads, 'awaitedNodes'>,
  id: string,
): boolean {
  const awaited = awaitedNodes.get(id)
  if (awaited === undefined) return false
  draft.remove(awaitedNodeKey(id), awaited.modified)
  return true
}

/** Stops waiting for a node and removes it, unless its agent has returned. Returns whether a node was removed. */
export const removeAwaitedNode = (id: string): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    // A server of an earlier release accepts the agent's heartbeat without ending the wait.
    const node = endWait(draft, state, id) && state.members.get(id) === undefined ? draft.nodeWithId(id) : undefined
    if (node !== undefined) draft.deleteNode(node)
    return node !== undefined
  })
