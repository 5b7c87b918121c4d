import { compareText } from '../lib/text/text-order.js'

/** A table value with its store key, which identifies it, and its sort key. */
export interface TableRow<Value> {
  readonly key: string
  readonly order: string
  readonly value: Value
}

/** A row before and after a change. Either may be missing. */
export interface Replaced<Value> {
  readonly before: TableRow<Value> | undefined
  readonly after: TableRow<Value> | undefined
}

const empty: readonly never[] = Object.freeze([])

/** A sorted set of rows. The list is cached until a row changes. */
export class Bucket<Value> {
  /** Sorted except for rows added since the last listing, so sorting again takes about one pass. */
  #rows = new Map<string, TableRow<Value>>()
  #isSorted = true
  #list: readonly Value[] | undefined

  get size(): number {
    return this.#rows.size
  }

  get(key: string): TableRow<Value> | undefined {
    return this.#rows.get(key)
  }

  set(row: TableRow<Value>): void {
    this.#isSorted &&= this.#rows.get(row.key)?.order === row.order
    this.#rows.set(row.key, row)
    this.#list = undefined
  }

  delete(key: string): void {
    if (this.#rows.delete(key)) this.#list = undefined
  }

  /** Applies a row change. */
  replace({ before, after }: Replaced<Value>): void {
    if (after !== undefined) this.set(after)
    else if (before !== undefined) this.delete(before.key)
  }

  values(): readonly Value[] {
    if (!this.#isSorted) this.#sort()
    this.#list ??= [...this.#rows.values()].map(row => row.value)
    return this.#list
  }

  /** Values in no particular order, without the cost of sorting. */
  *unordered(): Iterable<Value> {
    for (const row of this.#rows.values()) yield row.value
  }

  #sort(): void {
    const rows = [...this.#rows.values()].sort((a, b) => compareText(a.order, b.order))
    this.#rows = new Map()
    for (const row of rows) this.#rows.set(row.key, row)
    this.#isSorted = true
  }
}

/** Returns the names under which an index lists a value. */
export type NamesOf<Value> = (value: Value) => readonly string[]

/**
 * A secondary index of rows by name. Most names have one row, which is stored directly; a bucket is created for the
 * second. Names without rows are removed.
 */
export class Index<Value> {
  readonly #entries = new Map<string, TableRow<Value> | Bucket<Value>>()
  readonly #namesOf: NamesOf<Value>

  constructor(namesOf: NamesOf<Value>) {
    this.#namesOf = namesOf
  }

  #put(name: string, row: TableRow<Value>): void {
    const entry = this.#entries.get(name)
    if (entry instanceof Bucket) entry.set(row)
    else if (entry === undefined || entry.key === row.key) this.#entries.set(name, row)
    else {
      const bucket = new Bucket<Value>()
      bucket.set(entry)
      bucket.set(row)
      this.#entries.set(name, bucket)
    }
  }

  #remove(name: string, key: string): void {
    const entry = this.#entries.get(name)
    if (entry instanceof Bucket) {
      entry.delete(key)
      if (entry.size === 0) this.#entries.delete(name)
    } else if (entry?.key === key) this.#entries.delete(name)
  }

  /** Applies a row change. A row that retains its name is overwritten, since deletions make a Map rebuild its table. */
  replace({ before, after }: Replaced<Value>): void {
    const names: readonly string[] = after === undefined ? empty : this.#namesOf(after.value)
    if (before !== undefined)
      for (const name of this.#namesOf(before.value)) if (name !== names[0]) this.#remove(name, before.key)
    if (after !== undefined) for (const name of names) this.#put(name, after)
  }

  has(name: string): boolean {
    return this.#entries.has(name)
  }
  /** Returns the values for a name, in order. */
  values(name: string): readonly Value[] {
    const entry = this.#entries.get(name)
    return entry instanceof Bucket ? entry.values() : entry === undefined ? empty : [entry.value]
  }

  count(name: string): number {
    const entry = this.#entries.get(name)
    return entry instanceof Bucket ? entry.size : entry === undefined ? 0 : 1
  }

  unordered(name: string): Iterable<Value> {
    const entry = this.#entries.get(name)
    return entry instanceof Bucket ? entry.unordered() : entry === undefined ? empty : [entry.value]
  }

  names(): Iterable<string> {
    return this.#entries.keys()
  }
}
