import type { IndexedSource } from '../response/prepared-body.js'

/**
 * A change index for values that have none of their own. Each read of `index` compares the values by identity and
 * increments it if any was replaced.
 */
export class ChangeCount implements IndexedSource {
  readonly #values: () => readonly unknown[]
  #seen: readonly unknown[] = []
  #count = 0

  /** `values` must always return the same number of values, in the same order. */
  constructor(values: () => readonly unknown[]) {
    this.#values = values
  }

  get index(): number {
    const now = this.#values()
    if (now.some((value, at) => !Object.is(value, this.#seen[at]))) {
      this.#seen = now
      this.#count++
    }
    return this.#count
  }
}
