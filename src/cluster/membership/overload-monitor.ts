import type { Clock } from '../../lib/async/clock.js'
import type { StallClock } from '../../lib/async/stall-clock.js'
import { busyRetryMs, overloadMs, shortestTimings } from '../timings.js'

/** The weight of a new sample in the average. One pause of the garbage collector stays below the limit. */
const sampleWeight = 1 / 4

export interface OverloadMonitorDeps {
  readonly stalls: StallClock
  /** See `RpcServer.acceptDelayMs`. */
  readonly acceptDelayMs: () => number
  readonly isLoaded: () => boolean
  readonly clock: Clock
}

/**
 * Tracks whether this server can keep up. It is busy while its event loop lags or its accept queue stays full, and then
 * defers the work that can wait. Silence says nothing about an agent while the server is busy, stalled or loading.
 */
export class OverloadMonitor {
  readonly #deps: OverloadMonitorDeps
  #lagMs = 0
  #retryAfterMs = 0
  #loadingAt = -Infinity
  /** The first and the last sign of the latest overload. */
  #overload = { since: -Infinity, at: -Infinity }

  constructor(deps: OverloadMonitorDeps) {
    this.#deps = deps
    deps.stalls.onTick(lateMs => {
      this.#sample(lateMs)
    })
  }

  /** For how many milliseconds callers should hold back work that can wait; 0 unless this server is busy. */
  get retryAfterMs(): number {
    return this.#retryAfterMs
  }

  /** How long the current overload has lasted, in milliseconds; 0 if there is none. */
  get durationMs(): number {
    const { since, at } = this.#overload
    return this.#deps.clock.monotonic() - at < shortestTimings.overloadHoldMs ? at - since : 0
  }

  wasOverloadedWithin(ms: number): boolean {
    const { stalls, isLoaded, clock } = this.#deps
    stalls.poll()
    return !isLoaded() || clock.monotonic() - Math.max(this.#overload.at, this.#loadingAt) < ms
  }

  #sample(lateMs: number): void {
    const { acceptDelayMs, isLoaded, clock } = this.#deps
    const now = clock.monotonic()
    this.#lagMs += sampleWeight * (Math.min(lateMs, overloadMs.late) - this.#lagMs)
    const isBusy = this.#lagMs >= overloadMs.lag || acceptDelayMs() >= overloadMs.accept
    const { min, max } = busyRetryMs
    this.#retryAfterMs = isBusy ? Math.round(Math.min(max, Math.max(min, 4 * this.#lagMs, acceptDelayMs()))) : 0
    if (!isLoaded()) this.#loadingAt = now
    if (!isBusy && lateMs < overloadMs.late) return
    const continues = now - lateMs - this.#overload.at < shortestTimings.overloadHoldMs
    this.#overload = { since: continues ? this.#overload.since : now - lateMs, at: now }
  }
}
