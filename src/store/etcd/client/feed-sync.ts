import { MusterError } from '../../../lib/errors.js'
import type { Caller } from './caller.js'
import { noLeader } from './protocol/failures.js'
import type { Feed } from './watch-feed.js'
import type { Keyspace } from './keyspace.js'
import { methods } from './protocol/methods.js'

/**
 * Changes normally arrive within this many milliseconds of the response. After that, the revision may belong to another
 * prefix.
 */
const expectedDelayMs = 25

/** Milliseconds after which the watch is presumed stuck. */
const stuckAfterMs = 1000

/**
 * Waits until the watch feed has delivered everything up to a revision. etcd revisions also count writes to other
 * prefixes, which produce no events. In that case it writes an internal key, whose event arrives after all earlier
 * ones.
 */
export class FeedSync {
  readonly #caller: Caller
  readonly #feed: Feed
  readonly #keys: Keyspace
  #pendingMarker: Promise<number> | undefined

  constructor(caller: Caller, feed: Feed, keys: Keyspace) {
    this.#caller = caller
    this.#feed = feed
    this.#keys = keys
  }

  /** @throws MusterError STORE_NO_LEADER if this takes longer than the hold timeout */
  async until(revision: number): Promise<void> {
    const { reached } = this.#feed
    if (reached.revision >= revision) return
    await this.#received(revision)
    // The read lease holder may have to see it first, which takes at most the lease duration.
    await reached.when(revision)
  }

  async #received(revision: number): Promise<void> {
    const { received } = this.#feed
    if (received.revision >= revision || (await this.#within(revision, expectedDelayMs + this.#feed.catchingUp))) return
    const end = this.#caller.clock.monotonic() + this.#caller.hold
    while (received.revision < revision) {
      const beat = await (this.#pendingMarker ??= this.#writeMarker().finally(() => {
        this.#pendingMarker = undefined
      }))
      if (await this.#within(Math.min(beat, revision), stuckAfterMs)) continue
      this.#feed.restart()
      if (this.#caller.clock.monotonic() >= end) throw noLeader(new Error('lost the watch on the store'))
    }
  }

  /** Writes the internal key and resolves to its revision. */
  async #writeMarker(): Promise<number> {
    try {
      const { header } = await this.#caller.ask(methods.txn, {
        compare: [],
        success: [{ requestPut: { key: this.#keys.note('beat'), value: Buffer.alloc(0) } }],
      })
      return header.revision
    } catch (fault) {
      if (!(fault instanceof MusterError) || fault.code !== 'STORE_FULL') throw fault
      // etcd is full, so there are no new writes. Two progress requests in a row ensure that all earlier events have
      // arrived.
      await this.#feed.progress()
      const came = await this.#feed.progress()
      this.#feed.advance(came)
      return came
    }
  }

  /** Whether the feed reaches the revision within `delay` milliseconds. */
  #within(revision: number, delay: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const timer = this.#caller.clock.after(delay, () => {
        resolve(false)
      })
      this.#feed.received.when(revision).then(
        () => {
          timer.cancel()
          resolve(true)
        },
        (reason: unknown) => {
          timer.cancel()
          reject(reason instanceof Error ? reason : new Error(String(reason)))
        },
      )
    })
  }
}
