import type { Clock, Timer } from '../async/clock.js'
import type { Logger } from './types.js'

type Level = 'info' | 'warn' | 'error'
type Fields = Readonly<Record<string, unknown>>

/** Lines that are written at once. The summary of a larger burst replaces the rest. */
const maxLines = 50
/** A burst ends when no line has come for this many milliseconds. */
const quietMs = 1000
/** A burst that goes on gets a summary at this interval, in milliseconds. */
const maxDelayMs = 10_000

/**
 * Logs events that are usually rare, but can come by the thousand. The first lines of a burst are written at once. The
 * others are counted in a summary, and written only at the debug level.
 */
export class BurstLog {
  readonly #log: Logger
  readonly #clock: Clock
  readonly #level: Level
  readonly #summary: string
  #burst = { lines: 0, startedAt: -Infinity, lastAt: -Infinity }
  #omitted = 0
  #timer: Timer | undefined

  constructor(log: Logger, clock: Clock, { level, summary }: { readonly level: Level; readonly summary: string }) {
    this.#log = log
    this.#clock = clock
    this.#level = level
    this.#summary = summary
  }

  log(message: string, fields: Fields): void {
    const now = this.#clock.monotonic()
    if (this.#isOver(now)) {
      this.flush()
      this.#burst = { lines: 0, startedAt: now, lastAt: now }
    }
    this.#burst.lastAt = now
    const isShown = ++this.#burst.lines <= maxLines
    this.#log[isShown ? this.#level : 'debug'](message, fields)
    if (isShown) return
    this.#omitted++
    if (this.#timer === undefined) this.#flushWhenOver()
  }

  /** Writes the summary now, if there is one. */
  flush(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    if (this.#omitted > 0)
      this.#log[this.#level](this.#summary, { count: this.#omitted, hint: 'the debug level has a line for each' })
    this.#omitted = 0
  }

  #isOver(now: number): boolean {
    return now - this.#burst.lastAt >= quietMs || now - this.#burst.startedAt >= maxDelayMs
  }

  #flushWhenOver(): void {
    this.#timer = this.#clock.after(quietMs, () => {
      if (this.#isOver(this.#clock.monotonic())) this.flush()
      else this.#flushWhenOver()
    })
  }
}
