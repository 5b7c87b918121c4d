import type { Clock } from './clock.js'
import { nextTurn } from './next-turn.js'
import { pause } from './pause.js'

/** A smaller fan-out costs too little to be paced. */
export const minPacedReceivers = 64
/**
 * Receivers per turn of the event loop. Small slices let other requests through, but also the next requests of the
 * receivers, which doubles the time of a round. So a single change uses large ones.
 */
const sliceSizes = { firstRound: 1024, laterRounds: 32 }
/** The time from one round to the next, as a multiple of the round's duration, and its limit in ms. */
const interval = { factor: 3, maxMs: 500 }

/**
 * Notifies the receivers of something that can change often. The first round starts at once, and the next waits in
 * proportion to its cost. A receiver that reads the latest state when it is notified therefore skips states.
 */
export class FanOutPacer<Receiver> {
  readonly #clock: Clock
  readonly #notify: (receiver: Receiver) => void
  #next = new Set<Receiver>()
  #isRunning = false

  /** @param notify must not throw */
  constructor(clock: Clock, notify: (receiver: Receiver) => void) {
    this.#clock = clock
    this.#notify = notify
  }

  /** Adds a receiver to the next round. */
  add(receiver: Receiver): void {
    this.#next.add(receiver)
    if (!this.#isRunning) void this.#run()
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    await nextTurn()
    for (let sliceSize = sliceSizes.firstRound; this.#next.size > 0; sliceSize = sliceSizes.laterRounds) {
      const round = this.#next
      const startedAt = this.#clock.monotonic()
      this.#next = new Set()
      let count = 0
      for (const receiver of round) {
        this.#notify(receiver)
        if (++count % sliceSize === 0 || count === round.size) await nextTurn()
      }
      const tookMs = this.#clock.monotonic() - startedAt
      const waitMs = Math.min(interval.factor * tookMs, interval.maxMs) - tookMs
      if (waitMs > 0) await pause(this.#clock, waitMs)
    }
    this.#isRunning = false
  }
}
