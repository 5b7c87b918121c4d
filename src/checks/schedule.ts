import type { Clock, Timer } from '../lib/async/clock.js'
import { DueHeap, type Scheduled } from './due-heap.js'

/**
 * Wakes items at their due times (monotonic milliseconds). Uses a binary heap and one timer, so thousands of checks
 * need no timers or closures of their own.
 */
export class Schedule<Item extends Scheduled> {
  readonly #clock: Clock
  readonly #wake: (item: Item) => void
  readonly #heap = new DueHeap<Item>()
  #timer: Timer | undefined
  #armedFor = Number.POSITIVE_INFINITY
  #waking = false

  constructor(clock: Clock, wake: (item: Item) => void) {
    this.#clock = clock
    this.#wake = wake
  }

  get size(): number {
    return this.#heap.size
  }

  /** Adds or reschedules an item. It is removed when it wakes. */
  set(item: Item, due: number): void {
    this.#heap.set(item, due)
    this.#arm()
  }

  remove(item: Item): void {
    this.#heap.remove(item)
    this.#arm()
  }

  close(): void {
    this.#heap.clear()
    this.#arm()
  }

  #fire(): void {
    this.#timer = undefined
    this.#armedFor = Number.POSITIVE_INFINITY
    this.#waking = true
    const now = this.#clock.monotonic()
    // Collect the due items first, so that an item rescheduled for now waits for the next round.
    const due: Item[] = []
    for (let first = this.#heap.first; first !== undefined && first.due <= now; first = this.#heap.first) {
      this.remove(first)
      due.push(first)
    }
    for (const item of due) if (item.heapIndex < 0) this.#wake(item)
    this.#waking = false
    this.#arm()
  }

  #arm(): void {
    if (this.#waking) return
    const due = this.#heap.first?.due ?? Number.POSITIVE_INFINITY
    if (due === this.#armedFor) return
    this.#timer?.cancel()
    this.#armedFor = due
    this.#timer =
      due === Number.POSITIVE_INFINITY
        ? undefined
        : this.#clock.after(Math.max(0, Math.ceil(due - this.#clock.monotonic())), () => {
            this.#fire()
          })
  }
}
