import type { Clock } from '../async/clock.js'
import { keepNewest } from '../data/keep-newest.js'
import type { Logger, LogLevel } from './types.js'

/** A recurring reason is logged again at this interval, with its count since the last line. */
const repeatAfterMs = 60_000
/**
 * Number of reasons to remember. Beyond that the oldest is evicted, and logged again if it recurs. A loop that
 * alternates between a few servers has only a few.
 */
const defaultMaxReasons = 16

interface ReasonState {
  said: number
  times: number
}

/**
 * Deduplicates the log lines of retry loops. A new reason is logged immediately; repeats are counted and logged once a
 * minute.
 */
export class DeduplicatingLog {
  readonly #log: Logger
  readonly #clock: Clock
  readonly #maxReasons: number
  readonly #reasons = new Map<string, ReasonState>()

  /** @param maxReasons number of reasons to remember, for callers that may have many */
  constructor(log: Logger, clock: Clock, maxReasons = defaultMaxReasons) {
    this.#maxReasons = maxReasons
    this.#log = log
    this.#clock = clock
  }

  /** Records a failure. `reason` identifies duplicates, so it must not contain attempt numbers or times. */
  tell(level: LogLevel, message: string, reason: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const now = this.#clock.monotonic()
    const key = `${message}\n${reason}`
    const standing = this.#reasons.get(key)
    if (standing === undefined) {
      this.#reasons.set(key, { said: now, times: 0 })
      keepNewest(this.#reasons, this.#maxReasons)
      this.#log[level](message, fields)
      return
    }
    standing.times++
    if (now - standing.said < repeatAfterMs) return
    this.#log[level](`still: ${message}`, {
      ...fields,
      times: standing.times,
      seconds: Math.round((now - standing.said) / 1000),
    })
    standing.said = now
    standing.times = 0
  }

  /** Resets after a success, so the next failure is logged in full. */
  over(): void {
    this.#reasons.clear()
  }
}
