import { SortedKeys } from '../../lib/data/sorted-keys.js'

/**
 * A set that finds all of its prefixes of a string without trying every length. Each member links to its own longest
 * prefix in the set, so a lookup is one search and a walk up the links.
 */
export class PrefixSet {
  readonly #order = new SortedKeys()
  readonly #parents = new Map<string, string | undefined>()

  get size(): number {
    return this.#order.size
  }

  add(prefix: string): void {
    if (this.#parents.has(prefix)) return
    const parent = this.#longest(prefix)
    for (const longer of this.#order.below(prefix))
      if (this.#parents.get(longer) === parent) this.#parents.set(longer, prefix)
    this.#order.add(prefix)
    this.#parents.set(prefix, parent)
  }

  delete(prefix: string): void {
    if (!this.#parents.has(prefix)) return
    const parent = this.#parents.get(prefix)
    this.#order.delete(prefix)
    this.#parents.delete(prefix)
    for (const longer of this.#order.below(prefix))
      if (this.#parents.get(longer) === prefix) this.#parents.set(longer, parent)
  }

  /** Yields the prefixes of `text`, longest first. */
  *of(text: string): Iterable<string> {
    for (let prefix = this.#longest(text); prefix !== undefined; prefix = this.#parents.get(prefix)) yield prefix
  }

  /**
   * Any member that sorts between a prefix of `text` and `text` also has that prefix, so the links from the nearest
   * member lead to it.
   */
  #longest(text: string): string | undefined {
    let prefix = this.#order.atMost(text)
    while (prefix !== undefined && !text.startsWith(prefix)) prefix = this.#parents.get(prefix)
    return prefix
  }
}
