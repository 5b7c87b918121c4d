/*
 * Bulk work runs in slices, so that sockets and timers are served in between. All jobs of the process share one slice
 * per turn of the event loop, and the jobs that wait for it take turns.
 */

import { addTo } from '../data/grouped.js'

/** Synchronous work that yields wherever it may be interrupted. */
export type Work<Result> = Generator<void, Result, void>

/** Items between two yields: about 10 ms of work if each is decoded and indexed. */
export const sliceSize = 1000

const sliceMs = 5

/** When the slice of this turn ends. Undefined if no job has run in this turn. */
let sliceEnd: number | undefined
/** The functions that resume the waiting jobs, by group. The first group is next. */
const waiting = new Map<string | symbol, (() => void)[]>()

function startSlice(): number {
  if (sliceEnd === undefined) setImmediate(() => void resumeWaiting())
  return (sliceEnd ??= performance.now() + sliceMs)
}

/** Whether bulk work may continue in this turn of the event loop. */
export const hasTimeLeft = (): boolean => startSlice() > performance.now()

async function resumeWaiting(): Promise<void> {
  sliceEnd = undefined
  // The iteration also visits the groups that are added meanwhile.
  for (const [group, jobs] of waiting) {
    startSlice()
    waiting.delete(group)
    jobs.shift()?.()
    if (jobs.length > 0) waiting.set(group, jobs)
    // Lets that job run.
    await Promise.resolve()
    if (!hasTimeLeft()) return
  }
}

/**
 * Resolves when the jobs that are already waiting have had their turn.
 * @param group the jobs of a group count as one job, so that a flood of them delays no other work
 */
export function nextSlice(group: string | symbol = Symbol()): Promise<void> {
  startSlice()
  return new Promise(resolve => {
    addTo(waiting, group, resolve)
  })
}

/** An asynchronous loop awaits this before each item. */
export const yieldIfDue = (): Promise<void> | undefined => (hasTimeLeft() ? undefined : nextSlice())

/** Runs the first step at once. Work that ends within the current slice returns its result without a promise. */
export function runInSlices<Result>(work: Work<Result>): Result | Promise<Result> {
  startSlice()
  for (let step = work.next(); ; step = work.next()) {
    if (step.done === true) return step.value
    if (!hasTimeLeft()) return nextSlice().then(() => runInSlices(work))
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
