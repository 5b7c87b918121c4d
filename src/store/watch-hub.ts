import { compacted } from './errors.js'
import {
  revision,
  type ChangeBatch,
  type StoreChange,
  type StoreEntry,
  type Revision,
  type Subscription,
} from './store.js'

/**
 * Limits on the history retained for exact replay. An older watch gets a difference instead: the last change of each
 * key that changed since its revision.
 */
export interface HistoryLimits {
  readonly changes: number
  /** Total size of the values in the history. */
  readonly bytes: number
  /**
   * Deleted keys retained for computing differences. A missing deletion would make a difference wrong, not just coarse.
   */
  readonly deletions: number
}

/**
 * A watcher only has to catch up on the changes made while it loaded the store, normally far fewer than 4,096. 4 MiB
 * bounds the memory that large KV values can pin.
 */
export const defaultHistory: HistoryLimits = { changes: 4096, bytes: 4 << 20, deletions: 50_000 }

interface Watcher {
  cursor: number
  readonly on: (batch: ChangeBatch) => void
  closed: boolean
  /** Set while a difference is loading, to the last change of each key that was published since. */
  changedWhileLoading: Map<string, StoreChange> | undefined
}

/**
 * Returns the entries modified after `after`, as of revision `at`, which is the hub's revision at the time of the call.
 * A synchronous implementation may therefore ignore `at` and read its current entries. An asynchronous one may omit a
 * key whose next change is published before it resolves.
 */
export type EntriesAfter = (after: number, at: Revision) => readonly StoreEntry[] | Promise<readonly StoreEntry[]>

/** Milliseconds before retrying a failed load of a difference. */
const retryDelayMs = 250

export const changeRevision = (change: StoreChange): Revision =>
  change.kind === 'put' ? change.entry.modified : change.revision

const changeKey = (change: StoreChange): string => (change.kind === 'put' ? change.entry.key : change.key)

/**
 * Delivers batches to each watcher from its own starting revision, in order and without gaps. A bounded history serves
 * watchers that are slightly behind. Watchers further behind get one batch with the difference, built from
 * `entriesAfter` and the retained deletions. A watcher that throws is a bug: the error is rethrown as uncaught after
 * the other watchers are served.
 */
export class WatchHub {
  revision: Revision
  readonly #limits: HistoryLimits
  readonly #entriesAfter: EntriesAfter
  readonly #watchers = new Set<Watcher>()
  readonly #history: ChangeBatch[] = []
  /** Number of leading history slots that hold only placeholders. */
  #dropped = 0
  #historyChanges = 0
  #historyBytes = 0
  /** The history holds every change after this revision. */
  #historyFrom: number
  readonly #deletions = new Map<string, Revision>()
  /** Deletions up to this revision may have been discarded. */
  #deletionsFrom: number

  constructor(revision: Revision, entriesAfter: EntriesAfter, limits: HistoryLimits = defaultHistory) {
    this.revision = revision
    this.#historyFrom = revision
    this.#deletionsFrom = revision
    this.#entriesAfter = entriesAfter
    this.#limits = limits
  }

