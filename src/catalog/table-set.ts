import { MusterError } from '../lib/errors.js'
import type { Revision, StoreChange } from '../store/index.js'
import { tableOf } from './keys.js'
import { ServiceHealth } from './service-health.js'
import type { RegistrationTables, Tables } from './tables.js'
import { changedKey, type Table } from './tables/table.js'
import type { Topics, TouchedTopics } from './topics.js'

/** Called for a store value that cannot be decoded. The tables omit the entry. */
export type UnreadableHandler = (key: string, error: MusterError) => void

/** One copy of the tables. A load fills a new set while readers still use the current one. */
export class TableSet<Included extends RegistrationTables & Record<string, Table> = Tables> {
  readonly tables: Included
  readonly health: ServiceHealth
  /** The store keys whose value cannot be decoded, with the revision of that value. */
  readonly unreadableKeys = new Map<string, Revision>()
  readonly #byPrefix: ReadonlyMap<string, Table>
  readonly #onUnreadable: UnreadableHandler

  constructor(topics: Topics, tables: Included, onUnreadable: UnreadableHandler) {
    this.tables = tables
    this.health = new ServiceHealth(topics, this.tables)
    this.#byPrefix = new Map(Object.values(this.tables).map(table => [table.prefix, table]))
    this.#onUnreadable = onUnreadable
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    const key = changedKey(change)
    try {
      this.#byPrefix.get(tableOf(key))?.apply(change, touched)
      if (this.unreadableKeys.size > 0) this.unreadableKeys.delete(key)
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      if (change.kind === 'put') this.unreadableKeys.set(key, change.entry.modified)
      this.#onUnreadable(key, error)
    }
  }

  /** Call this after each batch of changes. */
  settle(touched: TouchedTopics): void {
    for (const table of this.#byPrefix.values()) table.settle?.(touched)
    this.health.invalidate(touched)
  }

  /** See {@link Table.takeOver}. */
  takeOver(previous: TableSet): void {
    for (const [prefix, table] of previous.#byPrefix) this.#byPrefix.get(prefix)?.takeOver?.(table)
  }
}
