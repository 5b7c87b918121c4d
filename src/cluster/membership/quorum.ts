import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { pause } from '../../lib/async/pause.js'
import { staleAfterMs } from '../server-age.js'

/** Probe interval in milliseconds. */
const interval = 1000

export interface QuorumDeps {
  /** Resolves when a majority has responded. May block or reject. */
  readonly ask: () => Promise<unknown>
  readonly clock: Clock
}

/**
 * Tracks when a majority of the servers last responded. Probes once a second in the background so that requests do not
 * have to.
 */
export class Quorum {
  readonly #deps: QuorumDeps
  readonly #closed = closingController()
  #heard: number | undefined

  constructor(deps: QuorumDeps) {
    this.#deps = deps
  }

  /** Milliseconds since the last response, or undefined if there was none since startup. */
  get silence(): number | undefined {
    return this.#heard === undefined ? undefined : this.#deps.clock.monotonic() - this.#heard
  }

  /** Milliseconds since this server's catalog was last known to be current; 0 while a majority responds. */
  get age(): number {
    const { silence = 0 } = this
    return silence < staleAfterMs ? 0 : silence
  }

  start(): void {
    void this.#run()
  }
  close(): void {
    this.#closed.abort()
  }

  async #run(): Promise<void> {
    const { ask, clock } = this.#deps
    const { signal } = this.#closed
    while (!signal.aborted) {
      await ask().then(
        () => {
          this.#heard = clock.monotonic()
        },
        () => undefined,
      )
      await pause(clock, interval, signal)
    }
  }
}
