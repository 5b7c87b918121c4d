/** Requests from which on halves are worth telling apart; with fewer, a group sets out at the end of its turn. */
const minHalf = 8

/** Share of a half below which a group is too small to follow the one before it at once. */
const smallShare = 0.6

/**
 * Decides when a group sets out for the disk, where one follows the other.
 *
 * Clients that are answered together come back together. Left to themselves, 64 of them fall into one group of 60 and
 * one of 4: the event loop is idle while the large one is written, and the small one costs a flush all the same. So a
 * small group waits for those who were just answered, and a group sets out in the middle of a turn once half of the
 * clients have come. One half is then written while the other is answered and read. Nobody waits for a timer.
 */
export class GroupStart {
  readonly #waiting: () => number
  #lastGroup = 0
  /** Half of the requests of the last two groups. */
  #half = 0
  /** Ends the wait, while there is one. */
  #start: (() => void) | undefined

  /** @param waiting tells how many requests wait for a group */
  constructor(waiting: () => number) {
    this.#waiting = waiting
  }

  /** Whether those who wait had better be joined by those who are about to be answered. Never so for a few clients. */
  get isSmall(): boolean {
    return this.#half >= minHalf && this.#waiting() < smallShare * this.#half
  }

  /** To be called when one more request waits. */
  came(): void {
    if (this.#half >= minHalf && this.#waiting() >= this.#half) this.#start?.()
  }

  /** Resolves at the end of this turn of the event loop, or before that when half have come. One wait at a time. */
  due(): Promise<void> {
    return new Promise(resolve => {
      const start = (): void => {
        clearImmediate(endOfTurn)
        this.#start = undefined
        resolve()
      }
      const endOfTurn = setImmediate(start)
      this.#start = start
    })
  }

  /** As {@link due}, after answers have gone out: their clients may not be read before the next turn. */
  async dueAfterAnswers(): Promise<void> {
    await this.due()
    if (this.isSmall) await this.due()
  }

  /** Notes that so many requests have set out. */
  taken(count: number): void {
    if (count === 0) return
    this.#half = Math.floor((this.#lastGroup + count) / 2)
    this.#lastGroup = count
  }
}
