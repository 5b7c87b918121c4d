/** Limits how many items run at once. The others wait in order. */
export class RunQueue<Item> {
  readonly #limit: number
  readonly #waiting = new Set<Item>()
  #running = 0

  constructor(limit: number) {
    this.#limit = limit
  }

  get isIdle(): boolean {
    return this.#running === 0 && this.#waiting.size === 0
  }

  /** Returns true if the item may run now. Otherwise it waits. */
  enter(item: Item): boolean {
    const isFree = this.#running < this.#limit
    if (isFree) this.#running++
    else this.#waiting.add(item)
    return isFree
  }

  /** Frees a slot. Returns the waiting item that gets it, if there is one. */
  leave(): Item | undefined {
    const [next] = this.#waiting
    if (next === undefined) this.#running--
    else this.#waiting.delete(next)
    return next
  }

  cancel(item: Item): void {
    this.#waiting.delete(item)
  }
}
