import type { Clock, Timer } from '../../lib/async/clock.js'

/** Outputs may be sent this many milliseconds early, so that those due at about the same time are batched. */
const batchWindowMs = 1000

/**
 * Delays syncing output-only changes, so that a check that prints the time does not write to the catalog on every run.
 * As in Consul, the delay is 0.5 to 1.5 times `check_update_interval`; 0 disables it.
 */
export class DeferredOutputs {
  readonly #clock: Clock
  readonly #random: () => number
  readonly #interval: () => number
  readonly #send: (checkIds: readonly string[]) => void
  /** Due times by check ID, on the monotonic clock. */
  readonly #due = new Map<string, number>()
  #timer: { readonly at: number; readonly timer: Timer } | undefined

  constructor(
    deps: { readonly clock: Clock; readonly random: () => number; readonly checkUpdateInterval: () => number },
    send: (checkIds: readonly string[]) => void,
  ) {
    this.#clock = deps.clock
    this.#random = deps.random
    this.#interval = deps.checkUpdateInterval
    this.#send = send
  }

  /** Defers a check's new output. Returns false if it must be sent now. */
  defer(checkId: string): boolean {
    const interval = this.#interval()
    if (interval <= 0) return false
    if (this.#due.has(checkId)) return true
    const due = this.#clock.monotonic() + interval / 2 + interval * this.#random()
    this.#due.set(checkId, due)
    if (this.#timer === undefined || due < this.#timer.at) this.#schedule(due)
    return true
  }

  /** Cancels the deferral because the check is being synced or was removed. */
  forget(checkId: string): void {
    this.#due.delete(checkId)
  }

  /** Discards all deferred outputs. */
  close(): void {
    this.#timer?.timer.cancel()
    this.#timer = undefined
    this.#due.clear()
  }

  #schedule(at: number): void {
    this.#timer?.timer.cancel()
    this.#timer = {
      at,
      timer: this.#clock.after(at - this.#clock.monotonic(), () => {
        this.#sendDue()
      }),
    }
  }

  #sendDue(): void {
    this.#timer = undefined
    const until = this.#clock.monotonic() + batchWindowMs
    const ready: string[] = []
    let nearest = Infinity
    for (const [id, due] of this.#due) {
      if (due <= until) ready.push(id)
      else nearest = Math.min(nearest, due)
    }
    for (const id of ready) this.#due.delete(id)
    if (nearest < Infinity) this.#schedule(nearest)
    if (ready.length > 0) this.#send(ready)
  }
}
