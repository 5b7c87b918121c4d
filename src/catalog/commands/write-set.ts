import type { Condition, Revision } from '../../store/index.js'
import type { PlannedWrite, RangeDelete } from '../api.js'
import { inRange } from '../keys.js'

type KeyWrite = Exclude<PlannedWrite, RangeDelete>

/**
 * The writes of a plan, in the form that stores require: each key is written at most once, and never inside a deleted
 * range. A put into a deleted range replaces the range with deletions of its known keys, on the condition that nothing
 * was added to it.
 */
export class WriteSet {
  readonly #revision: Revision
  readonly #writes = new Map<string, KeyWrite>()
  readonly #ranges = new Map<string, RangeDelete>()
  readonly #quiet = new Map<string, Condition>()

  /** @param revision the revision of the state that the plan is based on */
  constructor(revision: Revision) {
    this.#revision = revision
  }

  /** Number of known keys written. */
  get size(): number {
    let size = this.#writes.size
    for (const { keys } of this.#ranges.values()) size += keys.length
    return size
  }

  /** A range deletion counts as a write even if it has no known keys. */
  get isEmpty(): boolean {
    return this.#writes.size === 0 && this.#ranges.size === 0
  }

  /** Conditions from ranges that were split into single keys. */
  get conditions(): Iterable<Condition> {
    return this.#quiet.values()
  }

  /** All writes, ranges first. */
  list(): readonly PlannedWrite[] {
    return [...this.#ranges.values(), ...this.#writes.values()]
  }

  /** Whether a key is written or deleted, directly or through a range. */
  has(key: string): boolean {
    return this.#writes.has(key) || this.#rangeOf(key) !== undefined
  }

  deletes(key: string): boolean {
    const write = this.#writes.get(key)
    return write === undefined ? this.#rangeOf(key) !== undefined : write.kind === 'delete'
  }

  /** Adds a write, replacing earlier writes to the same key or range. */
  add(write: PlannedWrite): void {
    if (write.kind === 'delete-range') {
      this.#addRange(write)
      return
    }
    const range = this.#rangeOf(write.key)
    if (range !== undefined) {
      if (write.kind === 'delete') return
      this.#splitRange(range)
    }
    this.#writes.set(write.key, write)
  }

  drop(key: string): void {
    this.#writes.delete(key)
  }

  /**
   * Ranges are prefixes, so overlapping ranges are nested. Keys deleted earlier are recorded in the range: the draft's
   * reads no longer show them, and splitting the range must not bring them back.
   */
  #addRange(range: RangeDelete): void {
    const outer = this.#rangeOf(range.from)
    if (outer !== undefined && outer.from !== range.from) return
    const earlier: string[] = []
    for (const [from, inner] of this.#ranges) {
      if (!inRange(range, from)) continue
      for (const key of inner.keys) earlier.push(key)
      this.#ranges.delete(from)
    }
    for (const [key, write] of this.#writes) {
      if (!inRange(range, key)) continue
      if (write.kind === 'delete') earlier.push(key)
      this.#writes.delete(key)
    }
    const keys = earlier.length === 0 ? range.keys : [...new Set([...range.keys, ...earlier])]
    this.#ranges.set(range.from, { ...range, keys })
  }

  #splitRange({ from, to, keys }: RangeDelete): void {
    this.#ranges.delete(from)
    this.#quiet.set(from, { test: 'range-unmodified', from, to, since: this.#revision })
    for (const key of keys) this.#writes.set(key, { kind: 'delete', key })
  }

  #rangeOf(key: string): RangeDelete | undefined {
    for (const range of this.#ranges.values()) if (inRange(range, key)) return range
    return undefined
  }
}
