import { runInSlices, sliceSize, nextSlice } from '../lib/async/in-slices.js'
import type { Clock } from '../lib/async/clock.js'
import { milliseconds, type Duration } from '../lib/time/duration.js'
import { errorCode, MusterError } from '../lib/errors.js'
import type { CauseSource } from '../model/changes.js'
import { pause } from '../lib/async/pause.js'
import {
  revision as revisionOf,
  type Committed,
  type Lease,
  type LeaseId,
  type Revision,
  type Snapshot,
  type Store,
  type Subscription,
  type StoreWrite,
  type Transaction,
  type WriteQuota,
} from '../store/index.js'
import type { BarrierOptions, CatalogWrites, CatalogCommand, CommitObserver, Plan, PlannedWrite } from './api.js'
import { CommitOrder } from './commit-order.js'
import { overwritingUnreadable } from './overwrite-unreadable.js'
import type { RestoreOptions } from './restore/options.js'
import { restoreSnapshot } from './restore/restore.js'
import { savedPart, type SavedEntry } from './saved-state.js'
import { SharedLeases } from './shared-leases.js'
import { CatalogState } from './state.js'
import type { UnreadableHandler } from './table-set.js'
import type { Session, SessionListener } from './sessions/types.js'
import { writePriority } from './write-priority.js'

export interface CatalogDeps {
  readonly store: Store
  readonly quota?: WriteQuota | undefined
  readonly clock: Clock
  /** Called for unreadable values in the store, which the tables omit. */
  readonly onUnreadable?: UnreadableHandler
  /** Maximum tombstones (topics of deleted objects) tracked individually. Defaults to 10,000. */
  readonly tombstones?: number
}

/** Dependencies of a catalog whose store is not available yet. */
export interface DeferredCatalogDeps extends Omit<CatalogDeps, 'store'> {
  readonly store: Promise<Store>
  /** How long writes and barriers wait for the store to load. Defaults to 7 s. */
  readonly holdTimeout?: Duration
  /** Called each time loading the store fails. The load is retried. */
  readonly onLoadFailure?: (error: unknown) => void
}

/** Consul's `rpc_hold_timeout`. */
const defaultHold = milliseconds(7000)
/** Delay before retrying a failed load, in milliseconds. */
const loadDelay = 250

/** Maximum attempts for a command whose conditions keep failing. */
const maxAttempts = 10
/**
 * Milliseconds allowed for the state to reach a store revision: more than any network delay, less than client timeouts.
 */
const maxLag = 15_000

/**
 * An in-memory copy of a store, kept current by a watch, with commands to change it. The caller owns the store and must
 * close it.
 */
export class Catalog extends CatalogState implements CatalogWrites {
  /** Resolves once the state is loaded, and rejects if it never will be. */
  readonly whenLoaded: Promise<void>
  /** Whether this server is running a restore. */
  isRestoring = false
  readonly #clock: Clock
  readonly #holdTimeout: Duration
  readonly #quota: WriteQuota | undefined
  readonly #order = new CommitOrder()
  readonly #loadWaiters = new Set<() => void>()
  readonly #sharedLeases: SharedLeases
  #store: Store | undefined
  #subscription: Subscription | undefined
  readonly #nextBarrier: { lease?: Promise<void> | undefined; majority?: Promise<void> | undefined } = {}
  #forwardRenewal: ((id: string) => Promise<void>) | undefined
  #observer: CommitObserver | undefined
  #closed = false

  private constructor(
    {
      clock,
      quota,
      onUnreadable = () => undefined,
      tombstones,
      holdTimeout = defaultHold,
    }: Omit<DeferredCatalogDeps, 'store'>,
    start: (catalog: Catalog) => Promise<void>,
  ) {
    super(clock, onUnreadable, tombstones)
    this.#clock = clock
    this.#quota = quota
    this.#sharedLeases = new SharedLeases(clock)
    this.#holdTimeout = holdTimeout
    this.whenLoaded = start(this)
    // Avoid an unhandled rejection when no caller awaits this promise.
    this.whenLoaded.catch(() => undefined)
  }

