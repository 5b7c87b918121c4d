interface NeighborCandidate {
  readonly id: string
}

/**
 * Selects the peers whose round-trip time is measured for the network coordinate. A small set is measured repeatedly so
 * that outliers have little weight, and one is replaced periodically to cover the whole cluster.
 */
export class Neighbors<Peer extends NeighborCandidate> {
  readonly #maxNeighbors: number
  readonly #roundsPerRotation: number
  readonly #random: () => number
  readonly #onRemoved: (id: string) => void
  #ids: string[] = []
  #round = 0

  /** @param onRemoved called for each peer that is removed from the set */
  constructor({
    maxNeighbors,
    roundsPerRotation,
    random,
    onRemoved,
  }: {
    readonly maxNeighbors: number
    readonly roundsPerRotation: number
    readonly random: () => number
    readonly onRemoved: (id: string) => void
  }) {
    this.#maxNeighbors = maxNeighbors
    this.#roundsPerRotation = roundsPerRotation
    this.#random = random
    this.#onRemoved = onRemoved
  }

  /** Returns the next peer to measure, or undefined if there are no candidates. */
  next(candidates: readonly Peer[]): Peer | undefined {
    const missing = new Set(this.#ids)
    // Afterwards, `missing` holds the neighbors that are no longer candidates.
    const others = candidates.filter(({ id }) => !missing.delete(id))
    for (const id of missing) this.#onRemoved(id)
    this.#ids = this.#ids.filter(id => !missing.has(id))
    this.#round++
    if (others.length > 0 && this.#ids.length >= this.#maxNeighbors && this.#round % this.#roundsPerRotation === 0) {
      const removed = this.#ids.shift()
      if (removed !== undefined) this.#onRemoved(removed)
    }
    while (this.#ids.length < this.#maxNeighbors && others.length > 0) {
      const [chosen] = others.splice(Math.floor(this.#random() * others.length), 1)
      if (chosen !== undefined) this.#ids.push(chosen.id)
    }
    const id = this.#ids[this.#round % Math.max(1, this.#ids.length)]
    return candidates.find(one => one.id === id)
  }
}
