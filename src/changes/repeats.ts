import type { ChangeEntry } from '../model/changes.js'

/** How often the same change of an object is recorded in a period. The rest is summarized at its end. */
const maxRepeats = 10

/** Counts the changes of one period, so that an object that flaps cannot push the others out of the log. */
export class Repeats {
  /** `held` is the latest change that was held back. */
  readonly #changes = new Map<string, { count: number; held: ChangeEntry | undefined }>()

  /** The number of different changes. */
  get size(): number {
    return this.#changes.size
  }

  /** Returns the entry to write now, or undefined if it is held back. */
  admit(entry: ChangeEntry): ChangeEntry | undefined {
    const key = keyOf(entry)
    const repeats = this.#changes.get(key)
    if (repeats === undefined) {
      this.#changes.set(key, { count: 1, held: undefined })
      return entry
    }
    if (++repeats.count < maxRepeats) return entry
    if (repeats.count === maxRepeats) return { ...entry, Frequent: true }
    repeats.held = entry
    return undefined
  }

  /** The last of each change that was held back, with the number of those before it. */
  summaries(): readonly ChangeEntry[] {
    return [...this.#changes.values()].flatMap(({ count, held }) =>
      held === undefined ? [] : { ...held, Skipped: count - maxRepeats - 1 },
    )
  }
}

/** A program that retries creates a new session each time, so sessions count by their names. */
const keyOf = ({ Kind, Action, Node, Service, ServiceID, ID, Name }: ChangeEntry): string =>
  [Kind, Action, Node, Service, ServiceID, Kind === 'session' ? Name : (ID ?? Name)].join('\0')
