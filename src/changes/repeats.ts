import type { ChangeEntry } from '../model/changes.js'

/** How often the same change of an object is recorded in a period. The rest is summarized at its end. */
const maxRepeats = 10
/** What the same change of an object may write in a period, on average. Ten usual entries and a summary fit. */
export const bytesPerPeriod = 4500

interface RepeatedChange {
  written: number
  /** The bytes written, less the allowance of the periods that have ended. */
  bytes: number
  isFrequent: boolean
  /** The latest entry that was held back, and the number of those before it. */
  held: ChangeEntry | undefined
  skipped: number
}

/** Counts equal changes, so that an object that flaps cannot push the others out of the log. */
export class Repeats {
  readonly #changes = new Map<string, RepeatedChange>()

  /** The number of different changes. */
  get size(): number {
    return this.#changes.size
  }

  /**
   * Returns the line to write now, or undefined if the entry is held back.
   * @param burstBytes after writing this much, a change is held back even before its tenth repeat
   */
  admit(entry: ChangeEntry, burstBytes: number): string | undefined {
    const key = keyOf(entry)
    const change = this.#changes.get(key) ?? { written: 0, bytes: 0, isFrequent: false, held: undefined, skipped: 0 }
    if (change.isFrequent) {
      if (change.held !== undefined) change.skipped++
      change.held = entry
      return undefined
    }
    if (change.written++ === 0) this.#changes.set(key, change)
    const line = JSON.stringify(entry)
    change.bytes += Buffer.byteLength(line)
    change.isFrequent = change.written === maxRepeats || (change.written > 1 && change.bytes >= burstBytes)
    return change.isFrequent ? JSON.stringify({ ...entry, Frequent: true }) : line
  }

  /** The last of each change that was held back, with the number of those before it. */
  summaries(): readonly ChangeEntry[] {
    return [...this.#changes.values()].flatMap(summaryOf)
  }

  /** Returns the summaries to write. For a change that has exceeded its allowance, the period continues. */
  endPeriod(allowance: number): readonly ChangeEntry[] {
    return [...this.#changes].flatMap(([key, change]) => {
      change.bytes -= allowance
      const heldBytes = change.held === undefined ? 0 : Buffer.byteLength(JSON.stringify(change.held))
      if (change.bytes + heldBytes > 0) return []
      this.#changes.delete(key)
      return summaryOf(change)
    })
  }
}

const summaryOf = ({ held, skipped }: RepeatedChange): readonly ChangeEntry[] =>
  held === undefined ? [] : [{ ...held, Skipped: skipped }]

/** A program that retries creates a new session each time, so sessions count by their names. */
const keyOf = ({ Kind, Action, Node, Service, ServiceID, ID, Name }: ChangeEntry): string =>
  [Kind, Action, Node, Service, ServiceID, Kind === 'session' ? Name : (ID ?? Name)].join('\0')
