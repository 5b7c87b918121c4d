import { filterTooCostly } from './filter-errors.js'

/**
 * Work limit per item, in comparisons and {@link Regex.cost}. Evaluating an item blocks the event loop, so it must
 * finish within tens of milliseconds.
 */
const maxPerItem = 100_000
/** Work limit for one regular expression match, which cannot be interrupted. */
const maxPerText = 20_000

/** Counts a filter's work on one item and throws FILTER_TOO_COSTLY at the limit. */
export class Meter {
  #spent = 0

  /** Resets the count for the next item. */
  nextItem(): void {
    this.#spent = 0
  }

  /** @throws MusterError FILTER_TOO_COSTLY */
  spend(work: number): void {
    this.#spent += work
    if (this.#spent > maxPerItem) throw filterTooCostly()
  }

  /**
   * Counts a regular expression match before it runs.
   * @throws MusterError FILTER_TOO_COSTLY
   */
  spendOnText(work: number): void {
    if (work > maxPerText) throw filterTooCostly()
    this.spend(work)
  }
}
