import type { Coordinate } from '../../model/catalog/coordinate.js'
import { isRoundTrip, applyMeasurement, initialVivaldiState } from './vivaldi.js'

/** Number of samples per peer in the median filter, which discards a single outlier. */
const filterSize = 3

/** Estimates this agent's network coordinate from measured round-trip times. */
export class CoordinateEstimator {
  readonly #random: () => number
  readonly #recent = new Map<string, readonly number[]>()
  #state = initialVivaldiState

  /** @param random returns a value in [0, 1) */
  constructor(random: () => number) {
    this.#random = random
  }

  get coordinate(): Coordinate {
    return this.#state.coordinate
  }

  /** Records a round-trip time in seconds to a peer whose coordinate is `other`. Ignores invalid measurements. */
  observe(peer: string, roundTrip: number, other: Coordinate): void {
    if (!isRoundTrip(roundTrip)) return
    const recent = [...(this.#recent.get(peer) ?? []), roundTrip].slice(-filterSize)
    const next = applyMeasurement(this.#state, other, median(recent), this.#random)
    if (next === undefined) return
    this.#recent.set(peer, recent)
    this.#state = next
  }

  /** Returns the recent median round-trip time to a peer in seconds, or undefined if there are no samples. */
  roundTripTo(peer: string): number | undefined {
    const recent = this.#recent.get(peer)
    return recent === undefined ? undefined : median(recent)
  }

  forget(peer: string): void {
    this.#recent.delete(peer)
  }
}

/** Returns the median (the lower middle value for an even count), or NaN for an empty list. */
export function median(numbers: readonly number[]): number {
  const sorted = [...numbers].sort((a, b) => a - b)
  return sorted[Math.floor((sorted.length - 1) / 2)] ?? Number.NaN
}
