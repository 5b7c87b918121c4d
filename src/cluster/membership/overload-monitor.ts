import type { Clock } from '../../lib/async/clock.js'
import type { StallClock } from '../../lib/async/stall-clock.js'
import { shortestTimings } from '../timings.js'

/**
 * Limits in ms. `late`: the delay of one timer at which heartbeats and probes start to time out. `lag`: the average
 * delay at which the server is busy. `accept`: how long connections may queue up before it is.
 */
const limitMs = { late: 500, lag: 60, accept: 250 }
/** The weight of a new sample in the average. One pause of the garbage collector stays below the limit. */
const sampleWeight = 1 / 4
/** Bounds on the time for which a busy server defers work, in ms. */
const retryAfterMs = { min: 250, max: 2000 }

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
    return this.#deps.clock.monotonic() - at < shortestTimings.holdMs ? at - since : 0
  }

  wasOverloadedWithin(ms: number): boolean {
    const { stalls, isLoaded, clock } = this.#deps
    stalls.poll()
    return !isLoaded() || clock.monotonic() - Math.max(this.#overload.at, this.#loadingAt) < ms
  }

  #sample(lateMs: number): void {
    const { acceptDelayMs, isLoaded, clock } = this.#deps
    const now = clock.monotonic()
    this.#lagMs += sampleWeight * (Math.min(lateMs, limitMs.late) - this.#lagMs)
    const isBusy = this.#lagMs >= limitMs.lag || acceptDelayMs() >= limitMs.accept
    const { min, max } = retryAfterMs
    this.#retryAfterMs = isBusy ? Math.round(Math.min(max, Math.max(min, 4 * this.#lagMs, acceptDelayMs()))) : 0
    if (!isLoaded()) this.#loadingAt = now
    if (!isBusy && lateMs < limitMs.late) return
    const continues = now - lateMs - this.#overload.at < shortestTimings.holdMs
    this.#overload = { since: continues ? this.#overload.since : now - lateMs, at: now }
  }
}