  /** Loads the store and starts watching it. Rejects if the store's `load` does. */
  static async open({ store, ...deps }: CatalogDeps): Promise<Catalog> {
    const catalog = new Catalog(deps, self => self.#loadAndWatch(store))
    await catalog.whenLoaded
    return catalog
  }

  /**
   * Returns a catalog immediately for a store that is not ready yet, as on a server waiting for its peers. Until it is
   * loaded, reads see an empty state, and writes and barriers wait up to `holdTimeout`, then reject with
   * STORE_NO_LEADER.
   */
  static openDeferred({ store, onLoadFailure, ...deps }: DeferredCatalogDeps): Catalog {
    return new Catalog(deps, async self => {
      const opened = await store
      for (;;) {
        try {
          await self.#loadAndWatch(opened)
          return
        } catch (error) {
          if (self.#closed || (error instanceof MusterError && error.code === 'STORE_CLOSED')) throw error
          onLoadFailure?.(error)
        }
        await pause(self.#clock, loadDelay)
      }
    })
  }

  async #loadAndWatch(store: Store): Promise<void> {
    const snapshot = await store.load()
    this.#assertOpen()
    // Watch first, since the store retains only a short history. It delivers no batch before `load` has started.
    this.#subscription = store.watch(snapshot.revision, batch => {
      const { revision, entries } = batch
      if (entries === undefined || this.isLoading) this.apply(batch)
      else void this.load({ revision, entries })
    })
    await this.load(snapshot)
    this.#assertOpen()
    this.#store = store
    for (const wake of [...this.#loadWaiters]) wake()
  }

  /**
   * See {@link CatalogWrites.execute}. A rejection or no-op result always comes from a state that includes all writes
   * acknowledged before the call.
   * @throws MusterError from the command or the store, CATALOG_CONFLICT, CATALOG_BEHIND or CATALOG_CLOSED
   */
  async execute<Result>(
    command: CatalogCommand<Result>,
    cause: CauseSource = {},
  ): Promise<{ readonly result: Result; readonly revision: Revision }> {
    const store = this.#store ?? (await this.#opened())
    let isCurrent = false
    for (let attempt = 0; attempt < maxAttempts;) {
      const planned = this.#plan(command)
      if (!isWrite(planned)) {
        const at = this.revision
        if (!isCurrent) await this.barrier()
        if (isCurrent || this.revision === at) return resultOrThrow(planned, this.revision)
        isCurrent = true
        continue
      }
      attempt++
      const position = this.#order.enter(planned)
      let onCommitted: ReturnType<CommitObserver>
      let bytes = 0
      try {
        if (position.ready !== undefined) await position.ready
        const plan = position.ready === undefined ? planned : this.#plan(command)
        if (!isWrite(plan)) continue
        bytes = this.#quota?.admit(plan.then, () => writePriority(plan.then, this)) ?? 0
        // Describing a large write takes about as long as planning it.
        if (plan.then.length > sliceSize) await nextSlice()
        onCommitted = this.#observer?.(plan.then, cause)
        const { ok, revision } = await this.#commit(store, plan)
        if (ok) onCommitted?.(revision)
        if (this.revision < revision) await this.#waitForRevision(revision)
        if (ok) return { result: plan.result, revision }
      } catch (error) {
        if (errorCode(error) === 'STORE_UNCERTAIN') onCommitted?.(undefined)
        throw error
      } finally {
        this.#quota?.settle(bytes)
        position.leave()
      }
    }
    throw new MusterError('CATALOG_CONFLICT', `the write conflicted with other writes ${maxAttempts} times`, {
      hint: 'try again; if it keeps failing, look for clients that compete for the same entry',
    })
  }

  /** Sets the observer of the commands that this server executes. */
  observeCommits(observer: CommitObserver): void {
    this.#observer = observer
  }

  /** Calls with the same options in one tick share a barrier. */
  barrier({ requireQuorum = false }: BarrierOptions = {}): Promise<void> {
    const kind = requireQuorum ? 'majority' : 'lease'
    return (this.#nextBarrier[kind] ??= Promise.resolve().then(async () => {
      this.#nextBarrier[kind] = undefined
      this.#assertOpen()
      await this.#waitForRevision(await (this.#store ?? (await this.#opened())).barrier({ requireQuorum }))
    }))
  }

