/** Spreads a burst of small tasks over several turns of the event loop, so that sockets and timers are served too. */
export class TurnQueue {
  readonly #perTurn: number
  readonly #waiting: (() => void)[] = []
  #admitted = 0

  constructor(perTurn: number) {
    this.#perTurn = perTurn
  }

  /** Resolves when the caller may continue, which is in the current turn unless there is a burst. */
  wait(): Promise<void> {
    if (this.#admitted === this.#perTurn) return new Promise(resolve => this.#waiting.push(resolve))
    if (this.#admitted++ === 0) setImmediate(this.#nextTurn)
    return Promise.resolve()
  }

  readonly #nextTurn = (): void => {
    const next = this.#waiting.splice(0, this.#perTurn)
    this.#admitted = next.length
    if (next.length > 0) setImmediate(this.#nextTurn)
    for (const resolve of next) resolve()
  }
}
