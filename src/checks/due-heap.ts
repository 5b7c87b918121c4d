/** An item of at most one {@link DueHeap}, which manages both fields. `heapIndex` must start as -1. */
export interface Scheduled {
  due: number
  heapIndex: number
}

/** A binary heap of items, ordered by their due times. */
export class DueHeap<Item extends Scheduled> {
  readonly #heap: Item[] = []

  get first(): Item | undefined {
    return this.#heap[0]
  }

  get size(): number {
    return this.#heap.length
  }

  /** Adds or reschedules an item. */
  set(item: Item, due: number): void {
    item.due = due
    if (item.heapIndex < 0) {
      item.heapIndex = this.#heap.length
      this.#heap.push(item)
    }
    this.#sift(item)
  }

  remove(item: Item): void {
    if (this.#heap[item.heapIndex] !== item) return
    const last = this.#heap.pop()
    if (last !== undefined && last !== item) {
      last.heapIndex = item.heapIndex
      this.#heap[last.heapIndex] = last
      this.#sift(last)
    }
    item.heapIndex = -1
  }

  clear(): void {
    for (const item of this.#heap) item.heapIndex = -1
    this.#heap.length = 0
  }

  /** Removes and returns the first item. */
  take(): Item | undefined {
    const { first } = this
    if (first !== undefined) this.remove(first)
    return first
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
