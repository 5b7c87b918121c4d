interface Candidate {
  readonly id: string
}

/**
 * Selects the peers to measure. A small set is measured repeatedly so that outliers have little weight, and one is
 * replaced periodically to cover the whole cluster.
 */
export class Neighbors<Peer extends Candidate> {
  readonly #maxNeighbours: number
  readonly #turnsPerChange: number
  readonly #random: () => number
  readonly #lost: (id: string) => void
  #ids: string[] = []
  #turn = 0

  /** @param onRemoved called for each peer that is removed from the set */
  constructor({
    maxNeighbours,
    turnsPerChange,
    random,
    lost,
  }: {
    readonly maxNeighbours: number
    readonly turnsPerChange: number
    readonly random: () => number
    readonly lost: (id: string) => void
  }) {
    this.#maxNeighbours = maxNeighbours
    this.#turnsPerChange = turnsPerChange
    this.#random = random
    this.#lost = lost
  }

  /** Returns the next peer to measure, or undefined if there are no candidates. */
  next(candidates: readonly Peer[]): Peer | undefined {
    const missing = new Set(this.#ids)
    const others = candidates.filter(({ id }) => !missing.delete(id))
    for (const id of missing) this.#lost(id)
    this.#ids = this.#ids.filter(id => !missing.has(id))
    this.#turn++
    if (others.length > 0 && this.#ids.length >= this.#maxNeighbours && this.#turn % this.#turnsPerChange === 0) {
      const gone = this.#ids.shift()
      if (gone !== undefined) this.#lost(gone)
    }
    while (this.#ids.length < this.#maxNeighbours && others.length > 0) {
      const [chosen] = others.splice(Math.floor(this.#random() * others.length), 1)
      if (chosen !== undefined) this.#ids.push(chosen.id)
    }
    const id = this.#ids[this.#turn % Math.max(1, this.#ids.length)]
    return candidates.find(one => one.id === id)
  }
}
