import { compareText } from '../common/text-order.js'

/** A value of a table with its store key (its identity) and the text that it sorts by. */
export interface Row<Value> {
  readonly key: string
  readonly order: string
  readonly value: Value
}

/** What a change did to a row; either side may be missing. */
export interface Replaced<Value> {
  readonly before: Row<Value> | undefined
  readonly after: Row<Value> | undefined
}

const nothing: readonly never[] = Object.freeze([])

/**
 * Rows that belong together, listed in order. The list is kept until a row changes, so reading it again costs nothing.
 */
export class Bucket<Value> {
  /** In order up to those that came since the last list, so that sorting them again takes little more than one pass. */
  #rows = new Map<string, Row<Value>>()
  #isSorted = true
  #list: readonly Value[] | undefined

  get size(): number {
    return this.#rows.size
  }

  get(key: string): Row<Value> | undefined {
    return this.#rows.get(key)
  }

  set(row: Row<Value>): void {
    this.#isSorted &&= this.#rows.get(row.key)?.order === row.order
    this.#rows.set(row.key, row)
    this.#list = undefined
  }

  delete(key: string): void {
    if (this.#rows.delete(key)) this.#list = undefined
  }

  /** Follows the change of a row. */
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

/**
 * Rows by name: a secondary index. Most names have one row, which then stands there itself; a bucket is made for the
 * second one. A name without rows is forgotten.
 */
export class Index<Value> {
  readonly #held = new Map<string, Row<Value> | Bucket<Value>>()

  put(name: string, row: Row<Value>): void {
    const held = this.#held.get(name)
    if (held instanceof Bucket) held.set(row)
    else if (held === undefined || held.key === row.key) this.#held.set(name, row)
    else {
      const bucket = new Bucket<Value>()
      bucket.set(held)
      bucket.set(row)
      this.#held.set(name, bucket)
    }
  }

  remove(name: string, key: string): void {
    const held = this.#held.get(name)
    if (held instanceof Bucket) {
      held.delete(key)
      if (held.size === 0) this.#held.delete(name)
    } else if (held?.key === key) this.#held.delete(name)
  }

  /**
   * Follows the change of a row. One that keeps its name is overwritten, since deletions make a map rebuild its table.
   * @param nameOf the name that a value is found by; undefined where it is not in this index
   */
  replace({ before, after }: Replaced<Value>, nameOf: (value: Value) => string | undefined): void {
    const from = before && nameOf(before.value)
    const to = after && nameOf(after.value)
    if (before !== undefined && from !== undefined && from !== to) this.remove(from, before.key)
    if (after !== undefined && to !== undefined) this.put(to, after)
  }

  has(name: string): boolean {
    return this.#held.has(name)
  }
  /** The values under a name, in order; empty when there are none. */
  values(name: string): readonly Value[] {
    const held = this.#held.get(name)
    return held instanceof Bucket ? held.values() : held === undefined ? nothing : [held.value]
  }

  /** How many values there are under a name. */
  count(name: string): number {
    const held = this.#held.get(name)
    return held instanceof Bucket ? held.size : held === undefined ? 0 : 1
  }

  unordered(name: string): Iterable<Value> {
    const held = this.#held.get(name)
    return held instanceof Bucket ? held.unordered() : held === undefined ? nothing : [held.value]
  }

  names(): Iterable<string> {
    return this.#held.keys()
  }
}
