import PQueue from 'p-queue'
import type { Clock } from '../lib/async/clock.js'
import { FairQuota } from '../lib/async/fair-quota.js'
import { MusterError } from '../lib/errors.js'

const maxSearches = 128
/** A search counts once more for each this many entries that it may return. */
const entriesPerSearch = 2500
/** Each read occupies one of the four threads that also write to the store. */
const concurrentReads = 2

/** Runs one read of a search when it is that search's turn. */
export type TakeTurn = <Result>(read: () => Promise<Result>) => Promise<Result>

/** Shares the disk equally between the callers that search, however many searches each of them has. */
export class SearchTurns {
  readonly #quota: FairQuota
  readonly #reads = new PQueue({ concurrency: concurrentReads })
  readonly #callers = new Map<string, PQueue>()

  constructor(clock: Clock) {
    this.#quota = new FairQuota(clock, maxSearches)
  }

  /** @throws MusterError CHANGES_BUSY (429) if the caller has too many searches */
  async run<Result>(caller: string, limit: number, search: (takeTurn: TakeTurn) => Promise<Result>): Promise<Result> {
    const weight = 1 + Math.floor(limit / entriesPerSearch)
    if (!this.#quota.take(caller, weight))
      throw new MusterError('CHANGES_BUSY', 'too many requests are reading the change log', {
        status: 429,
        hint: 'send fewer requests at once, or try again in a few seconds',
      })
    const queue = this.#callers.get(caller) ?? new PQueue({ concurrency: 1 })
    this.#callers.set(caller, queue)
    try {
      return await search(read => queue.add(() => this.#reads.add(read)))
    } finally {
      this.#quota.release(caller, weight)
      if (this.#quota.heldBy(caller) === 0) this.#callers.delete(caller)
    }
  }
}
