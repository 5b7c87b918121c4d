import {
  ReadOnlyStore,
  revision,
  type ChangeBatch,
  type StoreChange,
  type StoreEntry,
  type Revision,
  type Snapshot,
  type Store,
  type StoreStatus,
  type Subscription,
} from '../../../store/index.js'
import { viewKey, type ViewId, type ViewRow } from './view-messages.js'

interface SharedEntry {
  readonly text: string
  readonly created: Revision
  readonly modified: Revision
  refCount: number
}

/**
 * A read-only store of the entries in an agent's views, which backs an ordinary catalog. An entry shared by several
 * views is stored once, with the value received last. Revisions are local to this store.
 */
export class ViewStore extends ReadOnlyStore implements Store {
  readonly #entries = new Map<string, SharedEntry>()
  readonly #views = new Map<string, Set<string>>()
  readonly #watchers = new Set<(batch: ChangeBatch) => void>()
  #revision = 1
  #bytes = 0

  constructor() {
    super('the views of a client agent are read-only')
  }

  /** The number of distinct entries in all views. */
  get size(): number {
    return this.#entries.size
  }

  /** The size of those entries. */
  get bytes(): number {
    return this.#bytes
  }

  /** Replaces all rows of a view. Watchers are notified synchronously. */
  replace(view: ViewId, rows: readonly ViewRow[]): void {
    const newKeys = new Set(rows.map(([rowKey]) => rowKey))
    const before = this.#views.get(viewKey(view)) ?? []
    this.change(
      view,
      rows,
      [...before].filter(rowKey => !newKeys.has(rowKey)),
    )
  }

  /** Inserts or replaces some rows of a view and removes others. */
  change(view: ViewId, put: readonly ViewRow[], remove: readonly string[]): void {
    const key = viewKey(view)
    const next = revision(this.#revision + 1)
    const changes: StoreChange[] = []
    const viewKeys = this.#views.get(key) ?? new Set<string>()
    for (const [rowKey, text] of put) {
      this.#put(rowKey, text, !viewKeys.has(rowKey), next, changes)
      viewKeys.add(rowKey)
    }
    for (const rowKey of remove) if (viewKeys.delete(rowKey)) this.#release(rowKey, next, changes)
    this.#views.set(key, viewKeys)
    this.#publish(next, changes)
  }

  isEmpty(view: ViewId): boolean {
    return (this.#views.get(viewKey(view))?.size ?? 0) === 0
  }

  rowsOf(view: ViewId): readonly ViewRow[] {
    return [...(this.#views.get(viewKey(view)) ?? [])].map(key => [key, this.#entries.get(key)?.text ?? ''])
  }

  /** Increases with every change. */
  get revision(): number {
    return this.#revision
  }

  /** Removes a view, and deletes the entries that no other view has. */
  drop(view: ViewId): void {
    const key = viewKey(view)
    const next = revision(this.#revision + 1)
    const changes: StoreChange[] = []
    for (const rowKey of this.#views.get(key) ?? []) this.#release(rowKey, next, changes)
    this.#views.delete(key)
    this.#publish(next, changes)
  }

  load(): Promise<Snapshot> {
    const entries = [...this.#entries]
      .map(([key, existing]) => entryOf(key, existing))
      .sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)))
    return Promise.resolve({ revision: revision(this.#revision), entries })
  }

  /** There is no history: a watcher starts at the revision it has just loaded. */
  watch(_after: Revision, on: (batch: ChangeBatch) => void): Subscription {
    const watcher = (batch: ChangeBatch): void => {
      on(batch)
    }
    this.#watchers.add(watcher)
    return {
      close: () => {
        this.#watchers.delete(watcher)
      },
    }
  }

  /** Resolves at once with the local revision, which watchers have already seen. It contacts no server. */
  barrier(): Promise<Revision> {
    return Promise.resolve(revision(this.#revision))
  }
  status(): Promise<StoreStatus> {
    return Promise.resolve({
      engine: 'memory',
      writable: false,
      revision: revision(this.#revision),
      term: 1,
      members: [],
    })
  }

  close(): Promise<void> {
    this.#watchers.clear()
    return Promise.resolve()
  }

  #put(key: string, text: string, isNew: boolean, at: Revision, changes: StoreChange[]): void {
    const existing = this.#entries.get(key)
    if (existing !== undefined && isNew) existing.refCount++
    if (existing?.text === text) return
    const row: SharedEntry = { text, created: existing?.created ?? at, modified: at, refCount: existing?.refCount ?? 1 }
    this.#bytes += text.length + (existing === undefined ? key.length : -existing.text.length)
    this.#entries.set(key, row)
    changes.push({ kind: 'put', entry: entryOf(key, row) })
  }

  #release(key: string, at: Revision, changes: StoreChange[]): void {
    const existing = this.#entries.get(key)
    if (existing === undefined || --existing.refCount > 0) return
    this.#bytes -= key.length + existing.text.length
    this.#entries.delete(key)
    changes.push({ kind: 'delete', key, revision: at })
  }

  #publish(at: Revision, changes: readonly StoreChange[]): void {
    if (changes.length === 0) return
    this.#revision = at
    for (const watcher of this.#watchers) watcher({ revision: at, changes })
  }
}

const entryOf = (key: string, { text, created, modified }: SharedEntry): StoreEntry => ({
  key,
  value: Buffer.from(text),
  created,
  modified,
})
