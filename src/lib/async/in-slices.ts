import { nextTurn } from './next-turn.js'

/** Synchronous work that yields wherever it may be interrupted. */
export type Work<Result> = Generator<void, Result, void>

/** Items between two yields: about 10 ms of work if each is decoded and indexed. */
export const sliceSize = 1000

const sliceMs = 5

/** Runs work for a few milliseconds at a time. Work that fits into one slice returns its result at once. */
export function runInSlices<Result>(work: Work<Result>): Result | Promise<Result> {
  const sliceEnd = performance.now() + sliceMs
  for (let step = work.next(); ; step = work.next()) {
    if (step.done === true) return step.value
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
    // Visit before yielding, since an iterator may reuse the item's memory.
    visit(item)
    if (++count % size === 0) yield
  }
}

/** @param size items between two yields; lower it if an item is costly */
export function* mapping<Item, Result>(
  items: Iterable<Item>,
  map: (item: Item) => Result,
  size = sliceSize,
): Work<Result[]> {
  const results: Result[] = []
  yield* visiting(items, item => results.push(map(item)), size)
  return results
}

export function* filtering<Item>(items: Iterable<Item>, isSelected: (item: Item) => boolean): Work<Item[]> {
  const selected: Item[] = []
  yield* visiting(items, item => {
    if (isSelected(item)) selected.push(item)
  })
  return selected
}
