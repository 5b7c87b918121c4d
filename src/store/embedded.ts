import { randomUUID } from 'node:crypto'
import { systemClock, type Clock } from '../lib/async/clock.js'
import { GroupCommit } from '../lib/async/group-commit.js'
import { runInSlices, visiting, type Work } from '../lib/async/in-slices.js'
import type { Duration } from '../lib/time/duration.js'
import type { MusterError } from '../lib/errors.js'
import { evaluateBatch, type BatchResult, type FinalState, type KeyState, type BatchRequest } from './evaluate-batch.js'
import { storeClosed } from './errors.js'
import { Leases } from './leases.js'
import { SortedKeys } from '../lib/data/sorted-keys.js'
import type {
  ChangeBatch,
  Committed,
  StoreEntry,
  Lease,
  LeaseId,
  Revision,
  Snapshot,
  Store,
  StoreStatus,
  Subscription,
  Transaction,
} from './store.js'
import { defaultHistory, WatchHub, type HistoryLimits } from './watch-hub.js'
import type { WriteQuota } from './write-quota.js'

/** The storage backend of an embedded store. Calls never overlap with a write in progress. */
export interface StorageEngine {
  readonly name: 'memory' | 'lmdb'
  /** Returns the entries modified after a revision (0 for all), in key order. Consume them before the next write. */
  entries(modifiedAfter: number): Iterable<StoreEntry>
  /**
   * Atomically persists a batch's revision and the final state of each key that it changed. `ttlOf` returns the TTL of
   * a lease with attached keys.
   */
  write(
    finalStates: ReadonlyMap<string, FinalState>,
    revision: Revision,
    ttlOf: (lease: LeaseId) => Duration | undefined,
  ): Promise<void>
  /** Returns the error that currently blocks all writes, or else that of the last write if it has failed. */
  writeError(): MusterError | undefined
  close(): Promise<void>
}

/** An engine and its contents when it was opened. */
export interface OpenedEngine {
  readonly engine: StorageEngine
  readonly revision: Revision
  /** The store takes ownership of this map and its values. */
  readonly keys: Map<string, KeyState>
  readonly leases: ReadonlyMap<LeaseId, Duration>
  readonly quota?: WriteQuota
}

export interface EmbeddedOptions {
  readonly clock?: Clock
  /** How much history to retain for watches that start at an older revision. */
  readonly history?: HistoryLimits
  readonly newId?: () => string
}

/**
 * A short history suffices: `load` runs between write batches, so a watch that starts from it is at most one batch
 * behind. Thousands of retained changes would reach V8's old generation and cause a full GC every second under load.
 */
const shortHistory: HistoryLimits = { ...defaultHistory, changes: 256 }

/** Reading an entry copies its value, which may have megabytes. */
const loadSliceSize = 16

/** A key's state in the index. Mutated in place so that frequently written keys create no old-generation garbage. */
type IndexedKeyState = { -readonly [Field in keyof KeyState]: KeyState[Field] }

/**
 * The store that runs inside the agent, on a memory or LMDB engine. Evaluates transactions in memory against an index
 * of key revisions; the engine only stores bytes. The index and watchers advance only after the engine persists a
 * batch, so visible data is always durable.
 */
export class EmbeddedStore implements Store {
  readonly quota: WriteQuota | undefined
  readonly #engine: StorageEngine
  readonly #index: Map<string, IndexedKeyState>
  /** Sorted index keys, built on the first range request. */
  #sorted: SortedKeys | undefined
  readonly #hub: WatchHub
  readonly #leases: Leases
  readonly #batches: GroupCommit<BatchRequest, Committed>
  #skippedTo = 0
  #closing: Promise<void> | undefined