  /**
   * Adds a watcher for the changes after `after`. If some were already published, the result's `behind` is true, and
   * its `catchUp` delivers them, unless the next `publish` does so first. Call `catchUp` soon, but only while
   * `entriesAfter` can read the store as of the hub's `revision`.
   * @throws MusterError STORE_COMPACTED if deletions after `after` may have been discarded
   */
  add(after: Revision, on: (batch: ChangeBatch) => void): Subscription & { readonly behind: boolean; catchUp(): void } {
    // Revision 1 is the empty store: a watcher that starts there has missed no deletions.
    if (after > 1 && after < this.#deletionsFrom) throw compacted(after, this.#deletionsFrom)
    const watcher: Watcher = { cursor: after, on, closed: false, changedWhileLoading: undefined }
    this.#watchers.add(watcher)
    return {
      behind: after < this.revision,
      catchUp: () => {
        this.#serve(watcher)
      },
      close: () => {
        watcher.closed = true
        this.#watchers.delete(watcher)
      },
    }
  }

  /** Delivers a batch to all watchers synchronously. */
  publish(batch: ChangeBatch): void {
    const before = this.revision
    this.revision = batch.revision
    this.#record(batch)
    for (const watcher of [...this.#watchers]) {
      const { changedWhileLoading } = watcher
      if (changedWhileLoading !== undefined)
        for (const change of batch.changes) changedWhileLoading.set(changeKey(change), change)
      else if (watcher.cursor === before) this.#deliver(watcher, batch)
      else this.#serve(watcher)
    }
    this.#trim()
  }

  /** Returns the revision at which a key was deleted, if that is retained and the key was not put again. */
  deletedAt(key: string): Revision | undefined {
    return this.#deletions.get(key)
  }

  close(): void {
    for (const watcher of this.#watchers) watcher.closed = true
    this.#watchers.clear()
  }

  #serve(watcher: Watcher): void {
    if (watcher.cursor >= this.revision || watcher.changedWhileLoading !== undefined || watcher.closed) return
    if (watcher.cursor < this.#historyFrom) {
      const at = this.revision
      const deletions = this.#deletionsAfter(watcher.cursor)
      const loaded = this.#entriesAfter(watcher.cursor, at)
      if (loaded instanceof Promise) this.#deliverWhenLoaded(watcher, deletions, loaded)
      else this.#deliver(watcher, { revision: at, changes: inOrder(deletions, loaded) })
      return
    }
    for (const batch of this.#history) {
      if (batch.revision <= watcher.cursor) continue
      const changes = batch.changes.filter(change => changeRevision(change) > watcher.cursor)
      this.#deliver(watcher, { revision: batch.revision, changes })
    }
  }

  #deliver(watcher: Watcher, batch: ChangeBatch): void {
    if (watcher.closed) return
    watcher.cursor = batch.revision
    if (batch.changes.length === 0) return
    try {
      watcher.on(batch)
    } catch (error) {
      setImmediate(() => {
        throw error
      })
    }
  }

  #deliverWhenLoaded(
    watcher: Watcher,
    deletions: readonly StoreChange[],
    loaded: Promise<readonly StoreEntry[]>,
  ): void {
    const changed = (watcher.changedWhileLoading = new Map<string, StoreChange>())
    loaded.then(
      entries => {
        watcher.changedWhileLoading = undefined
        const unchanged = inOrder(deletions, entries).filter(change => !changed.has(changeKey(change)))
        const changes = unchanged.concat(inOrder([...changed.values()], []))
        this.#deliver(watcher, { revision: this.revision, changes })
      },
      () => {
        setTimeout(() => {
          watcher.changedWhileLoading = undefined
          this.#serve(watcher)
        }, retryDelayMs).unref()
      },
    )
  }

  #deletionsAfter(after: number): StoreChange[] {
    const changes: StoreChange[] = []
    for (const [key, revision] of this.#deletions) if (revision > after) changes.push({ kind: 'delete', key, revision })
    return changes
  }

  #record(batch: ChangeBatch): void {
    // Without `entries`, which would pin a copy of the whole store.
    this.#history.push({ revision: batch.revision, changes: batch.changes })
    this.#historyChanges += batch.changes.length
    this.#historyBytes += valueBytes(batch)
    for (const change of batch.changes) {
      if (change.kind === 'put') {
        this.#deletions.delete(change.entry.key)
        continue
      }
      // Delete first so that the map stays ordered by revision, oldest first.
      this.#deletions.delete(change.key)
      this.#deletions.set(change.key, change.revision)
    }
  }

  #trim(): void {
    while (this.#historyChanges > this.#limits.changes || this.#historyBytes > this.#limits.bytes) {
      const oldest = this.#history[this.#dropped]
      if (oldest === undefined) break
      this.#historyChanges -= oldest.changes.length
      this.#historyBytes -= valueBytes(oldest)
      this.#historyFrom = oldest.revision
      this.#history[this.#dropped++] = droppedBatch
    }
    // Remove placeholders in bulk, since each removal shifts the whole array.
    if (this.#dropped > maxDropped) {
      this.#history.splice(0, this.#dropped)
      this.#dropped = 0
    }
    for (const [key, revision] of this.#deletions) {
      if (this.#deletions.size <= this.#limits.deletions) break
      this.#deletions.delete(key)
      this.#deletionsFrom = revision
    }
  }
}

/** Placeholder for a dropped batch. Every watcher is past revision 0. */
const droppedBatch: ChangeBatch = { revision: revision(0), changes: [] }

/** Maximum placeholders before the history array is compacted. */
const maxDropped = 1024

const inOrder = (changes: readonly StoreChange[], entries: readonly StoreEntry[]): StoreChange[] =>
  [...changes, ...entries.map((entry): StoreChange => ({ kind: 'put', entry }))].sort(
    (a, b) => changeRevision(a) - changeRevision(b),
  )

const valueBytes = ({ changes }: ChangeBatch): number =>
  changes.reduce((sum, change) => (change.kind === 'put' ? sum + change.entry.value.byteLength : sum), 0)
