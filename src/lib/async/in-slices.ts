import { nextTurn } from './next-turn.js'

/** Items per event loop turn: about 10 ms of work if each is decoded and indexed. */
export const sliceSize = 1000

/** Visits the items in order, and yields to the event loop between slices. */
export async function forEachInSlices<Item>(items: Iterable<Item>, visit: (item: Item) => void): Promise<void> {
  let count = 0
  for (const item of items) {
    // Visit before yielding, since an iterator may reuse the item's memory.
    visit(item)
    if (++count % sliceSize === 0) await nextTurn()
  }
}

const sliceMs = 5

/** Maps items whose cost is high or varies, and yields to the event loop every few milliseconds. */
export async function mapInSlices<Item, Result>(items: Iterable<Item>, map: (item: Item) => Result): Promise<Result[]> {
  const results: Result[] = []
  let sliceEnd = -Infinity
  for (const item of items) {
    if (performance.now() >= sliceEnd) {
      await nextTurn()
      sliceEnd = performance.now() + sliceMs
    }
    results.push(map(item))
  }
  return results
}
