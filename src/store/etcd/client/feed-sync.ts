import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import type { EtcdClient } from './etcd-client.js'
import { noLeader } from './protocol/errors.js'
import type { WatchFeed } from './watch-feed.js'
import type { EtcdWatch } from './etcd-watch.js'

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
 * marker.
 */
export class FeedSync {
  readonly #client: EtcdClient
  readonly #feed: WatchFeed
  readonly #watch: EtcdWatch

  constructor(client: EtcdClient, feed: WatchFeed, watch: EtcdWatch) {
    this.#client = client
    this.#feed = feed
    this.#watch = watch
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
      || (await this.#isReceivedWithin(revision, expectedDelayMs + this.#watch.catchUpRemainingMs))
    )
      return
    const deadline = this.#client.clock.monotonic() + this.#client.holdTimeoutMs
    while (received.revision < revision) {
      const markerRevision = await this.#watch.writeMarker()
      if (await this.#isReceivedWithin(Math.min(markerRevision, revision), stuckAfterMs)) continue
      if (!this.#feed.isReloading) this.#watch.restart()
      if (this.#client.clock.monotonic() >= deadline) throw noLeader(new Error('lost the watch on the store'))
    }
  }

  /** Whether the feed reaches the revision within `delay` milliseconds. */
  async #isReceivedWithin(revision: number, delay: number): Promise<boolean> {
    const received = this.#feed.received.waitFor(revision).then(() => true)
    return (await waitAtMost(this.#client.clock, delay, received)) ?? false
  }
}
