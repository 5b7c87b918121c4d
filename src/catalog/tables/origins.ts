import { SortedKeys } from '../../lib/data/sorted-keys.js'
import type { OriginType } from '../../model/catalog/declared.js'
import type { Revision, StoreChange } from '../../store/index.js'
import { parse, text } from '../fields.js'
import { originKey } from '../keys.js'
import type { Topics, TouchedTopics } from '../topics.js'
import type { ServiceTable } from './services.js'
import { changedKey, changedKeys, type Table } from './table.js'

/**
 * Where an object is declared: at a position such as `conf/kv.json:4`, or for a key from a directory, wherever that
 * directory's `prefix` is. Moving the declaration of a directory thus rewrites one record. A node's `checks` are
 * hashes of the definitions of its checks. An `adopted` key existed before it was declared, and still has that value.
 */
export type OriginData = { readonly adopted?: boolean } & (
  | { readonly location: string; readonly checks?: readonly string[] }
  | { readonly prefix: string }
)

export type OriginRecord = OriginData & { readonly modified: Revision }

/**
 * Marks the objects that config files own. The objects themselves are unchanged. The ID of a key is its name, that of a
 * query its UUID, and that of a node its name in lower case.
 */
export class OriginTable implements Table {
  readonly prefix = 'origin'
  readonly topics = { all: () => this.#registry.table('origins') }
  /** Called with the name of each key whose origin changes. */
  keyListeners = new Set<(key: string) => void>()
  readonly #registry: Topics
  readonly #services: ServiceTable
  readonly #rows = new Map<string, OriginRecord>()
  readonly #order = new SortedKeys()

  constructor(registry: Topics, services: ServiceTable) {
    this.#services = services
    this.#registry = registry
  }

  get(type: OriginType, id: string): OriginRecord | undefined {
    return this.#rows.size === 0 ? undefined : this.#rows.get(originKey(type, id))
  }

  /** Returns the position that declares an object, or undefined if none does. */
  locationOf(type: OriginType, id: string): string | undefined {
    const origin = this.get(type, id)
    if (origin === undefined) return undefined
    return 'location' in origin ? origin.location : (this.locationOf('prefix', origin.prefix) ?? 'kv')
  }

  checksOf(node: string): readonly string[] {
    const origin = this.get('node', node)
    return (origin !== undefined && 'location' in origin ? origin.checks : undefined) ?? []
  }

  /** Yields the IDs of declared objects in byte order. Consume them before the next write. */
  *ids(type: OriginType, prefix = ''): Iterable<string> {
    const { length } = originKey(type, '')
    for (const key of this.#order.below(originKey(type, prefix))) yield key.slice(length)
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    const key = changedKey(change)
    touched.add(this.#registry.tables, 'origins')
    this.#notify(key)
    if (key.startsWith(ofNodes)) touched.add(this.#services.byNodeTopics, key.slice(ofNodes.length))
    this.#rows.delete(key)
    this.#order.delete(key)
    if (change.kind === 'delete') return
    const { prefix, location, checks, adopted } = parse(change.entry)
    const common = { modified: change.entry.modified, ...(adopted === true && { adopted }) }
    const position = { location: text(location), ...(Array.isArray(checks) && { checks: checks.map(text) }) }
    this.#rows.set(key, typeof prefix === 'string' ? { prefix, ...common } : { ...position, ...common })
    this.#order.add(key)
  }

  takeOver(previous: OriginTable): void {
    this.keyListeners = previous.keyListeners
    for (const key of changedKeys(previous.#rows, this.#rows)) this.#notify(key)
  }

  #notify(key: string): void {
    if (key.startsWith(ofKeys)) for (const listener of this.keyListeners) listener(key.slice(ofKeys.length))
  }
}

const ofKeys = originKey('key', '')
const ofNodes = originKey('node', '')
