import { configKeys, type KeyNode } from '../../generated/keys.js'
import type { Fields } from '../../lib/data/plain-data.js'
import type { ListKeys } from './syntax/index.js'

/** The path of a value in a file: keys and list indexes. */
export type Path = readonly (string | number)[]

/** The top-level lists of objects that servers declare for the whole datacenter. */
export const objectLists = ['kv', 'prepared_queries', 'nodes'] as const

export type ObjectList = (typeof objectLists)[number]

const declaringLists: ReadonlySet<unknown> = new Set(['services', 'checks', 'watches', 'templates', ...objectLists])

/** Top-level keys that declare something; all others are agent settings. */
export const declaringKeys: ReadonlySet<unknown> = new Set(['service', 'check', '$schema', ...declaringLists])

/** The blocks whose keys are often written at the top level by mistake. */
export const settingBlocks = ['dns_config', 'http_config', 'ports', 'telemetry', 'limits', 'ui_config', 'addresses']

/** Looks up a key case-insensitively, as Consul does. An exact match costs a single lookup. */
export function findKey(node: KeyNode, name: string): { readonly name: string; readonly node: KeyNode } | undefined {
  if (node.keys === undefined) return undefined
  const exact = ownKey(node.keys, name)
  if (exact !== undefined) return { name, node: exact }
  const lower = name.toLowerCase()
  const found = ownKey(node.keys, lower)
  return found === undefined ? undefined : { name: lower, node: found }
}

const ownKey = (keys: Readonly<Record<string, KeyNode>>, name: string): KeyNode | undefined =>
  Object.hasOwn(keys, name) ? keys[name] : undefined

/** Returns the schema node for a path from the root of a file, or undefined if there is none. */
export function nodeAt(path: Path): KeyNode | undefined {
  let node: KeyNode | undefined = configKeys
  for (const step of path) {
    if (node === undefined) return undefined
    node = typeof step === 'number' || node.kind !== 'object' ? node.item : findKey(node, step)?.node
  }
  return node
}

/** Returns the value at a path, or undefined if there is none. */
export const valueAt = (root: unknown, path: Path): unknown =>
  path.reduce<unknown>(
    (item, step) => (typeof item === 'object' && item !== null ? (item as Fields)[step] : undefined),
    root,
  )

/** Lets the HCL parser know which repeated blocks are lists. */
export const listKeys: ListKeys = path => {
  const node = nodeAt(path)
  if (node === undefined || node.kind === 'scalar') return 'unknown'
  return node.kind === 'list' ? 'list' : 'object'
}

/** Returns the declaration or setting that contains a path: `services/3`, `check`, `dns_config`. */
export const partOf = ([first, second]: Path): string =>
  second !== undefined && declaringLists.has(first) ? `${first}/${second}` : String(first)

export { dotted } from './syntax/index.js'
