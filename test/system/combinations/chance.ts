import { seeded } from '../../support/seeded.js'

/** Seeded random choices. */
export class Chance {
  readonly #random: () => number

  constructor(seed: number) {
    this.#random = seeded(seed)
  }

  /** Returns true with the given probability. */
  happens(probability: number): boolean {
    return this.#random() < probability
  }

  below(limit: number): number {
    return Math.floor(this.#random() * limit)
  }

  oneOf<Item>(items: readonly Item[]): Item {
    if (items.length === 0) throw new Error('there is nothing to choose from')
    return items[this.below(items.length)] as Item
  }

  /** Returns each item with the given probability, and at least one item. */
  someOf<Item>(items: readonly Item[], probability: number): Item[] {
    const chosen = items.filter(() => this.happens(probability))
    return chosen.length > 0 ? chosen : [this.oneOf(items)]
  }
}
