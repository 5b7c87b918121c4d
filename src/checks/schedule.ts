import type { Clock, Timer } from '../lib/async/clock.js'

/** An item in a {@link Schedule}, which manages both fields. `heapIndex` must start as -1. */
export interface Scheduled {
  due: number
  heapIndex: number
}

/**
 * Wakes items at their due times (monotonic milliseconds). Uses a binary heap and one timer, so thousands of checks
 * need no timers or closures of their own.
 */
export class Schedule<Item extends Scheduled> {
  readonly #clock: Clock
  readonly #wake: (item: Item) => void
  readonly #heap: Item[] = []
  #timer: Timer | undefined
  #armedFor = Number.POSITIVE_INFINITY
  #waking = false

  constructor(clock: Clock, wake: (item: Item) => void) {
    this.#clock = clock
    this.#wake = wake
  }

  get size(): number {
    return this.#heap.length
  }

  /** Adds or reschedules an item. It is removed when it wakes. */
  set(item: Item, due: number): void {
    item.due = due
    if (item.heapIndex < 0) {
      item.heapIndex = this.#heap.length
      this.#heap.push(item)
    }
    this.#sift(item)
    this.#arm()
  }

  remove(item: Item): void {
    if (item.heapIndex < 0) return
    const last = this.#heap.pop()
    if (last !== undefined && last !== item) {
      last.heapIndex = item.heapIndex
      this.#heap[last.heapIndex] = last
      this.#sift(last)
    }
    item.heapIndex = -1
    this.#arm()
  }

  close(): void {
    for (const item of this.#heap) item.heapIndex = -1
    this.#heap.length = 0
    this.#arm()
  }

  #fire(): void {
    this.#timer = undefined
    this.#armedFor = Number.POSITIVE_INFINITY
    this.#waking = true
    const now = this.#clock.monotonic()
    // Collect the due items first, so that an item rescheduled for now waits for the next round.
    const due: Item[] = []
    for (let first = this.#heap[0]; first !== undefined && first.due <= now; first = this.#heap[0]) {
      this.remove(first)
      due.push(first)
    }
    for (const item of due) if (item.heapIndex < 0) this.#wake(item)
    this.#waking = false
    this.#arm()
  }

  #arm(): void {
    if (this.#waking) return
    const due = this.#heap[0]?.due ?? Number.POSITIVE_INFINITY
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

  /** Moves an item up or down until the heap is ordered. */
  #sift(item: Item): void {
    const heap = this.#heap
    while (item.heapIndex > 0) {
      const parent = heap[(item.heapIndex - 1) >> 1]
      if (parent === undefined || parent.due <= item.due) break
      this.#swap(item, parent)
    }
    for (;;) {
      const left = heap[2 * item.heapIndex + 1]
      const right = heap[2 * item.heapIndex + 2]
      const earliest = right !== undefined && left !== undefined && right.due < left.due ? right : left
      if (earliest === undefined || earliest.due >= item.due) return
      this.#swap(item, earliest)
    }
  }

  #swap(a: Item, b: Item): void {
    const { heapIndex } = a
    a.heapIndex = b.heapIndex
    b.heapIndex = heapIndex
    this.#heap[a.heapIndex] = a
    this.#heap[b.heapIndex] = b
  }
}
