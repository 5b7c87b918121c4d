import { compareText } from '../text/text-order.js'

/** Maximum keys per array. Large enough to need few arrays, small enough that splicing is cheap. */
const maxRunLength = 512

/**
 * A set of strings sorted by UTF-8 byte order. Insertion and deletion cost a binary search plus moving half a run,
 * regardless of size. Keys with a common prefix are adjacent.
 */
export class SortedKeys {
  /** Sorted, non-empty runs. */
  readonly #runs: string[][] = []
  #size = 0
  /** Where the last key was deleted. When a range is deleted in order, the next key is there too. */
  #lastDeleted = { at: 0, position: 0 }

  constructor(keys: Iterable<string> = []) {
    const sorted = [...new Set(keys)].sort(compareText)
    for (let at = 0; at < sorted.length; at += maxRunLength / 2)
      this.#runs.push(sorted.slice(at, at + maxRunLength / 2))
    this.#size = sorted.length
  }

  get size(): number {
    return this.#size
  }

  add(key: string): void {
    const at = Math.max(0, this.#runOf(key))
    const run = this.#runs[at]
    if (run === undefined) {
      this.#runs.push([key])
      this.#size++
      return
    }
    const position = lowerBound(run, key)
    if (run[position] === key) return
    run.splice(position, 0, key)
    this.#size++
    if (run.length > maxRunLength) this.#runs.splice(at + 1, 0, run.splice(run.length >>> 1))
  }

  delete(key: string): void {
    let { at, position } = this.#lastDeleted
    if (this.#runs[at]?.[position] !== key) {
      at = this.#runOf(key)
      position = lowerBound(this.#runs[at] ?? [], key)
      this.#lastDeleted = { at, position }
    }
    const run = this.#runs[at]
    if (run?.[position] !== key) return
    run.splice(position, 1)
    this.#size--
    if (run.length === 0) this.#runs.splice(at, 1)
  }

  /** Returns the greatest key that is less than or equal to `text`. */
  atMost(text: string): string | undefined {
    const run = this.#runs[this.#runOf(text)]
    if (run === undefined) return undefined
    const position = lowerBound(run, text)
    return run[position] === text ? text : run[position - 1]
  }

  /** Yields the keys that start with `prefix`, in order. Do not modify the set while iterating. */
  below(prefix: string): Generator<string> {
    return this.#read(prefix, key => key.startsWith(prefix))
  }

  /** Counts the keys that start with `prefix`, except those in which the last code point of Unicode follows it. */
  countBelow(prefix: string): number {
    return this.#rank(`${prefix}\u{10ffff}`) - this.#rank(prefix)
  }

  /** Yields the keys in [from, to) in order; an empty `to` is unbounded. Do not modify the set while iterating. */
  between(from: string, to: string): Generator<string> {
    return this.#read(from, key => to === '' || compareText(key, to) < 0)
  }

  *#read(from: string, isInRange: (key: string) => boolean): Generator<string> {
    const first = Math.max(0, this.#runOf(from))
    for (let at = first; at < this.#runs.length; at++) {
      const run = this.#runs[at] ?? []
      for (let position = at === first ? lowerBound(run, from) : 0; position < run.length; position++) {
        const key = run[position] ?? ''
        if (!isInRange(key)) return
        yield key
      }
    }
  }

  /** Returns the number of keys that are less than `key`. */
  #rank(key: string): number {
    const last = this.#runOf(key)
    let count = lowerBound(this.#runs[last] ?? [], key)
    for (let at = 0; at < last; at++) count += this.#runs[at]?.length ?? 0
    return count
  }

  /** Returns the index of the last run that starts at or before `key`, or -1 if there is none. */
  #runOf(key: string): number {
    let low = 0
    let high = this.#runs.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareText(this.#runs[middle]?.[0] ?? '', key) <= 0) low = middle + 1
      else high = middle
    }
    return low - 1
  }
}

/** Returns the index of `key` in the run, or its insertion point. */
export function lowerBound(run: readonly string[], key: string): number {
  let low = 0
  let high = run.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (compareText(run[middle] ?? '', key) < 0) low = middle + 1
    else high = middle
  }
  return low
}
