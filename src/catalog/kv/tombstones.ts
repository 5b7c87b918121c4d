import { revision, type Revision } from '../../store/index.js'

/**
 * Records when keys were deleted, to compute indexes for keys that no longer exist. Over the limit, the older half is
 * replaced by a floor, which counts as the deletion revision of every key without a tombstone.
 */
export class Tombstones {
  readonly #limit: number
  #floor = revision(1)
  /** In deletion order. */
  readonly #deletions = new Map<string, Revision>()

  /** @param limit maximum number of tombstones */
  constructor(limit: number) {
    this.#limit = limit
  }

  get size(): number {
    return this.#deletions.size
  }

  /** Sets the initial floor, since earlier deletions are unknown. */
  setFloor(at: Revision): void {
    this.#floor = at
  }

  add(key: string, at: Revision): void {
    // The floor already covers it, as it does for most keys of a large tree.
    if (at <= this.#floor) return
    this.#deletions.delete(key)
    this.#deletions.set(key, at)
    if (this.#deletions.size > this.#limit) this.#dropOlderHalf()
  }

  /** Removes the tombstone of a recreated key. */
  forget(key: string): void {
    this.#deletions.delete(key)
  }

  /** Returns the index of a missing key. */
  of(key: string): Revision {
    return this.#deletions.get(key) ?? this.#floor
  }

  /** Returns the revision of the latest deletion under a prefix, or the floor if that is later. */
  below(prefix: string): Revision {
    let newest = this.#floor
    for (const [key, at] of this.#deletions) if (at > newest && key.startsWith(prefix)) newest = at
    return newest
  }

  #dropOlderHalf(): void {
    let excess = this.#deletions.size - Math.floor(this.#limit / 2)
    for (const [key, at] of this.#deletions) {
      if (excess-- <= 0) break
      this.#deletions.delete(key)
      if (at > this.#floor) this.#floor = at
    }
  }
}
