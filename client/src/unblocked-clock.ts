const tickMs = 500

/** Measures time without the periods in which this process is blocked, and so cannot send or receive anything. */
export class UnblockedClock {
  #elapsed = 0
  #readAt = performance.now()
  readonly #timer = setInterval(() => this.monotonic(), tickMs)

  /** Milliseconds since the clock was created. */
  monotonic(): number {
    const time = performance.now()
    this.#elapsed += Math.min(time - this.#readAt, 2 * tickMs)
    this.#readAt = time
    return this.#elapsed
  }

  close(): void {
    clearInterval(this.#timer)
  }
}
