import type { StoreChange, StoreEntry } from '../../store/index.js'
import { Bucket, Index, type NamesOf, type Replaced, type TableRow } from '../bucket.js'
import type { Topic, Topics, TouchedTopics } from '../topics.js'
import { changedKey, type Table } from './table.js'

export interface RowTableOptions<Value> {
  readonly prefix: string
  /** The topic of the whole table. By default, it is named like the prefix. */
  readonly topic?: string
  readonly decode: (entry: StoreEntry) => Value
  /** Returns the sort key of a value. */
  readonly order?: (value: Value) => string
}

/** A table of decoded values, by store key, with secondary indexes. A subclass adds the lookups. */
export abstract class RowTable<Value> implements Table {
  readonly prefix: string
  readonly topics = { all: () => this.tableTopic() }
  protected readonly registry: Topics
  readonly #topic: string
  readonly #decode: (entry: StoreEntry) => Value
  readonly #order: (value: Value) => string
  readonly #rows = new Bucket<Value>()
  readonly #indexes: Index<Value>[] = []

  constructor(registry: Topics, { prefix, topic = prefix, decode, order = () => '' }: RowTableOptions<Value>) {
    this.registry = registry
    this.prefix = prefix
    this.#topic = topic
    this.#decode = decode
    this.#order = order
  }

  /** Returns all values in order. The array is cached until a row changes. */
  all(): readonly Value[] {
    return this.#rows.values()
  }

  /** Equal to `all().length`, without the cost of sorting. */
  get count(): number {
    return this.#rows.size
  }

  /** Looks a value up by its store key. */
  withKey(key: string): Value | undefined {
    return this.#rows.get(key)?.value
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    const key = changedKey(change)
    const before = this.#rows.get(key)
    let after: TableRow<Value> | undefined
    try {
      // Reuse the existing key string, so that map lookups match by identity.
      if (change.kind === 'put') after = new StoredRow(before?.key ?? key, this.#decode(change.entry), this.#order)
    } finally {
      // An unreadable value is treated as a deletion.
      const replaced = { before, after }
      this.#rows.replace(replaced)
      for (const index of this.#indexes) index.replace(replaced)
      this.onReplaced(replaced, touched)
    }
  }

  protected tableTopic(): Topic {
    return this.registry.table(this.#topic)
  }

  /** Returns a new index, which the table keeps up to date. */
  protected index(namesOf: NamesOf<Value>): Index<Value> {
    const index = new Index(namesOf)
    this.#indexes.push(index)
    return index
  }

  /** Called after the rows and the indexes have changed. It marks the topic of the whole table. */
  protected onReplaced(_replaced: Replaced<Value>, touched: TouchedTopics): void {
    touched.add(this.registry.tables, this.#topic)
  }
}

/** For an index that omits the values whose name is empty. */
export const unlessEmpty = (name: string): readonly string[] => (name === '' ? [] : [name])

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
