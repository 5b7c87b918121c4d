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

/** Synchronous work that yields wherever it may be interrupted. */
export type Work<Result> = Generator<void, Result, void>

/** Runs work for a few milliseconds at a time. Work that fits into one slice returns its result at once. */
export function runInSlices<Result>(work: Work<Result>): Result | Promise<Result> {
  let sliceEnd: number | undefined
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
    // Most work never yields, and so never reads the clock.
    sliceEnd ??= performance.now() + sliceMs
    if (performance.now() >= sliceEnd) return nextTurn().then(() => runInSlices(work))
  }
}

/** Runs work without an interruption. */
export function runAtOnce<Result>(work: Work<Result>): Result {
  for (let step = work.next(); ; step = work.next()) if (step.done === true) return step.value
}

/** @param size items between two yields; lower it if an item is costly */
export function* visiting<Item>(items: Iterable<Item>, visit: (item: Item) => void, size = sliceSize): Work<void> {
  let count = 0
  for (const item of items) {
    visit(item)
    if (++count % size === 0) yield
  }
}

export function* filtering<Item>(items: Iterable<Item>, isSelected: (item: Item) => boolean): Work<Item[]> {
  const selected: Item[] = []
  yield* visiting(items, item => {
    if (isSelected(item)) selected.push(item)
  })
  return selected
}
