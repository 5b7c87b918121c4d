import { randomUUID } from 'node:crypto'
import { systemClock, type Clock } from '../../../lib/async/clock.js'
import { filtering, runInSlices } from '../../../lib/async/in-slices.js'
import { milliseconds, type Duration } from '../../../lib/time/duration.js'
import type { MusterError } from '../../../lib/errors.js'
import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import { compacted, storeClosed } from '../../errors.js'
import {
  revision,
  type ChangeBatch,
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
import { openEtcdAdmin, type EtcdAdmin } from './admin.js'
import { Barrier } from './barrier.js'
import { EtcdClient, type EtcdStoreEvent } from './etcd-client.js'
import { EtcdChannel } from './channel.js'
import { noLeader } from './protocol/errors.js'
import { modifiedRevisions, WatchFeed } from './watch-feed.js'
import { Fence } from './commit/fence.js'
import { FormatGuard } from './format.js'
import { CommitBatcher } from './commit/commit-batcher.js'
import { Keyspace } from './keyspace.js'
import { EtcdLeases } from './leases.js'
import { load, loadWithBacklog, type LoadDeps } from './load/load.js'
import { currentRevision, EtcdWatch, type WatchBatch } from './etcd-watch.js'
import { ReadLease } from './read-lease/read-lease.js'
import type { ReadPeers } from './read-lease/types.js'
import { FeedSync } from './feed-sync.js'
import type { EtcdConnection } from './types.js'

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
  readonly silenceTimeout?: Duration
  /** Receives events to log, such as a lost or resumed watch or an exhausted quota. */
  readonly report?: (event: EtcdStoreEvent) => void
  /**
   * Called with DATA_FORMAT if the data is too new for this version, during a load or later. The caller must stop using
   * the store.
   */
  readonly onIncompatible?: (error: MusterError) => void
  readonly history?: HistoryLimits
  /**
   * The store's other servers. Enables the read lease, which lets one server serve linearizable reads from memory;
   * without it, they query a quorum.
   */
  readonly peers?: ReadPeers
}

/**
 * Opens a store backed by etcd. It connects on the first call, which should be `load`; a watch before that fails with
 * STORE_COMPACTED. Without a quorum, `load` waits and all other calls reject with STORE_NO_LEADER after `holdTimeout`.
 */
export const openEtcdStore = (options: EtcdStoreOptions): Store => new EtcdStore(options)

/** The components created after the first load. */
interface Components {
  /** Publishes the changes that the watch on etcd delivers. */
  readonly feed: WatchFeed
  /** Combines concurrent commits into one etcd transaction. */
  readonly batcher: CommitBatcher
  /** etcd's leases, which expire keys. Unrelated to the read lease. */
  readonly leases: EtcdLeases
  /** Finds the latest committed revision and waits until watchers have seen it, for linearizable reads. */
  readonly barrier: Barrier
  readonly readLease: ReadLease | undefined
}

class EtcdStore implements Store {
  readonly #client: EtcdClient
  readonly #keys: Keyspace
  readonly #options: EtcdStoreOptions
  readonly #admin: EtcdAdmin
  readonly #format: FormatGuard
  #components: Components | undefined
  #watch: EtcdWatch | undefined
  #starting: Promise<Snapshot> | undefined
  #closing: Promise<void> | undefined
  readonly #waitingForStart = new Set<Promise<Components>>()

