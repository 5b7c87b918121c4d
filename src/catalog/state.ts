import type { Clock } from '../lib/async/clock.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import { runInSlices, visiting } from '../lib/async/in-slices.js'
import { revision, type ChangeBatch, type Revision, type Snapshot } from '../store/index.js'
import type { CatalogReads } from './api.js'
import type { HealthReads } from './service-health.js'
import type { SessionListener } from './sessions/types.js'
import { TableSet, type UnreadableHandler } from './table-set.js'
import { createTables, exposeReads, WithTables } from './tables.js'
import { Topics, TouchedTopics, type Topic } from './topics.js'

/** The in-memory catalog, built only from the store's `load` and `watch`. */
export class CatalogState extends WithTables implements CatalogReads {
  #loaded = false
  #revision = revision(1)
  readonly #topics: Topics
  readonly #createTableSet: () => TableSet
  #current: TableSet
  /** The batches that have arrived during the load in progress, if there is one. */
  #backlog: ChangeBatch[] | undefined
  #isReleased = false
  readonly topics: CatalogReads['topics'] = { all: () => this.#topics.table('all') }

  constructor(clock: Clock, onUnreadable: UnreadableHandler, tombstoneLimit?: number) {
    const topics = new Topics(clock, tombstoneLimit)
    const createTableSet = (): TableSet => new TableSet(topics, createTables(topics, tombstoneLimit), onUnreadable)
    const empty = createTableSet()
    super(empty.tables)
    this.#topics = topics
    this.#createTableSet = createTableSet
    this.#current = empty
  }

  get loaded(): boolean {
    return this.#loaded
  }
  get revision(): Revision {
    return this.#revision
  }
  get health(): HealthReads {
    return this.#current.health
  }
  get unreadableKeys(): ReadonlyMap<string, Revision> {
    return this.#current.unreadableKeys
  }
  get topicCount(): number {
    return this.#topics.size
  }

  wait(topic: Topic, after: Revision, ms: number, signal?: AbortSignalLike): Promise<boolean> {
    return this.#topics.wait(topic, after, ms, signal)
  }

  protected get sessionListeners(): Set<SessionListener> {
    return this.#current.tables.sessions.listeners
  }

  protected get isLoading(): boolean {
    return this.#backlog !== undefined
  }

  /**
   * Replaces the state with the store's contents, without blocking the event loop. Readers see the previous state until
   * the new one is complete, including the batches applied in the meantime. Loads must not overlap.
   */
  protected async load(snapshot: Snapshot): Promise<void> {
    const backlog: ChangeBatch[] = (this.#backlog = [])
    const next = this.#createTableSet()
    const touched = new TouchedTopics()
    touched.at = snapshot.revision
    try {
      await runInSlices(
        visiting(snapshot.entries, entry => {
          next.apply({ kind: 'put', entry }, touched)
        }),
      )
      while (backlog.length > 0) {
        const batches = backlog.splice(0)
        touched.at = batches.at(-1)?.revision ?? touched.at
        await runInSlices(
          visiting(
            batches.flatMap(batch => batch.changes),
            change => {
              next.apply(change, touched)
            },
          ),
        )
      }
    } finally {
      this.#backlog = undefined
    }
    if (this.#isReleased) return
    next.settle(touched)
    this.#switchTo(next, touched.at)
  }

  /** Applies a batch of changes. The whole batch is visible before any waiter wakes. */
  protected apply(batch: ChangeBatch): void {
    if (this.#backlog !== undefined) {
      this.#backlog.push(batch)
      return
    }
    const touched = new TouchedTopics()
    for (const change of batch.changes) {
      touched.at = change.kind === 'put' ? change.entry.modified : change.revision
      this.#current.apply(change, touched)
    }
    touched.at = this.#revision = batch.revision
    this.#loaded = true
    touched.add(this.#topics.tables, 'all')
    this.#current.settle(touched)
    this.#topics.advance(touched)
  }

  /** Resolves all waits. */
  protected release(): void {
    this.#isReleased = true
    this.#topics.close()
  }

  #switchTo(next: TableSet, at: Revision): void {
    const previous = this.#current
    this.#current = next
    exposeReads(this, next.tables)
    this.#revision = at
    this.#loaded = true
    next.takeOver(previous)
    this.#topics.onLoaded(at)
  }
}
