import type { Clock, Timer } from '../../../lib/async/clock.js'

/** Target duration of one round, in milliseconds. Rounds over many files take longer. */
const roundTime = 1000
/** Files checked per slice. Takes under a millisecond, so requests are not delayed. */
const sliceSize = 100
/** Minimum milliseconds between slices, which caps the rate at 1,000 files per second. */
const minSliceIntervalMs = 100

export interface PollTarget {
  /** The files to poll. The map may change during iteration. */
  readonly known: ReadonlyMap<string, unknown>
  readonly look: (path: string) => void
  /** Called after all known files have been checked, so that the owner can scan for new ones. */
  readonly roundEnded: () => void
}

/**
 * Polls all known files in rounds, a slice at a time. It runs for the agent's lifetime, so it keeps no list of its own.
 */
export class FilePoller {
  readonly #clock: Clock
  readonly #target: PollTarget
  #left: Iterator<string>
  #due: Timer | undefined
  #closed = false

  constructor(clock: Clock, swept: PollTarget) {
    this.#clock = clock
    this.#target = swept
    this.#left = swept.known.keys()
    this.#schedule()
  }

  close(): void {
    this.#closed = true
    this.#due?.cancel()
  }

  #schedule(): void {
    if (this.#closed) return
    const slices = Math.ceil(this.#target.known.size / sliceSize)
    this.#due = this.#clock.after(Math.max(minSliceIntervalMs, roundTime / Math.max(1, slices)), () => {
      this.#slice()
      this.#schedule()
    })
  }

  #slice(): void {
    for (let looked = 0; looked < sliceSize; looked++) {
      const next = this.#left.next()
      if (next.done === true) {
        this.#left = this.#target.known.keys()
        this.#target.roundEnded()
        return
      }
      this.#target.look(next.value)
    }
  }
}