  constructor(options: EtcdStoreOptions) {
    this.#options = options
    this.#keys = new Keyspace(options.prefix)
    this.#admin = openEtcdAdmin(options.connection, { timeout: milliseconds(2000) })
    this.#client = new EtcdClient({
      channel: new EtcdChannel(options.connection),
      clock: options.clock ?? systemClock,
      holdTimeoutMs: options.holdTimeout ?? 7000,
      report: options.report ?? (() => undefined),
    })
    this.#format = new FormatGuard(this.#client, this.#keys, options.onIncompatible ?? (() => undefined))
    options.connection.setWritePauser?.(
      () => this.#components?.batcher.pauseWrites() ?? Promise.resolve(() => undefined),
    )
  }

  async load({ local = false }: { readonly local?: boolean } = {}): Promise<Snapshot> {
    if (this.#closing !== undefined) throw storeClosed()
    if (this.#starting === undefined) return await this.#start()
    await this.#starting
    const snapshot = await load(await this.#loadDeps(), { local })
    if (!local) await this.#components?.readLease?.waitUntilVisible(snapshot.revision)
    return snapshot
  }

  /** @throws MusterError STORE_CLOSED, or STORE_COMPACTED for a revision before the first load */
  watch(after: Revision, on: (batch: ChangeBatch) => void): Subscription {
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
    return await (this.#components ?? (await this.#ready())).batcher.submit(transaction)
  }

  async barrier({ requireQuorum = false }: { readonly requireQuorum?: boolean } = {}): Promise<Revision> {
    if (this.#closing !== undefined) throw storeClosed()
    return await (this.#components ?? (await this.#ready())).barrier.wait(requireQuorum)
  }

  async lease(ttl: Duration): Promise<Lease> {
    if (this.#closing !== undefined) throw storeClosed()
    return await (this.#components ?? (await this.#ready())).leases.grant(ttl)
  }

  resumeLease(id: LeaseId, ttl: Duration): Lease {
    const handle = async (): Promise<Lease> => (this.#components ?? (await this.#ready())).leases.handleFor(id, ttl)
    return {
      id,
      ttl,
      keepAlive: async () => (await handle()).keepAlive(),
      revoke: async () => (await handle()).revoke(),
    }
  }

  /** Served by the connected etcd member, without a quorum. */
  async status(): Promise<StoreStatus> {
    if (this.#closing !== undefined) throw storeClosed()
    const [status, members] = await Promise.all([this.#admin.status(), this.#admin.members(false)])
    return {
      engine: 'etcd',
      writable:
        status.leader !== '' && !status.alarms.includes('NOSPACE') && this.#components?.batcher.isOverQuota !== true,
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
    await this.#components?.batcher.close()
    await this.#components?.readLease?.close()
    this.#client.closed = true
    this.#watch?.close()
    this.#components?.feed.close()
    this.#components?.leases.close()
    this.#client.channel.close()
    this.#admin.close()
  }

  #start(): Promise<Snapshot> {
    return (this.#starting ??= this.#firstLoad().catch((error: unknown) => {
      this.#starting = undefined
      throw error
    }))
  }

  /** Starts the watch if necessary. It runs during every load, so that compactions cannot interrupt them. */
  async #loadDeps(): Promise<LoadDeps> {
    const client = this.#client
    const keys = this.#keys
    if (this.#watch === undefined) {
      const after = await currentRevision(client, keys, { holdTimeoutMs: Infinity })
      this.#watch = new EtcdWatch(client, keys, after, this.#options.silenceTimeout ?? 5000)
    }
    return { client, keys, watch: this.#watch }
  }

  async #firstLoad(): Promise<Snapshot> {
    await this.#format.ensure()
    const deps = await this.#loadDeps()
    const backlog: WatchBatch[] = []
    let onBatch = (batch: WatchBatch): void => void backlog.push(batch)
    const unsubscribe = deps.watch.subscribe(batch => {
      onBatch(batch)
    })
    try {
      const snapshot = await loadWithBacklog(deps, backlog)
      const byKey = await modifiedRevisions(snapshot)
      // The feed does not report a format upgrade that happened during the load.
      await this.#format.ensure()
      const components = this.#createComponents(deps, { revision: snapshot.revision, byKey })
      onBatch = components.feed.onBatch.bind(components.feed)
      for (const batch of backlog.splice(0)) onBatch(batch)
      await components.readLease?.loadRecord()
      await components.readLease?.waitUntilVisible(snapshot.revision)
      this.#components = components
      // Keep no reference to the snapshot, so that its memory is freed after use.
      this.#starting = Promise.resolve({ revision: snapshot.revision, entries: [] })
      return snapshot
    } catch (error) {
      unsubscribe()
      throw error
    }
  }

  #createComponents(deps: LoadDeps, loaded: ConstructorParameters<typeof WatchFeed>[1]): Components {
    const { client, keys, watch } = deps
    const { peers, instance = randomUUID() } = this.#options
    const readLease = peers && new ReadLease({ client, keys, peers, self: { instance, runId: randomUUID() } })
    const feed = new WatchFeed(deps, loaded, {
      history: this.#options.history,
      entriesAfter: async (after, at) => {
        const { revision: loadedAt, entries } = await load(deps)
        await feedSync.waitFor(loadedAt)
        return await runInSlices(filtering(entries, ({ modified }) => modified > after && modified <= at))
      },
      format: this.#format,
      readLease,
    })
    const feedSync: FeedSync = new FeedSync(client, feed, watch)
    const fence = new Fence(client, keys, instance)
    readLease?.attach({
      published: feed.published,
      waitFor: at => feedSync.waitFor(at),
      publishWithheld: () => {
        feed.publishWithheld()
      },
    })
    return {
      feed,
      readLease,
      batcher: new CommitBatcher({ client, keys, feed, feedSync, fence }),
      leases: new EtcdLeases(client, feedSync),
      barrier: new Barrier({ client, feed, feedSync, keys, readLease }),
    }
  }

  /** Starts the first load if needed and waits for it. Registers the wait, so that `close` lets it finish. */
  #ready(): Promise<Components> {
    const waiting = this.#waitForStart().finally(() => {
      this.#waitingForStart.delete(waiting)
    })
    this.#waitingForStart.add(waiting)
    return waiting
  }

  /**
   * Waits up to `holdTimeout` for the first load.
   * @throws MusterError STORE_NO_LEADER
   */
  async #waitForStart(): Promise<Components> {
    const started = this.#start().then(() => true)
    if (!(await waitAtMost(this.#client.clock, this.#client.holdTimeoutMs, started)))
      throw noLeader(new Error('the first load got no response'))
    if (this.#components === undefined) throw storeClosed()
    return this.#components
  }
}
