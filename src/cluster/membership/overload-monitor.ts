import type { Clock } from '../../lib/async/clock.js'
import type { StallClock } from '../../lib/async/stall-clock.js'

/** In ms: the delay of one timer at which heartbeats and probes start to time out. */
const lateMs = 500

export interface OverloadMonitorDeps {
  readonly stalls: StallClock
  readonly isLoaded: () => boolean
  readonly clock: Clock
}

/**
 * Tracks when this server was last unable to keep up with heartbeats: its event loop was late, or it had no catalog.
 * Silence during that time says nothing about an agent.
 */
export class OverloadMonitor {
  readonly #deps: OverloadMonitorDeps
  #overloadedAt = -Infinity

  constructor(deps: OverloadMonitorDeps) {
    this.#deps = deps
    deps.stalls.onTick(delayMs => {
      if (delayMs >= lateMs || !deps.isLoaded()) this.#overloadedAt = deps.clock.monotonic()
    })
  }

  wasOverloadedWithin(ms: number): boolean {
    const { stalls, isLoaded, clock } = this.#deps
    stalls.poll()
    return !isLoaded() || clock.monotonic() - this.#overloadedAt < ms
  }
}
