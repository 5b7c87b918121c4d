import type { Clock } from '../../lib/async/clock.js'
import type { Logger } from '../../lib/telemetry/index.js'

/** Maximum log lines per error code per interval. */
const maxLines = 10
const intervalMs = 10_000

/**
 * Rate-limited log of server-side request failures. When the store is full or there is no leader, every request fails,
 * so only a few lines per error code are written per interval. The first line of the next interval reports how many
 * were suppressed.
 */
export class RequestFailureLog {
  readonly #log: Logger
  readonly #clock: Clock
  readonly #reasons = new Map<string, { startedAt: number; lines: number; others: number }>()

  constructor(log: Logger, clock: Clock) {
    this.#log = log
    this.#clock = clock
  }

  /** @param code the error code, from a small fixed set */
  warn(code: string, fields: Readonly<Record<string, unknown>>): void {
    const now = this.#clock.monotonic()
    let reason = this.#reasons.get(code)
    const others = reason?.others ?? 0
    if (reason === undefined || now - reason.startedAt >= intervalMs) {
      reason = { startedAt: now, lines: 0, others: 0 }
      this.#reasons.set(code, reason)
    }
    if (reason.lines >= maxLines) {
      reason.others++
      return
    }
    reason.lines++
    this.#log.warn('request rejected', { ...fields, code, ...(reason.lines === 1 && others > 0 && { others }) })
  }
}
