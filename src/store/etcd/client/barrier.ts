import { nextTurn } from '../../../lib/async/next-turn.js'
import type { Revision } from '../../store.js'
import type { Caller } from './caller.js'
import type { Feed } from './watch-feed.js'
import type { Keyspace } from './keyspace.js'
import type { FeedSync } from './feed-sync.js'
import { methods } from './protocol/methods.js'
import type { ReadLease } from './read-lease/read-lease.js'

/**
 * Maximum reads in flight. One starts per event loop turn, so no caller waits for an earlier read as long as etcd
 * responds within this many turns. If etcd does not respond, this bounds the backlog.
 */
const maxInFlight = 16

/** `lease` is undefined if there are no other servers. */
interface BarrierDeps {
  readonly caller: Caller
  readonly feed: Feed
  readonly settle: FeedSync
  readonly keys: Keyspace
  readonly lease: ReadLease | undefined
}

/**
 * Linearizable read barriers. A barrier resolves locally while this server holds the read lease; otherwise queries the
 * lease holder, or a quorum if there is none.
 */
export class Barrier {
  readonly #feed: Feed
  readonly #lease: ReadLease | undefined
  readonly #majority: CoalescedRead
  readonly #holder: CoalescedRead

  constructor({ caller, feed, settle, keys, lease }: BarrierDeps) {
    this.#feed = feed
    this.#lease = lease
    const key = keys.note('barrier')
    const passed = async (newest: number): Promise<Revision> => {
      await settle.until(newest)
      return feed.hub.revision
    }
    const askQuorum = async (): Promise<Revision> => {
      const { header } = await caller.ask(methods.range, { key, countOnly: true })
      caller.sawTerm(header.raftTerm)
      return await passed(header.revision)
    }
    this.#majority = new CoalescedRead(askQuorum)
    this.#holder = new CoalescedRead(async () => {
      const newest = await lease?.ask()
      return newest === undefined ? await askQuorum() : await passed(newest)
    })
  }

  /**
   * Waits until watchers have seen everything committed before this call, and returns their revision.
   * @param ofMajority query a quorum even if a server holds the lease
   */
  pass(ofMajority: boolean): Promise<Revision> {
    if (ofMajority || this.#lease === undefined) return this.#majority.ask()
    if (this.#lease.current() !== undefined) return Promise.resolve(this.#feed.hub.revision)
    return this.#lease.isElsewhere ? this.#holder.ask() : this.#majority.ask()
  }
}

/** Shares one read among all callers in an event loop turn. Several reads may be in flight. */
class CoalescedRead {
  readonly #read: () => Promise<Revision>
  #inFlight = 0
  #pending: Promise<Revision> | undefined
  #slots: (() => void)[] = []

  constructor(question: () => Promise<Revision>) {
    this.#read = question
  }

  ask(): Promise<Revision> {
    return (this.#pending ??= this.#next())
  }

  async #next(): Promise<Revision> {
    await nextTurn()
    if (this.#inFlight >= maxInFlight)
      await new Promise<void>(resolve => {
        this.#slots.push(resolve)
      })
    // Later callers need a newer result.
    this.#pending = undefined
    this.#inFlight++
    try {
      return await this.#read()
    } finally {
      this.#inFlight--
      this.#slots.shift()?.()
    }
  }
}
