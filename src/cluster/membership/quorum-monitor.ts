import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { pause } from '../../lib/async/pause.js'
import { fixedTimings } from '../timings.js'

export interface QuorumMonitorDeps {
  /** Resolves when a majority has responded. May block or reject. */
  readonly probe: () => Promise<unknown>
  readonly clock: Clock
}

/**
 * Tracks when a majority of the servers last responded. Probes once a second in the background so that requests do not
 * have to.
 */
export class QuorumMonitor {
  readonly #deps: QuorumMonitorDeps
  readonly #closed = closingController()
  #lastContactAt: number | undefined

  constructor(deps: QuorumMonitorDeps) {
    this.#deps = deps
  }

  /** Milliseconds since the last response, or undefined if there was none since startup. */
  get msSinceContact(): number | undefined {
    return this.#lastContactAt === undefined ? undefined : this.#deps.clock.monotonic() - this.#lastContactAt
  }

  /** Milliseconds since this server's catalog was known to be current; 0 while a majority responds, or none has yet. */
  get age(): number {
    const { msSinceContact = 0 } = this
    return msSinceContact < fixedTimings.staleAfterMs ? 0 : msSinceContact
  }

  start(): void {
    void this.#run()
  }
  close(): void {
    this.#closed.abort()
  }

  async #run(): Promise<void> {
    const { probe, clock } = this.#deps
    const { signal } = this.#closed
    while (!signal.aborted) {
      await probe().then(
        () => {
          this.#lastContactAt = clock.monotonic()
        },
        () => undefined,
      )
      await pause(clock, fixedTimings.quorumProbeMs, signal)
    }
  }
}
