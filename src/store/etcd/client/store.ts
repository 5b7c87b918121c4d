import { randomUUID } from 'node:crypto'
import { systemClock, type Clock } from '../../../lib/async/clock.js'
import { milliseconds, type Duration } from '../../../lib/time/duration.js'
import type { MusterError } from '../../../lib/errors.js'
import { compacted, storeClosed } from '../../errors.js'
import {
  revision,
  type Batch,
  type Committed,
  type Lease,
  type LeaseId,
  type Revision,
  type Snapshot,
  type Store,
  type StoreStatus,
  type Subscription,
  type Transaction,
} from '../../store.js'
import type { HistoryLimits } from '../../watch-hub.js'
import { openEtcdAdmin } from './admin.js'
import { Barrier } from './barrier.js'
import { Caller, type EtcdStoreEvent } from './caller.js'
import { EtcdChannel } from './channel.js'
import { noLeader } from './protocol/failures.js'
import { Feed } from './watch-feed.js'
import { Fence } from './commit/fence.js'
import { FormatGuard } from './format.js'
import { CommitBatcher } from './commit/commit-batcher.js'
import { Keyspace } from './keyspace.js'
import { EtcdLeases } from './leases.js'
import { load } from './load.js'
import { ReadLease } from './read-lease/read-lease.js'
import type { ReadPeers } from './read-lease/types.js'
import { FeedSync } from './feed-sync.js'
import type { EtcdAdmin, EtcdConnection } from './types.js'

export interface EtcdStoreOptions {
  readonly connection: EtcdConnection
  /**
   * Prefix of all keys, so that several clusters can share an etcd. By convention it ends with `/`. Other keys are
   * ignored.
   */
  readonly prefix: string
  /** Identifies this writer within the prefix, such as by node ID. Must be unique among running writers. */
  readonly instance?: string
  readonly clock?: Clock
  /** How long a call waits for a Raft leader; defaults to 7 seconds. `load` waits indefinitely. */
  readonly holdTimeout?: Duration
  /** How long the watch may be silent before a progress request; defaults to 5 seconds. */
  readonly silence?: Duration
  /** Receives events to log, such as a lost or resumed watch or an exhausted quota. */
  readonly report?: (event: EtcdStoreEvent) => void
  /**
   * Called with DATA_FORMAT if the data is too new for this version, during a load or later. The caller must stop using
   * the store.
   */
  readonly onIncompatible?: (error: MusterError) => void
  readonly history?: HistoryLimits
  /** The store's other servers. Enables the read lease; without it, linearizable reads query a quorum. */
  readonly peers?: ReadPeers
}

/**
 * Opens a store backed by etcd. It connects on the first call, which should be `load`; a watch before that fails with
 * STORE_COMPACTED. Without a quorum, `load` waits and all other calls reject with STORE_NO_LEADER after the hold
 * timeout.
 */
export const openEtcdStore = (options: EtcdStoreOptions): Store => new EtcdStore(options)

/** The components created after the first load. */
interface Components {
  readonly feed: Feed
  readonly groups: CommitBatcher
  readonly leases: EtcdLeases
  readonly barrier: Barrier
  readonly lease: ReadLease | undefined
}

class EtcdStore implements Store {
  readonly #caller: Caller
  readonly #keys: Keyspace
  readonly #options: EtcdStoreOptions
  readonly #admin: EtcdAdmin
  readonly #format: FormatGuard
  #components: Components | undefined
  #starting: Promise<Snapshot> | undefined
  #closing: Promise<void> | undefined
  readonly #waitingForStart = new Set<Promise<Components>>()

