/**
 * The oldest change of a template's data that has not taken effect yet. A change waits for a render, is rendered, and
 * waits for the command. Times are monotonic; Infinity means that there is no such change.
 */
export class Backlog {
  #waiting = Infinity
  #rendering = Infinity
  #written = Infinity

  get oldest(): number {
    return Math.min(this.#waiting, this.#rendering, this.#written)
  }

  changed(at: number): void {
    this.#waiting = Math.min(this.#waiting, at)
  }

  renderStarted(): void {
    this.#rendering = this.#waiting
    this.#waiting = Infinity
  }

  renderEnded(isCommandPending: boolean): void {
    if (isCommandPending) this.#written = Math.min(this.#written, this.#rendering)
    this.#rendering = Infinity
  }

  commandEnded(): void {
    this.#written = Infinity
  }
}
