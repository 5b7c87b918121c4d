import type { CatalogCommand } from '../api.js'
import { drafted } from './draft.js'

/**
 * Removes a node and everything on it, after its agent left or has been failed for a long time. With `id`, does so only
 * if the node has that ID, which protects a successor with the same name. Returns whether the node was removed.
 */
export const removeNode = (node: string, id?: string): CatalogCommand<boolean> =>
  drafted(draft => {
    const found = draft.nodeNamed(node)
    if (found === undefined || (id !== undefined && found.id.toLowerCase() !== id.toLowerCase())) return false
    draft.deleteNode(found)
    return true
  })
