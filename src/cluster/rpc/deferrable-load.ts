import type { Clock } from '../../lib/async/clock.js'
import { busyRetryMs } from '../timings.js'

/** The load is high with this many deferrable requests, from this many connections, within `ms`. */
const highLoad = { requests: 100, connections: 8, ms: 1000 }

/**
 * Measures whether deferring requests would relieve a busy server. A server can be busy with only a few deferrable
 * requests, for example on a throttled machine. Deferring those would make their callers wait for nothing. A flood from
 * only a few agents does not count either, because the HTTP API throttles it.
 */
export class DeferrableLoad {
  readonly #clock: Clock
  readonly #connections = new Set<object>()
  #requests = 0
  #countedFrom = -Infinity
  #highUntil = -Infinity

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The load stays high for as long as the callers may be holding their requests back. */
  get isHigh(): boolean {
    return this.#clock.monotonic() < this.#highUntil
  }

  count(connection: object): void {
    const now = this.#clock.monotonic()
    if (now - this.#countedFrom >= highLoad.ms) {
      this.#countedFrom = now
      this.#requests = 0
      this.#connections.clear()
    }
    if (this.#connections.size < highLoad.connections) this.#connections.add(connection)
    if (++this.#requests >= highLoad.requests && this.#connections.size === highLoad.connections)
      this.#highUntil = now + busyRetryMs.max
  }
}
