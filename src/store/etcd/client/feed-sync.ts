import { MusterError } from '../../../lib/errors.js'
import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import type { EtcdClient } from './etcd-client.js'
import { noLeader } from './protocol/errors.js'
import type { WatchFeed } from './watch-feed.js'
import type { Keyspace } from './keyspace.js'
import { methods } from './protocol/methods.js'

/**
 * A revision's changes normally reach the watch within this many milliseconds of etcd's response. If they take longer,
 * the revision may be that of a write outside the store's key prefix.
 */
const expectedDelayMs = 25

/** Milliseconds after which the watch is presumed stuck. */
const stuckAfterMs = 1000

/**
 * Waits until the store's watch on etcd (the feed) has delivered everything up to a revision. etcd revisions also count
 * writes outside the store's key prefix, which produce no events. If the revision does not arrive, this writes a
 * marker: an empty put to the scratch key 'beat', whose event arrives after all earlier ones.
 */
export class FeedSync {
  readonly #client: EtcdClient
  readonly #feed: WatchFeed
  readonly #keys: Keyspace
  #pendingMarker: Promise<number> | undefined

  constructor(client: EtcdClient, feed: WatchFeed, keys: Keyspace) {
    this.#client = client
    this.#feed = feed
    this.#keys = keys
  }

  /**
   * Resolves once the store's watchers have seen everything up to `revision`.
   * @throws MusterError STORE_NO_LEADER if etcd does not deliver it within `holdTimeoutMs`
   */
  async waitFor(revision: number): Promise<void> {
    const { published } = this.#feed
    if (published.revision >= revision) return
    await this.#waitUntilReceived(revision)
    // Received changes are published to watchers only once the holder of the read lease has them too, since that
    // server serves linearizable reads from its memory, without a quorum.
    await published.waitFor(revision)
  }

  async #waitUntilReceived(revision: number): Promise<void> {
    const { received } = this.#feed
    if (
      received.revision >= revision
      || (await this.#isReceivedWithin(revision, expectedDelayMs + this.#feed.catchUpRemainingMs))
    )
      return
    const deadline = this.#client.clock.monotonic() + this.#client.holdTimeoutMs
    while (received.revision < revision) {
      const markerRevision = await (this.#pendingMarker ??= this.#writeMarker().finally(() => {
        this.#pendingMarker = undefined
      }))
      if (await this.#isReceivedWithin(Math.min(markerRevision, revision), stuckAfterMs)) continue
      this.#feed.restart()
      if (this.#client.clock.monotonic() >= deadline) throw noLeader(new Error('lost the watch on the store'))
    }
  }

  /** Writes the marker and resolves to its revision. */
  async #writeMarker(): Promise<number> {
    try {
      const { header } = await this.#client.call(methods.txn, {
        compare: [],
        success: [{ requestPut: { key: this.#keys.internalKey('beat'), value: Buffer.alloc(0) } }],
      })
      return header.revision
    } catch (error) {
      if (!(error instanceof MusterError) || error.code !== 'STORE_FULL') throw error
      // etcd is full, so there are no new writes. Two progress requests in a row ensure that all earlier events have
      // arrived.
      await this.#feed.requestProgress()
      const progressRevision = await this.#feed.requestProgress()
      this.#feed.advance(progressRevision)
      return progressRevision
    }
  }

  /** Whether the feed reaches the revision within `delay` milliseconds. */
  async #isReceivedWithin(revision: number, delay: number): Promise<boolean> {
    const received = this.#feed.received.waitFor(revision).then(() => true)
    return (await waitAtMost(this.#client.clock, delay, received)) ?? false
  }
}
