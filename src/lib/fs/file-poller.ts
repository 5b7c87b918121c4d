import type { Clock, Timer } from '../async/clock.js'

/** Target duration of one round, in milliseconds. Rounds over many files take longer. */
const roundMs = 1000
/** Files checked per slice. Takes under a millisecond, so requests are not delayed. */
const sliceSize = 100
/** Minimum milliseconds between slices, which caps the rate at 1,000 files per second. */
const minSliceIntervalMs = 100

export interface PollTarget {
  /** The files to poll. The map may change or be replaced during a round. */
  readonly known: ReadonlyMap<string, unknown>
  readonly check: (path: string) => void
  /** Called after all known files have been checked, so that the owner can scan for new ones. */
  readonly onRoundEnd: () => void
}

/**
 * Polls all known files in rounds, a slice at a time. It runs for the agent's lifetime, so it keeps no list of its own.
 */
export class FilePoller {
  readonly #clock: Clock
  readonly #target: PollTarget
  #remaining: Iterator<string>
  #timer: Timer | undefined
  #closed = false

  constructor(clock: Clock, target: PollTarget) {
    this.#clock = clock
    this.#target = target
    this.#remaining = target.known.keys()
    this.#schedule()
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #schedule(): void {
    if (this.#closed) return
    const slices = Math.ceil(this.#target.known.size / sliceSize)
    this.#timer = this.#clock.after(Math.max(minSliceIntervalMs, roundMs / Math.max(1, slices)), () => {
      this.#slice()
      this.#schedule()
    })
  }

  #slice(): void {
    for (let checked = 0; checked < sliceSize; checked++) {
      const next = this.#remaining.next()
      if (next.done === true) {
        this.#remaining = this.#target.known.keys()
        this.#target.onRoundEnd()
        return
      }
      this.#target.check(next.value)
    }
  }
}
