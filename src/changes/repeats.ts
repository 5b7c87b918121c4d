import type { ChangeEntry } from '../model/changes.js'

/** How often the same change of an object is recorded in a period. The rest is summarized at its end. */
const maxRepeats = 10

/** Counts the changes of one period, so that an object that flaps cannot push the others out of the log. */
export class Repeats {
  readonly #counts = new Map<string, number>()
  /** The latest of the changes that were held back. */
  readonly #held = new Map<string, ChangeEntry>()

  /** The number of different changes. */
  get size(): number {
    return this.#counts.size
  }

  /** Returns the entry to write now, or undefined if it is held back. */
  admit(entry: ChangeEntry): ChangeEntry | undefined {
    const key = keyOf(entry)
    const count = (this.#counts.get(key) ?? 0) + 1
    this.#counts.set(key, count)
    if (count < maxRepeats) return entry
    if (count === maxRepeats) return { ...entry, Frequent: true }
    this.#held.set(key, entry)
    return undefined
  }

  /** The last of each change that was held back, with the number of those before it. */
  summaries(): readonly ChangeEntry[] {
    return [...this.#held].map(([key, entry]) => ({ ...entry, Skipped: (this.#counts.get(key) ?? 0) - maxRepeats - 1 }))
  }
}

/** A program that retries creates a new session each time, so sessions count by their names. */
const keyOf = ({ Kind, Action, Node, ServiceID, ID, Name }: ChangeEntry): string =>
  [Kind, Action, Node, ServiceID, Kind === 'session' ? Name : (ID ?? Name)].join('\0')