  constructor({ engine, revision, keys, leases, quota }: OpenedEngine, options: EmbeddedOptions = {}) {
    this.quota = quota
    this.#engine = engine
    this.#index = keys
    this.#hub = new WatchHub(revision, after => [...engine.entries(after)], options.history ?? shortHistory)
    this.#batches = new GroupCommit<BatchRequest, Committed>(requests => this.#run(requests), storeClosed)
    this.#leases = new Leases({
      clock: options.clock ?? systemClock,
      newId: options.newId ?? randomUUID,
      deleteLease: lease => this.#batches.submit({ kind: 'delete-lease', lease }),
    })
    for (const [id, ttl] of leases) this.#leases.resume(id, ttl)
    for (const [key, { lease }] of keys) this.#leases.moveKey(key, undefined, lease)
  }

  /** Commits wait until the entries have been read, but the event loop does not. */
  load(): Promise<Snapshot> {
    return this.#batches.between(async () => {
      const entries: StoreEntry[] = []
      await runInSlices(visiting(this.#engine.entries(0), entry => entries.push(entry), loadSliceSize))
      return { revision: this.#hub.revision, entries }
    })
  }

  /** @throws MusterError STORE_CLOSED, or STORE_COMPACTED if deletions since `after` are not retained */
  watch(after: Revision, on: (batch: ChangeBatch) => void): Subscription {
    if (this.#closing !== undefined) throw storeClosed()
    const watcher = this.#hub.add(after, on)
    if (watcher.behind)
      void this.#batches.between(() => {
        watcher.catchUp()
      })
    return watcher
  }

  commit(transaction: Transaction): Promise<Committed> {
    return this.#batches.submit({ kind: 'transaction', transaction })
  }

  /** Linearizable read barrier. Returns the current revision immediately, since no other process writes here. */
  barrier(): Promise<Revision> {
    return this.#closing === undefined ? Promise.resolve(this.#hub.revision) : Promise.reject(storeClosed())
  }

  /** Runs a task of the engine while no write or load is in progress. Rejects with STORE_CLOSED after close. */
  betweenWrites(task: () => Promise<void>): Promise<void> {
    return this.#batches.between(task)
  }

  skipTo(revision: Revision): void {
    this.#skippedTo = revision
  }

  /** Grants a new lease. */
  async lease(ttl: Duration): Promise<Lease> {
    // Rejects if the store is closed.
    await this.barrier()
    return this.#leases.grant(ttl)
  }

  /** Returns a handle for an existing lease, without checking that it is still alive. */
  resumeLease(id: LeaseId, ttl: Duration): Lease {
    return this.#leases.handleFor(id, ttl)
  }

  async status(): Promise<StoreStatus> {
    const revision = await this.barrier()
    const writeError = this.#engine.writeError()
    return {
      engine: this.#engine.name,
      writable: writeError === undefined,
      ...(writeError !== undefined && { reason: writeError.message }),
      revision,
      term: 1,
      members: [],
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    this.#leases.close()
    await this.#batches.close()
    this.#hub.close()
    await this.#engine.close()
  }

  async #run(requests: readonly BatchRequest[]): Promise<BatchResult['outcomes']> {
    const evaluation = evaluateBatch(requests, {
      revision: this.#hub.revision,
      skippedTo: this.#skippedTo,
      key: key => this.#index.get(key),
      keysBetween: (from, to) => this.#keysBetween(from, to),
      isLeaseAlive: lease => this.#leases.isAlive(lease),
      keysOfLease: lease => this.#leases.keys(lease),
    })
    const result = await runInSlices(evaluation)
    if (result.changes.length > 0)
      await this.#engine.write(result.finalStates, result.revision, lease => this.#leases.ttl(lease))
    await runInSlices(this.#applyResult(result))
    return result.outcomes
  }

  *#keysBetween(from: string, to: string): Work<Iterable<string>> {
    if (this.#sorted === undefined) {
      const sorted = new SortedKeys()
      yield* visiting(this.#index.keys(), key => {
        sorted.add(key)
      })
      this.#sorted = sorted
    }
    return this.#sorted.between(from, to)
  }

  /** Only the next batch reads the index, so it may change in slices. Watchers get all changes at once. */
  *#applyResult({ finalStates, deletedLeases, changes, revision }: BatchResult): Work<void> {
    yield* visiting(finalStates, ([key, final]) => {
      this.#setState(key, final?.state)
    })
    for (const lease of deletedLeases) this.#leases.forget(lease)
    if (changes.length > 0) this.#hub.publish({ revision, changes })
  }

  /** @param state undefined deletes the key */
  #setState(key: string, state: KeyState | undefined): void {
    const indexed = this.#index.get(key)
    this.#leases.moveKey(key, indexed?.lease, state?.lease)
    if (state === undefined) {
      this.#index.delete(key)
      this.#sorted?.delete(key)
    } else if (indexed === undefined) {
      this.#index.set(key, { ...state })
      this.#sorted?.add(key)
    } else {
      indexed.created = state.created
      indexed.modified = state.modified
      indexed.lease = state.lease
    }
  }
}
