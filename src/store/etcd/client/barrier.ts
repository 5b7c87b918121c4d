import { nextTurn } from '../../../lib/async/next-turn.js'
import type { Revision } from '../../store.js'
import type { EtcdClient } from './etcd-client.js'
import type { WatchFeed } from './watch-feed.js'
import type { Keyspace } from './keyspace.js'
import type { FeedSync } from './feed-sync.js'
import { currentRevision } from './etcd-watch.js'
import type { ReadLease } from './read-lease/read-lease.js'

/**
 * Maximum reads in flight, which bounds the backlog while etcd does not respond. At most one read starts per event loop
 * turn, so the limit delays no caller as long as etcd responds within this many turns.
 */
const maxInFlight = 16

/** `feed` is the watch on etcd, and `feedSync` waits for it. `readLease` is undefined if the store has no peers. */
interface BarrierDeps {
  readonly client: EtcdClient
  readonly feed: WatchFeed
  readonly feedSync: FeedSync
  readonly keys: Keyspace
  readonly readLease: ReadLease | undefined
}

/**
 * Linearizable read barriers: each finds the latest committed revision and waits until this server's watch on etcd has
 * delivered it. A barrier resolves locally while this server holds the read lease; otherwise it queries the holder, or
 * an etcd quorum if there is none.
 */
export class Barrier {
  readonly #feed: WatchFeed
  readonly #readLease: ReadLease | undefined
  readonly #quorumRead: CoalescedRead
  readonly #holderRead: CoalescedRead

  constructor({ client, feed, feedSync, keys, readLease }: BarrierDeps) {
    this.#feed = feed
    this.#readLease = readLease
    const waitForRevision = async (newest: number): Promise<Revision> => {
      await feedSync.waitFor(newest)
      return feed.hub.revision
    }
    const readFromQuorum = async (): Promise<Revision> => await waitForRevision(await currentRevision(client, keys))
    this.#quorumRead = new CoalescedRead(readFromQuorum)
    this.#holderRead = new CoalescedRead(async () => {
      const newest = await readLease?.fetchHolderRevision()
      return newest === undefined ? await readFromQuorum() : await waitForRevision(newest)
    })
  }

  /**
   * Waits until watchers have seen everything committed before this call, and returns their revision.
   * @param requireQuorum query an etcd quorum even if a server holds the read lease
   */
  wait(requireQuorum: boolean): Promise<Revision> {
    if (requireQuorum || this.#readLease === undefined) return this.#quorumRead.run()
    if (this.#readLease.readRevision() !== undefined) return Promise.resolve(this.#feed.hub.revision)
    return this.#readLease.isHeldRemotely ? this.#holderRead.run() : this.#quorumRead.run()
  }
}

/** Shares one read among all callers in an event loop turn. Several reads may be in flight. */
class CoalescedRead {
  readonly #read: () => Promise<Revision>
  #inFlight = 0
  #pending: Promise<Revision> | undefined
  #slotWaiters: (() => void)[] = []

  constructor(read: () => Promise<Revision>) {
    this.#read = read
  }

  run(): Promise<Revision> {
    return (this.#pending ??= this.#next())
  }

  async #next(): Promise<Revision> {
    await nextTurn()
    if (this.#inFlight >= maxInFlight)
      await new Promise<void>(resolve => {
        this.#slotWaiters.push(resolve)
      })
    // Later callers need a newer result.
    this.#pending = undefined
    this.#inFlight++
    try {
      return await this.#read()
    } finally {
      this.#inFlight--
      this.#slotWaiters.shift()?.()
    }
  }
}
