import { shuffled } from '../../lib/data/shuffled.js'
import { weightedDraw } from '../../lib/data/weighted-draw.js'
import type { AnswerSet } from '../records/records.js'

/** Returns the indexes of the units for a single answer. */
export const orderOf = ({ units, shuffled: isShuffled, weights }: AnswerSet, random: () => number): readonly number[] =>
  weights === undefined ? new Orders(units.length, !isShuffled, random).next() : [weightedDraw(weights, random)()]

/**
 * An endless sequence of orders for an answer's units. Each round shuffles the units and yields every rotation once, so
 * over whole rounds each unit takes each position equally often, including the first and those cut from a truncated
 * answer.
 */
export class Orders {
  readonly #count: number
  readonly #fixed: boolean
  readonly #random: () => number
  #round: readonly number[] = []
  #rotation = 0

  constructor(count: number, fixed: boolean, random: () => number) {
    this.#count = count
    this.#fixed = fixed
    this.#random = random
  }

  /** Number of orders in a round. */
  get rounds(): number {
    return this.#fixed ? 1 : Math.max(1, this.#count)
  }

  next(): readonly number[] {
    const natural = (): number[] => Array.from({ length: this.#count }, (_, at) => at)
    if (this.#fixed || this.#count < 2) return natural()
    if (this.#rotation >= this.#round.length) {
      this.#round = shuffled(natural(), this.#random)
      this.#rotation = 0
    }
    const start = this.#rotation++
    return [...this.#round.slice(start), ...this.#round.slice(0, start)]
  }
}
