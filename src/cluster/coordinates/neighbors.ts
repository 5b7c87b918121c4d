interface NeighborsOptions {
  readonly maxNeighbors: number
  readonly roundsPerRotation: number
  readonly random: () => number
  /** Called for each peer that is removed from the set. */
  readonly onRemoved: (id: string) => void
}

/**
 * Selects the peers whose round-trip time is measured for the network coordinate. A small set is measured repeatedly so
 * that outliers have little weight, and one is replaced periodically to cover the whole cluster.
 */
export class Neighbors<Peer extends { readonly id: string }> {
  readonly #options: NeighborsOptions
  #ids: string[] = []
  #round = 0

  constructor(options: NeighborsOptions) {
    this.#options = options
  }

  /** Returns the next peer to measure, or undefined if there are no candidates. */
  next(candidates: readonly Peer[]): Peer | undefined {
    const { maxNeighbors, roundsPerRotation, random, onRemoved } = this.#options
    const missing = new Set(this.#ids)
    // Afterwards, `missing` holds the neighbors that are no longer candidates.
    const others = candidates.filter(({ id }) => !missing.delete(id))
    for (const id of missing) onRemoved(id)
    this.#ids = this.#ids.filter(id => !missing.has(id))
    this.#round++
    if (others.length > 0 && this.#ids.length >= maxNeighbors && this.#round % roundsPerRotation === 0) {
      const removed = this.#ids.shift()
      if (removed !== undefined) onRemoved(removed)
    }
    while (this.#ids.length < maxNeighbors && others.length > 0) {
      const [chosen] = others.splice(Math.floor(random() * others.length), 1)
      if (chosen !== undefined) this.#ids.push(chosen.id)
    }
    const id = this.#ids[this.#round % Math.max(1, this.#ids.length)]
    return candidates.find(one => one.id === id)
  }
}