  async save({ stale = false, isBackup = false } = {}): Promise<Snapshot> {
    if (!stale) await this.barrier()
    const stored = await (await this.#opened()).load({ local: stale })
    return runInSlices(savedPart(stored, isBackup))
  }

  async restore(entries: readonly SavedEntry[], options: RestoreOptions = {}): Promise<readonly string[]> {
    const store = await this.#opened()
    const commit = async (step: Transaction): Promise<boolean> => {
      this.#assertOpen()
      const bytes = this.#quota?.admit(step.then, () => 'operation') ?? 0
      const { ok, revision } = await store.commit(step).finally(() => this.#quota?.settle(bytes))
      await this.#waitForRevision(revision)
      return ok
    }
    this.isRestoring = true
    const deps = { catalog: this, store, quota: this.#quota, clock: this.#clock, commit }
    return restoreSnapshot(deps, entries, options).finally(() => (this.isRestoring = false))
  }

  async renewSession(id: string): Promise<Session | undefined> {
    await this.barrier()
    const session = this.sessions.get(id)
    if (session !== undefined) await (this.#forwardRenewal?.(session.id) ?? this.sessionRenewed(session.id))
    return session
  }

  /** Sets how renewals are forwarded to the server that expires sessions. Pass undefined if this is that server. */
  forwardRenewals(forward: ((id: string) => Promise<void>) | undefined): void {
    this.#forwardRenewal = forward
  }

  /** Notifies session listeners of a renewal, whether local or forwarded. */
  sessionRenewed(id: string): void {
    for (const listener of this.sessionListeners) listener.onRenewed(id)
  }

  /** Grants a lease for the keys of commands. The caller, or any server that knows its ID, must keep it alive. */
  async lease(ttl: Duration): Promise<LeaseId> {
    return (await (await this.#opened()).lease(ttl)).id
  }

  /** Restarts a lease's TTL. Returns false if it has expired. */
  async keepAlive(lease: LeaseId, ttl: Duration): Promise<boolean> {
    try {
      await (await this.#opened()).resumeLease(lease, ttl).keepAlive()
      return true
    } catch (error) {
      if (error instanceof MusterError && error.code === 'STORE_LEASE_LOST') return false
      throw error
    }
  }

  /** Revokes a lease and deletes its keys. Does nothing if it has already expired. */
  async revoke(lease: LeaseId, ttl: Duration): Promise<void> {
    await (await this.#opened()).resumeLease(lease, ttl).revoke()
  }

  /** Reports all existing sessions, then every creation, invalidation and renewal until closed. */
  watchSessions(listener: SessionListener): Subscription {
    this.sessionListeners.add(listener)
    for (const session of this.sessions.all()) listener.onCreated(session)
    return {
      close: () => {
        this.sessionListeners.delete(listener)
      },
    }
  }

  /**
   * Stops watching the store and resolves all waits. Reads continue with the last state; writes reject with
   * CATALOG_CLOSED.
   */
  close(): void {
    this.#closed = true
    this.#subscription?.close()
    this.release()
    for (const wake of [...this.#loadWaiters]) wake()
  }

  /** Returns the store once it is loaded. */
  async #opened(): Promise<Store> {
    if (this.#store === undefined) await this.#waitForLoad()
    this.#assertOpen()
    if (this.#store === undefined) throw noLeader()
    return this.#store
  }

  /**
   * Waits until the state is loaded.
   * @throws MusterError STORE_NO_LEADER on timeout
   */
  async #waitForLoad(): Promise<void> {
    this.#assertOpen()
    await new Promise<void>((resolve, reject) => {
      const wake = (): void => {
        timer.cancel()
        this.#loadWaiters.delete(wake)
        resolve()
      }
      const timer = this.#clock.after(this.#holdTimeout, () => {
        this.#loadWaiters.delete(wake)
        reject(noLeader())
      })
      this.#loadWaiters.add(wake)
    })
  }

  #plan<Result>(command: CatalogCommand<Result>): Plan<Result> {
    this.#assertOpen()
    return command(this)
  }

  #commit(store: Store, plan: WritePlan<unknown>): Promise<Committed> {
    const when = overwritingUnreadable(plan.when, this.unreadableKeys)
    return plan.then.some(isExpiring)
      ? this.#commitExpiring(store, { ...plan, when })
      : store.commit({ when, then: plan.then.map(toStoreWrite) })
  }

  /** Commits with leases for expiring keys. If the transaction fails, revokes the leases that are not shared. */
  async #commitExpiring(store: Store, { when, then }: WritePlan<unknown>): Promise<Committed> {
    const leases = new Map<Duration, Lease>()
    const revokeUnshared = async (): Promise<void> => {
      await Promise.allSettled(
        [...leases].filter(([ttl]) => !this.#sharedLeases.shares(ttl)).map(([, lease]) => lease.revoke()),
      )
    }
    try {
      for (const { ttl } of then.filter(isExpiring))
        if (!leases.has(ttl)) leases.set(ttl, await this.#sharedLeases.get(store, ttl))
      const committed = await store.commit({
        when,
        then: then.map(write => (isExpiring(write) ? leased(write, leases) : toStoreWrite(write))),
      })
      if (!committed.ok) await revokeUnshared()
      return committed
    } catch (error) {
      for (const ttl of leases.keys()) this.#sharedLeases.forget(ttl)
      await revokeUnshared()
      throw error
    }
  }

  async #waitForRevision(revision: Revision): Promise<void> {
    if (this.revision >= revision || (await this.wait(this.topics.all(), revisionOf(revision - 1), maxLag))) return
    this.#assertOpen()
    throw new MusterError(
      'CATALOG_BEHIND',
      `the catalog is at revision ${this.revision} and did not reach ${revision} within ${maxLag / 1000} s`,
      {
        hint: 'the store may be cut off from its leader; the write itself may have happened',
      },
    )
  }

  #assertOpen(): void {
    if (this.#closed)
      throw new MusterError('CATALOG_CLOSED', 'the catalog is closed: the agent is stopping', { status: 503 })
  }
}

type WritePlan<Result> = Extract<Plan<Result>, { readonly result: Result }>

type ExpiringPut = Extract<PlannedWrite, { kind: 'put' }> & { readonly ttl: Duration }

const isExpiring = (write: PlannedWrite): write is ExpiringPut => write.kind === 'put' && write.ttl !== undefined

function leased({ key, value, ttl }: ExpiringPut, leases: ReadonlyMap<Duration, Lease>): StoreWrite {
  const lease = leases.get(ttl)
  return { kind: 'put', key, value, ...(lease !== undefined && { lease: lease.id }) }
}

const toStoreWrite = (write: PlannedWrite): StoreWrite =>
  write.kind === 'delete-range' ? { kind: write.kind, from: write.from, to: write.to } : write

const noLeader = (): MusterError =>
  new MusterError('STORE_NO_LEADER', 'No cluster leader', {
    hint: 'the servers have not formed a cluster yet, or too few of them can reach each other',
  })

const isWrite = <Result>(plan: Plan<Result>): plan is WritePlan<Result> =>
  !('rejection' in plan) && plan.then.length > 0

function resultOrThrow<Result>(plan: Plan<Result>, revision: Revision): { result: Result; revision: Revision } {
  if ('rejection' in plan) throw plan.rejection
  return { result: plan.result, revision }
}