  constructor(options: EtcdStoreOptions) {
    this.#options = options
    this.#keys = new Keyspace(options.prefix)
    this.#admin = openEtcdAdmin(options.connection, { timeout: milliseconds(2000) })
    this.#caller = new Caller({
      channel: new EtcdChannel(options.connection),
      clock: options.clock ?? systemClock,
      hold: options.holdTimeout ?? 7000,
      report: options.report ?? (() => undefined),
    })
    this.#format = new FormatGuard(this.#caller, this.#keys, options.onIncompatible ?? (() => undefined))
    options.connection.setWritePauser?.(() => this.#components?.groups.holdBack() ?? Promise.resolve(() => undefined))
  }

  async load({ local = false }: { readonly local?: boolean } = {}): Promise<Snapshot> {
    if (this.#closing !== undefined) throw storeClosed()
    if (this.#starting === undefined) return await this.#start()
    await this.#starting
    if (local) return await load(this.#caller, this.#keys, { local })
    const snapshot = await load(this.#caller, this.#keys, { hold: Infinity })
    await this.#components?.lease?.admit(snapshot.revision)
    return snapshot
  }

  /** @throws MusterError STORE_CLOSED, or STORE_COMPACTED for a revision before the first load */
  watch(after: Revision, on: (batch: Batch) => void): Subscription {
    if (this.#closing !== undefined) throw storeClosed()
    if (this.#components === undefined) throw compacted(after, after)
    const watcher = this.#components.feed.hub.add(after, on)
    // Catch up asynchronously: callers do not expect a callback before `watch` has returned.
    if (watcher.behind)
      setImmediate(() => {
        watcher.catchUp()
      })
    return watcher
  }

  async commit(transaction: Transaction): Promise<Committed> {
    if (this.#closing !== undefined) throw storeClosed()
    return await (this.#components ?? (await this.#ready())).groups.submit(transaction)
  }

  async barrier({ ofMajority = false }: { readonly ofMajority?: boolean } = {}): Promise<Revision> {
    if (this.#closing !== undefined) throw storeClosed()
    return await (this.#components ?? (await this.#ready())).barrier.pass(ofMajority)
  }

  async lease(ttl: Duration): Promise<Lease> {
    if (this.#closing !== undefined) throw storeClosed()
    return await (this.#components ?? (await this.#ready())).leases.grant(ttl)
  }

  resumeLease(id: LeaseId, ttl: Duration): Lease {
    const handle = async (): Promise<Lease> => (this.#components ?? (await this.#ready())).leases.handle(id, ttl)
    return {
      id,
      ttl,
      keepAlive: async () => {
        await (await handle()).keepAlive()
      },
      revoke: async () => {
        await (await handle()).revoke()
      },
    }
  }

  /** Served by the connected etcd member, without a quorum. */
  async status(): Promise<StoreStatus> {
    if (this.#closing !== undefined) throw storeClosed()
    const [status, members] = await Promise.all([this.#admin.status(), this.#admin.members(false)])
    return {
      engine: 'etcd',
      writable: status.leader !== '' && !status.alarms.includes('NOSPACE') && this.#components?.groups.full !== true,
      revision: this.#components?.feed.hub.revision ?? revision(1),
      term: status.term,
      members: members.map(({ id, name, peerUrls }) => ({
        id: name === '' ? id : name,
        address: peerUrls[0]?.replace(/^https?:\/\//, '') ?? '',
        leader: id === status.leader,
      })),
    }
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }

  async #close(): Promise<void> {
    await Promise.allSettled(this.#waitingForStart)
    await this.#components?.groups.close()
    await this.#components?.lease?.close()
    this.#caller.closed = true
    this.#components?.feed.close()
    this.#components?.leases.close()
    this.#caller.channel.close()
    this.#admin.close()
  }

  /** Runs the first load and starts the watch. */
  #start(): Promise<Snapshot> {
    return (this.#starting ??= this.#format
      .ensure()
      .then(() => load(this.#caller, this.#keys, { hold: Infinity }))
      .then(async snapshot => {
        // The watch does not report a format upgrade that happened during the load.
        await this.#format.ensure()
        const parts = this.#build(snapshot)
        await parts.lease?.learn()
        await parts.lease?.admit(snapshot.revision)
        this.#components = parts
        // Keep no reference to the snapshot, so that its memory is freed after use.
        this.#starting = Promise.resolve({ revision: snapshot.revision, entries: [] })
        return snapshot
      })
      .catch((fault: unknown) => {
        this.#starting = undefined
        throw fault
      }))
  }

  #build(snapshot: Snapshot): Components {
    const [caller, keys] = [this.#caller, this.#keys]
    const { peers, instance = randomUUID() } = this.#options
    const lease = peers && new ReadLease({ caller, keys, peers, self: { instance, life: randomUUID() } })
    const feed = new Feed(caller, keys, snapshot, {
      history: this.#options.history,
      silence: this.#options.silence ?? 5000,
      format: this.#format,
      lease,
    })
    const settle = new FeedSync(caller, feed, keys)
    const fence = new Fence(caller, keys, instance)
    lease?.begin({
      reached: feed.reached,
      until: at => settle.until(at),
      release: () => {
        feed.release()
      },
    })
    return {
      feed,
      lease,
      groups: new CommitBatcher({ caller, keys, feed, settle, fence }),
      leases: new EtcdLeases(caller, settle),
      barrier: new Barrier({ caller, feed, settle, keys, lease }),
    }
  }

  #ready(): Promise<Components> {
    const entering = this.#waitForStart().finally(() => {
      this.#waitingForStart.delete(entering)
    })
    this.#waitingForStart.add(entering)
    return entering
  }

  /**
   * Waits up to the hold timeout for the first load.
   * @throws MusterError STORE_NO_LEADER
   */
  async #waitForStart(): Promise<Components> {
    const begun = this.#start()
    const late = this.#caller.pause(this.#caller.hold).then(() => {
      throw noLeader(new Error('the first load got no response'))
    })
    late.catch(() => undefined)
    await Promise.race([begun, late])
    if (this.#components === undefined) throw storeClosed()
    return this.#components
  }
}
