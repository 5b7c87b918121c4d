import type { Duration } from '../lib/time/duration.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import type { MusterError } from '../lib/errors.js'
import type { CauseSource } from '../model/changes.js'
import type { Condition, LeaseId, Revision, Snapshot, StoreWrite } from '../store/index.js'
import type { RestoreOptions } from './restore/options.js'
import type { SavedEntry } from './saved-state.js'
import type { HealthReads } from './service-health.js'
import type { Session } from './sessions/types.js'
import type { TableReads } from './tables.js'
import type { Topic } from './topics.js'
import type { ServiceData } from './types.js'

export type { Topic } from './topics.js'

/**
 * Synchronous reads of the in-memory catalog, all at one revision: one property per table, plus derived reads. Names
 * match case-insensitively. Each table has `topics` whose indexes advance when the corresponding result changes, such
 * as `topics.ofNode(name)` for `ofNode(name)`. A topic keeps its identity while it is in use.
 */
export interface CatalogReads extends TableReads {
  /** Whether the state has been loaded. Nothing may be served from it before that. */
  readonly loaded: boolean
  readonly revision: Revision
  readonly health: HealthReads
  /** The store keys whose value cannot be decoded, with the revision of that value. The tables omit them. */
  readonly unreadableKeys: ReadonlyMap<string, Revision>

  readonly topics: {
    /** Advances with every revision. */
    all(): Topic
  }

  /**
   * Resolves to true once `topic.index` exceeds `after`, immediately if it already does, and to false after `ms` or on
   * abort. Readers of the same topic share one wakeup.
   */
  wait(topic: Topic, after: Revision, ms: number, signal?: AbortSignalLike): Promise<boolean>
}

/**
 * A write, as a pure function of the state. Returns either a plan to commit or a rejection. `result` is returned to the
 * caller of {@link Catalog.execute}. An empty `then` commits nothing and advances no index.
 */
export type CatalogCommand<Result> = (state: CatalogReads) => Plan<Result>

/**
 * One write of a plan. Unless it is overwritten first, a key with `ttl` is deleted that long after the commit, and a
 * key with `lease` when the lease ends.
 */
export type PlannedWrite =
  | {
      readonly kind: 'put'
      readonly key: string
      readonly value: Uint8Array
      /** The service that `value` encodes, so that the change log need not decode it. */
      readonly service?: ServiceData | undefined
      readonly ttl?: Duration
      readonly lease?: LeaseId
    }
  | Extract<StoreWrite, { readonly kind: 'delete' }>
  | RangeDelete

/** A range deletion, with the known keys in the range. */
export type RangeDelete = Extract<StoreWrite, { readonly kind: 'delete-range' }> & { readonly keys: readonly string[] }

/** Outcome of a command before it is committed. */
export type Plan<Result> =
  | { readonly when: readonly Condition[]; readonly then: readonly PlannedWrite[]; readonly result: Result }
  | { readonly rejection: MusterError }

/**
 * Called with the writes of a plan just before their commit. The function that it returns is called once they are
 * committed, or without a revision if that is unknown. Neither may throw.
 */
export type CommitObserver = (
  writes: readonly PlannedWrite[],
  cause: CauseSource,
) => ((revision: Revision | undefined) => void) | undefined

/** The catalog's write interface. The catalog is the only writer to its store. */
export interface CatalogWrites {
  /**
   * Plans the command on the current state and commits it. If a condition fails, waits for the state to catch up and
   * plans again, up to 10 times, then rejects with CATALOG_CONFLICT. Resolves once the write is durable and visible in
   * this catalog's reads.
   * @param cause for the change log. Omit it only for writes that the log ignores, such as those of leases.
   */
  execute<Result>(
    command: CatalogCommand<Result>,
    cause?: CauseSource,
  ): Promise<{ readonly result: Result; readonly revision: Revision }>
  /** Restarts a session's TTL. Resolves to undefined if the session does not exist, as of all acknowledged writes. */
  renewSession(id: string): Promise<Session | undefined>
  /**
   * Takes a snapshot (see `saved-state.ts`) at one revision that includes all writes acknowledged before the call. With
   * `stale`, uses this server's state and works without a leader. With `isBackup`, rejects an incomplete restore.
   */
  save(options?: { readonly stale?: boolean; readonly isBackup?: boolean }): Promise<Snapshot>
  /**
   * Restores a snapshot by writing the difference, and resolves to notes for the operator. A large state takes several
   * transactions, during which readers see a mix of old and new. Only a server without other members adopts the
   * snapshot's cluster ID, since members would otherwise be locked out.
   * Calls on one server must not overlap.
   * @throws MusterError RESTORE_INCOMPLETE; with any other error, it has replaced nothing
   */
  restore(saved: readonly SavedEntry[], options?: RestoreOptions): Promise<readonly string[]>
  /** Resolves when reads reflect every write acknowledged before the call. A no-op on an embedded store. */
  barrier(options?: BarrierOptions): Promise<void>
}

/** `requireQuorum` requires a quorum of servers to respond, instead of relying on the read lease. */
export interface BarrierOptions {
  readonly requireQuorum?: boolean
}
