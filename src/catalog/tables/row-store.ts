import type { StoreChange, StoreEntry } from '../../store/index.js'
import { Bucket, type Replaced, type TableRow } from '../bucket.js'
import { changedKey } from './table.js'

/** The decoded rows of a table, by store key. */
export class RowStore<Value> {
  readonly #decode: (entry: StoreEntry) => Value
  readonly #order: (value: Value) => string
  readonly #rows = new Bucket<Value>()

  constructor(decode: (entry: StoreEntry) => Value, order: (value: Value) => string) {
    this.#decode = decode
    this.#order = order
  }

  get(key: string): Value | undefined {
    return this.#rows.get(key)?.value
  }

  /** Returns all values in order. The array is cached until a row changes. */
  all(): readonly Value[] {
    return this.#rows.values()
  }

  get size(): number {
    return this.#rows.size
  }

  /**
   * Applies a change and passes the old and new rows to `then`. An unreadable value is treated as a deletion, and its
   * error is rethrown.
   */
  apply(change: StoreChange, then: (replaced: Replaced<Value>) => void): void {
    const key = changedKey(change)
    const before = this.#rows.get(key)
    if (change.kind === 'delete') {
      this.#rows.delete(key)
      then({ before, after: undefined })
      return
    }
    let value: Value
    try {
      value = this.#decode(change.entry)
    } catch (unreadable) {
      this.#rows.delete(key)
      then({ before, after: undefined })
      throw unreadable
    }
    // Reuse the existing key string, so that map lookups match by identity.
    const after = new StoredRow(before?.key ?? key, value, this.#order)
    this.#rows.set(after)
    then({ before, after })
  }
}

/** A row that computes its sort key lazily, since most rows are never listed. */
class StoredRow<Value> implements TableRow<Value> {
  readonly key: string
  readonly value: Value
  readonly #orderOf: (value: Value) => string
  #order: string | undefined

  constructor(key: string, value: Value, orderOf: (value: Value) => string) {
    this.key = key
    this.value = value
    this.#orderOf = orderOf
  }

  get order(): string {
    return (this.#order ??= this.#orderOf(this.value))
  }
}
