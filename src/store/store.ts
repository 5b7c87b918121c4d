import type { Duration } from '../lib/time/duration.js'
import type { WriteQuota } from './write-quota.js'

/**
 * The position of a write in the store: a store-wide number that is never 0 and never decreases. The memory and LMDB
 * stores increment it by one per commit; in etcd, batched transactions on different keys may share one.
 * `X-Consul-Index`, CreateIndex and ModifyIndex are revisions.
 */
export type Revision = number & { readonly __unit: 'revision' }

export const revision = (count: number): Revision => count as Revision

/** A key, its value and the revisions that created and last modified it. */
export interface StoreEntry {
  readonly key: string
  readonly value: Uint8Array
  readonly created: Revision
  readonly modified: Revision
}

/** What a commit did to one key. */
export type StoreChange =
  | { readonly kind: 'put'; readonly entry: StoreEntry }
  | { readonly kind: 'delete'; readonly key: string; readonly revision: Revision }

/** All changes of one or more consecutive revisions, in order. `revision` is the newest. */
export interface ChangeBatch {
  readonly revision: Revision
  readonly changes: readonly StoreChange[]
  /** The whole store at `revision`. Set if the store has lost its history and `changes` is the difference to this. */
  readonly entries?: readonly StoreEntry[]
}

/** The whole store at one revision, in key order (UTF-8 byte order). */
export interface Snapshot {
  readonly revision: Revision
  readonly entries: readonly StoreEntry[]
}

/** A transaction precondition, evaluated against the state before the transaction. */
export type Condition =
  | { readonly test: 'absent'; readonly key: string }
  | { readonly test: 'present'; readonly key: string }
  | { readonly test: 'unmodified'; readonly key: string; readonly modified: Revision }
  /** No key in [from, to) was put after `since`. Deletions are ignored. An empty `to` is unbounded. */
  | { readonly test: 'range-unmodified'; readonly from: string; readonly to: string; readonly since: Revision }

/** One write of a transaction. `lease` attaches the key to a lease. A transaction may write each key at most once. */
export type StoreWrite =
  | { readonly kind: 'put'; readonly key: string; readonly value: Uint8Array; readonly lease?: LeaseId }
  | { readonly kind: 'delete'; readonly key: string }
  /**
   * Deletes every key in [from, to), emitting one change per key. No other write of the transaction may touch the
   * range.
   */
  | { readonly kind: 'delete-range'; readonly from: string; readonly to: string }

/** A conditional write. If every `when` holds, `then` is applied atomically at one revision; otherwise nothing is. */
export interface Transaction {
  readonly when: readonly Condition[]
  readonly then: readonly StoreWrite[]
}

/**
 * The outcome of {@link Store.commit}. If `ok`, `revision` is that of the writes, or the current one if `then` is
 * empty. Otherwise it is a revision at which a condition failed; a caller with older state should wait for it and
 * retry.
 */
export interface Committed {
  readonly ok: boolean
  readonly revision: Revision
}

export type LeaseId = string & { readonly __unit: 'lease' }

/** Keys attached to a lease are deleted when it is revoked or not renewed within its TTL. */
export interface Lease {
  readonly id: LeaseId
  readonly ttl: Duration
  /** Resets the TTL. Rejects with STORE_LEASE_LOST if the lease has expired or was revoked. */
  keepAlive(): Promise<void>
  revoke(): Promise<void>
}

export interface Subscription {
  close(): void
}

export interface StoreStatus {
  readonly engine: 'memory' | 'lmdb' | 'etcd'
  /** Whether writes can be committed now. */
  readonly writable: boolean
  /** Why writes are failing, if known. */
  readonly reason?: string
  readonly revision: Revision
  /** Raft term; 1 for the memory and LMDB stores, which have no elections. */
  readonly term: number
  readonly members: readonly { readonly id: string; readonly address: string; readonly leader: boolean }[]
}

/**
 * The interface between muster and its storage. All implementations (memory, LMDB, etcd) pass one shared test suite.
 * Keys are non-empty UTF-8 strings and values are bytes. Errors are MusterErrors whose codes start with STORE_.
 */
export interface Store {
  /** Set by a store that measures its own space. The caller of `commit` applies it. */
  readonly quota?: WriteQuota | undefined
  /**
   * Loads all entries at one revision. With `local`, reads local state, which may be stale but does not need a leader.
   */
  load(options?: { readonly local?: boolean }): Promise<Snapshot>
  /**
   * Calls `on` for every change after `after`, in revision order. Each revision is delivered once and completely. `on`
   * runs before the next batch is read, so a slow callback delays the stream but loses nothing. A commit's changes
   * reach `on` before its promise resolves. If `after` is older than the retained history, the store reloads and emits
   * the difference, so callers never see a gap. `on` is never called before `watch` has returned.
   * @throws MusterError STORE_COMPACTED if the deletions since `after` are unknown, as after a restart, so the caller
   * must load first; STORE_CLOSED after close
   */
  watch(after: Revision, on: (batch: ChangeBatch) => void): Subscription
  /**
   * Applies a transaction durably: once the promise resolves, the write survives a process crash. Calls in the same
   * tick are written together (group commit) but evaluated individually, in call order. The store takes ownership of
   * the values; the caller must not modify them.
   *
   * Rejects with STORE_FULL, STORE_TOO_LARGE, STORE_CLOSED, STORE_DISPLACED (its files were moved), STORE_FAILED,
   * STORE_LEASE_LOST (a lease has expired or was revoked) or STORE_INVALID (a contract violation). In those cases
   * nothing was applied. The etcd store also rejects with STORE_NO_LEADER (not applied) or STORE_UNCERTAIN (unknown).
   */
  commit(transaction: Transaction): Promise<Committed>
  /**
   * Linearizable read barrier: resolves to the latest committed revision once watchers can see it. On etcd, one server
   * may hold a "read lease" that lets it skip the quorum for this; `requireQuorum` queries the quorum regardless.
   */
  barrier(options?: { readonly requireQuorum?: boolean }): Promise<Revision>
  /** Makes the next write continue above this revision. The etcd store cannot do that. */
  skipTo?(revision: Revision): void
  /** Grants a new lease. */
  lease(ttl: Duration): Promise<Lease>
  /**
   * Returns a handle for a lease granted to another process, such as another server. Any process that knows the ID may
   * renew it. Does not contact the store until first used.
   */
  resumeLease(id: LeaseId, ttl: Duration): Lease
  status(): Promise<StoreStatus>
  /** Waits for pending operations, then releases files and sockets. Later calls reject with STORE_CLOSED. */
  close(): Promise<void>
}
