import type { Clock } from '../lib/async/clock.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import { revision, type StoreChange, type StoreEntry, type Revision } from '../store/index.js'
import type { CatalogReads } from './api.js'
import { TableSet } from './table-set.js'
import { registrationTables, type RegistrationTables } from './tables.js'
import { Topics, TouchedTopics, type Topic } from './topics.js'

/** A view entry: its store key, stored value and revisions. */
export type ExactRow = readonly [key: string, value: string, created: number, modified: number]

/** A view needs tombstones for only one or two objects. */
const tombstones = 16

/** What the catalog and health endpoints read. */
export type RegistrationReads = Pick<CatalogReads, keyof RegistrationTables | 'health' | 'topics'>

/** Shows a cached response whether its view has changed. It does not refer to the view, so a dropped view is freed. */
class ViewSource {
  /** The index of the view, or -1 once it is no longer updated. */
  current = 0
  wasRead = true

  get index(): number {
    this.wasRead = true
    return this.current
  }
}

/**
 * A client agent's cached view of part of a server's catalog, readable like a full catalog. All topics are at the
 * view's index, so reads match what the server would return at that index. After a restore, new rows may arrive with an
 * index that is not higher. The view's index then grows by one, so that no reader takes them for the previous rows.
 */
export class ViewedCatalog implements RegistrationReads {
  readonly nodes: CatalogReads['nodes']
  readonly services: CatalogReads['services']
  readonly checks: CatalogReads['checks']
  readonly coordinates: CatalogReads['coordinates']
  readonly health: CatalogReads['health']
  readonly topics: CatalogReads['topics'] = { all: () => this.#topics.table('all') }
  readonly source = new ViewSource()
  /** Whether ACLs filtered entries out of the view. */
  isFiltered = false
  /** Whether the server ended the view because its token lost the permission. */
  isRevoked = false
  readonly #rows = new Map<string, ExactRow>()
  readonly #topics: Topics
  readonly #tables: TableSet<RegistrationTables>
  #index = 0
  #readers = 0
  #bytes = 0

  constructor(clock: Clock) {
    this.#topics = new Topics(clock, tombstones)
    const tables = registrationTables(this.#topics)
    this.#tables = new TableSet(this.#topics, tables, () => undefined)
    this.nodes = tables.nodes
    this.services = tables.services
    this.checks = tables.checks
    this.coordinates = tables.coordinates
    this.health = this.#tables.health
  }

  get revision(): Revision {
    return revision(Math.max(1, this.#index))
  }

  /** The size of the rows as they are stored. */
  get bytes(): number {
    return this.#bytes
  }

  get hasReaders(): boolean {
    return this.#readers > 0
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

  /** Returns whether the view has been read since the last call or is being read. */
  checkAndClearUsed(): boolean {
    const used = this.source.wasRead || this.#readers > 0
    this.source.wasRead = false
    return used
  }

  /** Marks the view as no longer updated. Ends all waits and invalidates cached responses. */
  invalidate(): void {
    this.source.current = -1
    this.#topics.close()
  }

  wait(topic: Topic, after: Revision, ms: number, signal?: AbortSignalLike): Promise<boolean> {
    return this.#topics.wait(topic, after, ms, signal)
  }

  /** Counts the view as being read until `read` has finished. */
  async whileReading<Result>(read: () => Promise<Result>): Promise<Result> {
    this.#readers++
    try {
      return await read()
    } finally {
      this.#readers--
      this.source.wasRead = true
    }
  }

  #update(index: number, put: readonly ExactRow[], remove: readonly string[]): void {
    const at = revision(Math.max(index, this.#index + 1))
    for (const row of put) this.#setRow(row[0], row)
    for (const key of remove) this.#setRow(key, undefined)
    if (this.#index > 0 && put.length + remove.length === 0 && index <= this.#index) return
    const changes: StoreChange[] = [
      ...put.map(row => ({ kind: 'put', entry: entryOf(row) }) as const),
      ...remove.map(key => ({ kind: 'delete', key, revision: at }) as const),
    ]
    const touched = new TouchedTopics()
    this.#index = this.source.current = touched.at = at
    for (const change of changes) this.#tables.apply(change, touched)
    this.#tables.settle(touched)
    this.#topics.advance(touched)
    this.#topics.setFloor(at)
    this.#topics.advanceAll(at)
  }

  #setRow(key: string, row: ExactRow | undefined): void {
    this.#bytes += sizeOf(row) - sizeOf(this.#rows.get(key))
    if (row === undefined) this.#rows.delete(key)
    else this.#rows.set(key, row)
  }
}

const sizeOf = (row: ExactRow | undefined): number => (row === undefined ? 0 : row[0].length + row[1].length)

const entryOf = ([key, value, created, modified]: ExactRow): StoreEntry => ({
  key,
  value: Buffer.from(value),
  created: revision(created),
  modified: revision(modified),
})

const isSame = (one: ExactRow | undefined, other: ExactRow): boolean =>
  one?.[1] === other[1] && one[2] === other[2] && one[3] === other[3]
