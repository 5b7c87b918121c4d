import type { Clock } from './clock.js'
import type { AbortSignalLike } from './light-signal.js'
import { nextTurn } from './next-turn.js'
import { pause } from './pause.js'
import { retryDelay } from './retry-delay.js'

/** Minimum time between the starts of two queries, in milliseconds. */
const minInterval = 10

/**
 * Rate limits a loop of blocking queries. Backs off if queries return immediately without a change, for example from an
 * endpoint that ignores `index`. A query that did block is repeated without delay.
 */
export class PollPacer {
  readonly #clock: Clock
  readonly #maxInterval: number
  #position: string | undefined
  #started: number | undefined
  #idleRounds = 0

  /** @param maxInterval longest backoff in milliseconds */
  constructor(clock: Clock, maxInterval = 1000) {
    this.#clock = clock
    this.#maxInterval = maxInterval
  }

  /**
   * Resolves when the next query may start. Yields to the event loop before every query but the first.
   * @param position the index or hash that the next query blocks on, '' for none
   */
  async next(position: string, signal?: AbortSignalLike): Promise<void> {
    if (this.#started !== undefined) {
      const elapsed = this.#clock.monotonic() - this.#started
      const isIdle = position === this.#position && elapsed < this.#maxInterval
      this.#idleRounds = isIdle ? this.#idleRounds + 1 : 0
      const delay = retryDelay({ min: minInterval, max: this.#maxInterval }, 1 + 2 * this.#idleRounds) - elapsed
      await (delay > 0 ? pause(this.#clock, delay, signal) : nextTurn())
    }
    this.#position = position
    this.#started = this.#clock.monotonic()
  }
}
