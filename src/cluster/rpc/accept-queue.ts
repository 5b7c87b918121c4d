import type { Clock } from '../../lib/async/clock.js'

/**
 * Measures for how long a listener's accept queue has not been empty. Node.js accepts one connection in each turn of
 * the event loop, so the queue has been empty once a turn passes without one.
 */
export class AcceptQueue {
  readonly #clock: Clock
  #since: number | undefined
  #hasAccepted = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get delayMs(): number {
    return this.#since === undefined ? 0 : this.#clock.monotonic() - this.#since
  }

  /** Call it for each accepted connection. */
  readonly onAccepted = (): void => {
    this.#hasAccepted = true
    if (this.#since !== undefined) return
    this.#since = this.#clock.monotonic()
    setImmediate(this.#afterTurn)
  }

  readonly #afterTurn = (): void => {
    if (this.#hasAccepted) setImmediate(this.#afterTurn)
    else this.#since = undefined
    this.#hasAccepted = false
  }
}
