import type { StoreEntry } from '../../store/index.js'
import { tableOf } from '../keys.js'
import type { Topics } from '../topics.js'
import { RowTable } from './row-table.js'

/** A table that has at most one row. */
export class SingleRow<Value> extends RowTable<Value> {
  readonly #key: string

  constructor(registry: Topics, key: string, decode: (entry: StoreEntry) => Value) {
    super(registry, { prefix: tableOf(key), decode })
    this.#key = key
  }

  /** Returns undefined until the row is written. */
  get(): Value | undefined {
    return this.withKey(this.#key)
  }
}
