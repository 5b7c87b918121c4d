import type { Clock } from '../async/clock.js'
import { evictOldest } from '../data/evict-oldest.js'
import type { Logger, LogLevel } from './types.js'

/** A recurring reason is logged again at this interval, with its count since the last line. */
const repeatAfterMs = 60_000
/**
 * Number of reasons to remember. Beyond that the oldest is evicted, and logged again if it recurs. A loop that
 * alternates between a few servers has only a few.
 */
const defaultMaxReasons = 16

interface ReasonState {
  loggedAt: number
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
  log(level: LogLevel, message: string, reason: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const now = this.#clock.monotonic()
    const key = `${message}\n${reason}`
    const state = this.#reasons.get(key)
    if (state === undefined) {
      this.#reasons.set(key, { loggedAt: now, times: 0 })
      evictOldest(this.#reasons, this.#maxReasons)
      this.#log[level](message, fields)
      return
    }
    state.times++
    if (now - state.loggedAt < repeatAfterMs) return
    this.#log[level](`still: ${message}`, {
      ...fields,
      times: state.times,
      seconds: Math.round((now - state.loggedAt) / 1000),
    })
    state.loggedAt = now
    state.times = 0
  }

  /** Resets after a success, so the next failure is logged in full. */
  reset(): void {
    this.#reasons.clear()
  }
}
