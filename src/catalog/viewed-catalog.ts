import type { Clock } from '../lib/async/clock.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import { revision, type StoreChange, type StoreEntry, type Revision } from '../store/index.js'
import { CatalogState } from './state.js'
import type { Topic } from './topics.js'

/** A view entry: its store key, stored value and revisions. */
export type ExactRow = readonly [key: string, value: string, created: number, modified: number]

/** A view needs tombstones for only one or two objects. */
const tombstones = 16

/**
 * A client agent's cached view of part of a server's catalog, readable like a full catalog. All topics are at the
 * view's index, so reads match what the server would return at that index. After a restore, new rows may arrive with an
 * index that is not higher. The view's index then grows by one, so that no reader takes them for the previous rows.
 */
export class ViewedCatalog extends CatalogState {
  /** Whether ACLs filtered entries out of the view. */
  isFiltered = false
  /** Whether the server ended the view because its token lost the permission. */
  isRevoked = false
  readonly #rows = new Map<string, ExactRow>()
  #index = 0
  #waiting = 0
  #wasUsed = true
  #isInvalidated = false

  constructor(clock: Clock) {
    super(clock, () => undefined, tombstones)
  }

  get rows(): ReadonlyMap<string, ExactRow> {
    return this.#rows
  }

  /** Replaces all rows. */
  replaceAll(index: number, rows: readonly ExactRow[]): void {
    const next = new Map(rows.map(row => [row[0], row]))
    this.#update(
      index,
      rows.filter(row => !isSame(this.#rows.get(row[0]), row)),
      [...this.#rows.keys()].filter(key => !next.has(key)),
    )
  }

  /** Applies an incremental update. */
  applyChange(index: number, put: readonly ExactRow[], remove: readonly string[]): void {
    this.#update(
      index,
      put,
      remove.filter(key => this.#rows.has(key)),
    )
  }

  /** Returns a validity source for a cached response. Its index changes with the topic's, and on invalidation. */
  source(topic: Topic): { readonly index: number } {
    // An arrow function, because a getter in an object literal has its own `this`.
    const currentIndex = (): number => {
      this.#wasUsed = true
      return this.#isInvalidated ? -1 : topic.index
    }
    return {
      get index() {
        return currentIndex()
      },
    }
  }

  /** Returns whether the view has been read since the last call or has waiters. */
  checkAndClearUsed(): boolean {
    const used = this.#wasUsed || this.#waiting > 0
    this.#wasUsed = false
    return used
  }

  /** Marks the view as no longer updated. Ends all waits and invalidates cached responses. */
  invalidate(): void {
    this.#isInvalidated = true
    this.release()
  }

  override async wait(topic: Topic, after: Revision, ms: number, signal?: AbortSignalLike): Promise<boolean> {
    this.#waiting++
    try {
      return await super.wait(topic, after, ms, signal)
    } finally {
      this.#waiting--
      this.#wasUsed = true
    }
  }

  #update(index: number, put: readonly ExactRow[], remove: readonly string[]): void {
    const at = revision(Math.max(index, this.#index + 1))
    for (const row of put) this.#rows.set(row[0], row)
    for (const key of remove) this.#rows.delete(key)
    if (this.loaded && put.length + remove.length === 0 && index <= this.#index) return
    const changes: StoreChange[] = [
      ...put.map(row => ({ kind: 'put', entry: entryOf(row) }) as const),
      ...remove.map(key => ({ kind: 'delete', key, revision: at }) as const),
    ]
    this.#index = at
    this.apply({ revision: at, changes })
    this.advanceAllTo(at)
  }
}

const entryOf = ([key, value, created, modified]: ExactRow): StoreEntry => ({
  key,
  value: Buffer.from(value),
  created: revision(created),
  modified: revision(modified),
})

const isSame = (one: ExactRow | undefined, other: ExactRow): boolean =>
  one?.[1] === other[1] && one[2] === other[2] && one[3] === other[3]
