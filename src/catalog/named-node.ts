import { sameName } from '../common/same-name.js'
import type { Node } from './types.js'

/** What finds a node by its name, its id or the beginning of that. */
interface FindsNodes {
  readonly nodes: { find(nameOrId: string): Node | undefined }
}

/** The node of exactly this name, letter case aside; ids and their prefixes are no names. */
export function nodeNamed({ nodes }: FindsNodes, name: string): Node | undefined {
  const found = nodes.find(name)
  return found !== undefined && sameName(found.node, name) ? found : undefined
}

/** The node with exactly this id. */
export function nodeWithId({ nodes }: FindsNodes, id: string): Node | undefined {
  const found = nodes.find(id)
  return found !== undefined && sameName(found.id, id) ? found : undefined
}

/** The node with exactly this name or id. A name such as "db1" never finds another node whose id begins with it. */
export const exactNode = (state: FindsNodes, nameOrId: string): Node | undefined =>
  nodeNamed(state, nameOrId) ?? nodeWithId(state, nameOrId)
