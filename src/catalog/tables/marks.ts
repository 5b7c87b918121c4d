import type { StoreChange, Revision } from '../../store/index.js'
import { changedKey, type Table } from './table.js'

/** Markers of one kind, by name: keys without values, where only presence or the last write revision matters. */
export class MarkTable implements Table {
  readonly prefix: string
  readonly #marks = new Map<string, Revision>()
  readonly #keyOf: (name: string) => string

  /** @param keyOf returns the store key of a marker */
  constructor(prefix: string, keyOf: (name: string) => string) {
    this.prefix = prefix
    this.#keyOf = keyOf
  }

  has(name: string): boolean {
    return this.#marks.has(this.#keyOf(name))
  }
  /** Returns the revision at which a marker was last written, or undefined if it does not exist. */
  get(name: string): Revision | undefined {
    return this.#marks.get(this.#keyOf(name))
  }

  apply(change: StoreChange): void {
    if (change.kind === 'delete') this.#marks.delete(changedKey(change))
    else this.#marks.set(change.entry.key, change.entry.modified)
  }
}
