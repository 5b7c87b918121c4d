import type { Clock } from '../lib/async/clock.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import { MusterError } from '../lib/errors.js'
import { revision, type ChangeBatch, type StoreChange, type Revision, type Snapshot } from '../store/index.js'
import type { CatalogReads } from './api.js'
import { tableOf } from './keys.js'
import { ServiceHealth, type HealthReads } from './service-health.js'
import type { SessionListener } from './sessions/types.js'
import { createTables, WithTables, type Tables } from './tables.js'
import { changedKey, type Table } from './tables/table.js'
import { Topics, TouchedTopics, type Topic } from './topics.js'

/** Called for a store value that cannot be decoded. The entry is treated as absent. */
export type UnreadableHandler = (key: string, error: MusterError) => void

/** The in-memory catalog, built only from the store's `load` and `watch`. */
export class CatalogState extends WithTables implements CatalogReads {
  #loaded = false
  #revision = revision(1)
  readonly #topics: Topics
  readonly #tables: Tables
  readonly #byPrefix: ReadonlyMap<string, Table<unknown>>
  readonly #onUnreadable: UnreadableHandler
  readonly #health: ServiceHealth
  readonly topics: CatalogReads['topics'] = { all: () => this.#topics.table('all') }

  constructor(clock: Clock, onUnreadable: UnreadableHandler, tombstoneLimit?: number) {
    const topics = new Topics(clock, tombstoneLimit)
    const tables = createTables(topics, tombstoneLimit)
    super(tables)
    this.#onUnreadable = onUnreadable
    this.#topics = topics
    this.#tables = tables
    this.#byPrefix = new Map(Object.values(tables).map(table => [table.prefix, table]))
    this.#health = new ServiceHealth(topics, tables)
  }

  get loaded(): boolean {
    return this.#loaded
  }
  get revision(): Revision {
    return this.#revision
  }
  get health(): HealthReads {
    return this.#health
  }
  get topicCount(): number {
    return this.#topics.size
  }

  wait(topic: Topic, after: Revision, ms: number, signal?: AbortSignalLike): Promise<boolean> {
    return this.#topics.wait(topic, after, ms, signal)
  }

  protected get sessionListeners(): Set<SessionListener> {
    return this.#tables.sessions.listeners
  }

  /** Loads the store's contents at one revision. Call only once, on an empty state. */
  protected load(snapshot: Snapshot): void {
    this.#topics.setFloor(snapshot.revision)
    const touched = new TouchedTopics()
    touched.at = snapshot.revision
    for (const entry of snapshot.entries) this.#change({ kind: 'put', entry }, touched)
    this.#loaded = true
    this.#finish(snapshot.revision, touched)
    this.#topics.advanceAll(snapshot.revision)
  }

  /** Applies a batch of changes. The whole batch is visible before any waiter wakes. */
  protected apply(batch: ChangeBatch): void {
    const touched = new TouchedTopics()
    for (const change of batch.changes) {
      touched.at = change.kind === 'put' ? change.entry.modified : change.revision
      this.#change(change, touched)
    }
    touched.at = batch.revision
    this.#finish(batch.revision, touched)
  }

  /** Advances every topic to a revision, whether or not it changed, and wakes its waiters. */
  protected advanceAllTo(at: Revision): void {
    this.#topics.setFloor(at)
    this.#topics.advanceAll(at)
  }

  /** Like {@link advanceAllTo}, for a revision unrelated to earlier ones: indexes may decrease, and every wait ends. */
  protected resetAllTo(at: Revision): void {
    this.#topics.setFloor(at)
    this.#topics.reset(at)
  }

  /** Resolves all waits. */
  protected release(): void {
    this.#topics.close()
  }

  #change(change: StoreChange, touched: TouchedTopics): void {
    const key = changedKey(change)
    try {
      this.#byPrefix.get(tableOf(key))?.apply(change, touched)
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      this.#onUnreadable(key, error)
    }
  }

  #finish(at: Revision, touched: TouchedTopics): void {
    this.#revision = at
    touched.add(this.#topics.tables, 'all')
    for (const table of this.#byPrefix.values()) table.settle?.(touched)
    this.#health.invalidate(touched)
    this.#topics.advance(touched)
  }
}
