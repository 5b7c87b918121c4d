import { sameName } from '../lib/text/same-name.js'
import type { Node } from './types.js'

/** `find` accepts a name, an ID or an ID prefix. */
interface FindsNodes {
  readonly nodes: { find(nameOrId: string): Node | undefined }
}

/** Looks up a node by name only (case-insensitive), never by ID or ID prefix. */
export function nodeNamed({ nodes }: FindsNodes, name: string): Node | undefined {
  const found = nodes.find(name)
  return found !== undefined && sameName(found.node, name) ? found : undefined
}

/** Looks up a node by name or full ID, so that a name such as "db1" never matches an ID prefix. */
export function exactNode({ nodes }: FindsNodes, nameOrId: string): Node | undefined {
  const found = nodes.find(nameOrId)
  return found !== undefined && (sameName(found.node, nameOrId) || sameName(found.id, nameOrId)) ? found : undefined
}
