import type { StoreChange, StoreEntry } from '../../store/index.js'
import { Index } from '../bucket.js'
import type { Topic, Topics, TopicFamily, TouchedTopics } from '../topics.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

export interface NamedReads<Value> {
  /** Sorted by ID. */
  all(): readonly Value[]
  get(id: string): Value | undefined
  /** Case-insensitive. */
  named(name: string): Value | undefined
  /** For a table whose names are not unique. */
  allNamed(name: string): readonly Value[]
  /** Equal to `all().length`, without the cost of sorting. */
  readonly count: number
  readonly topics: {
    all(): Topic
    one(id: string): Topic
  }
}

export interface NamedRowsOptions<Value> {
  readonly prefix: string
  /** The topic of the whole table. */
  readonly topic: string
  readonly keyOf: (id: string) => string
  readonly decode: (entry: StoreEntry) => Value
  readonly idOf: (value: Value) => string
  readonly nameOf: (value: Value) => string
}

/** A table of objects with an ID and a name. Per-object topics are `<prefix>:<id>`. */
export class NamedRows<Value> implements Table<NamedReads<Value>>, NamedReads<Value> {
  readonly prefix: string
  readonly reads: NamedReads<Value> = this
  readonly topics: NamedReads<Value>['topics'] = {
    all: () => this.#registry.table(this.#options.topic),
    one: id => this.#registry.of(this.#byIdTopics, id.toLowerCase()),
  }
  readonly #options: NamedRowsOptions<Value>
  readonly #registry: Topics
  readonly #byIdTopics: TopicFamily
  readonly #rows: RowStore<Value>
  readonly #byName = new Index<Value>()

  constructor(registry: Topics, options: NamedRowsOptions<Value>) {
    this.#options = options
    this.#registry = registry
    this.prefix = options.prefix
    this.#byIdTopics = registry.family(options.prefix, id => this.get(id) !== undefined)
    this.#rows = new RowStore<Value>(options.decode, options.idOf)
  }

  all(): readonly Value[] {
    return this.#rows.all()
  }
  get(id: string): Value | undefined {
    return this.#rows.get(this.#options.keyOf(id))
  }
  named(name: string): Value | undefined {
    return this.allNamed(name)[0]
  }
  allNamed(name: string): readonly Value[] {
    return this.#byName.values(name.toLowerCase())
  }
  get count(): number {
    return this.#rows.size
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, replaced => {
      this.#byName.replace(replaced, value => this.#options.nameOf(value).toLowerCase())
      touched.add(this.#registry.tables, this.#options.topic)
      for (const row of [replaced.before, replaced.after])
        if (row !== undefined) touched.add(this.#byIdTopics, this.#options.idOf(row.value).toLowerCase())
    })
  }
}
