/** Minimum half size for balancing. Below it, a batch simply starts at the end of the event loop turn. */
const minHalf = 8

/** A batch below this fraction of a half is too small to start right after the previous one. */
const smallShare = 0.6

/**
 * Decides when the next batch of a group commit starts.
 *
 * Clients that get their responses together send their next requests together. Unbalanced, 64 clients settle into
 * batches of 60 and 4: the event loop idles while the large one is written, and the small one still costs a flush. So a
 * small batch waits for the clients that were just served, and a batch starts mid-turn once half of the clients have
 * arrived. One half is then written while the other is served. No timers are involved.
 */
export class BatchScheduler {
  readonly #waiting: () => number
  #lastBatchSize = 0
  /** The average size of the last two batches, which estimates half of the clients. */
  #half = 0
  /** Ends the current wait, if any. */
  #start: (() => void) | undefined

  /** @param waiting returns the number of queued requests */
  constructor(waiting: () => number) {
    this.#waiting = waiting
  }

  /** Whether the queued requests should wait for the clients about to be served. Always false with few clients. */
  get isSmall(): boolean {
    return this.#half >= minHalf && this.#waiting() < smallShare * this.#half
  }

  /** Call this after queuing a request. */
  onSubmit(): void {
    if (this.#half >= minHalf && this.#waiting() >= this.#half) this.#start?.()
  }

  /**
   * Resolves at the end of this event loop turn, or as soon as half of the clients have arrived. Only one wait may be
   * pending.
   */
  due(): Promise<void> {
    return new Promise(resolve => {
      const start = (): void => {
        clearImmediate(endOfTurn)
        this.#start = undefined
        resolve()
      }
      const endOfTurn = setImmediate(start)
      this.#start = start
    })
  }

  /** Like {@link due}, but waits up to two turns: clients that were just served may not be read until the next one. */
  async dueAfterResponses(): Promise<void> {
    await this.due()
    if (this.isSmall) await this.due()
  }

  /** Records the size of a batch that has started. */
  onBatchStarted(count: number): void {
    if (count === 0) return
    this.#half = Math.floor((this.#lastBatchSize + count) / 2)
    this.#lastBatchSize = count
  }
}
