import { ViewedCatalog, type ExactKind, type ExactRow, type ViewKind } from '../../../catalog/index.js'
import type { Timer } from '../../../lib/async/clock.js'
import { MusterError } from '../../../lib/errors.js'
import { ViewFeed } from './view-feed.js'
import {
  digestOfRows,
  noFingerprint,
  viewKey,
  type ViewId,
  type ViewUpdate,
  type ViewSubscriptionRequest,
} from './view-messages.js'
import { ViewStore } from './view-store.js'
import { maxRestoredAgeMs, type ExactView, type SavedView, type Views, type ViewsOptions } from './views-types.js'

/**
 * In ms: how long an idle view is retained if it has rows (`used`) or none (`empty`), and the interval of the sweep
 * that drops idle views. Both lifetimes exceed that of a cached DNS answer, which is served without using its view.
 */
const lifetime = { used: 600_000, empty: 120_000, sweep: 15_000 }
/** A query requests a denied view again after this many ms, since its token may have been created by then. */
const retryDeniedMs = 1000
/**
 * How long a query for a new view waits for a server, in ms. Just under the 5 s of resolvers, because over a distant
 * link a new connection and its first response take three long round trips.
 */
const newViewWaitMs = 4000
/** How long a query for a restored view waits for the first attempt to reach a server, in ms. */
const restoredWaitMs = 500

/** Creates the view cache. It sends no request before the first {@link Views.ready}. */
export const openViews = (options: ViewsOptions): Views => new ViewCache(options)

interface View extends ViewId {
  /** The last index received from the server; 0: none. */
  index: number
  /** Where its content came from, if it has any. */
  source: 'server' | 'disk' | undefined
  /** When the last request for it was denied, in monotonic ms; -Infinity allows a retry at once. */
  deniedAt: number | undefined
  /** A token with the view's fingerprint; undefined means {@link ViewsOptions.token}. */
  token: string | undefined
  empty: boolean
  usedAt: number
  readonly waiters: Set<() => void>
}

interface CachedExactView extends View {
  readonly catalog: ViewedCatalog
}

class ViewCache implements Views {
  readonly store = new ViewStore()
  readonly #options: ViewsOptions
  /** In approximate LRU order: the sweep moves recently used views to the end. */
  readonly #reduced = new Map<string, View>()
  readonly #exact = new Map<string, CachedExactView>()
  readonly #feed: ViewFeed
  /** Whether a stream has ended or failed to open. Queries for views restored from disk then no longer wait. */
  #hasDisconnected = false
  #closed = false
  #sweeper: Timer | undefined
  /** The views that ignore updates until the timer fires, and when they were last current, in monotonic ms. */
  #held: { readonly views: ReadonlySet<View>; readonly currentAt: number; readonly timer: Timer } | undefined

  constructor(options: ViewsOptions) {
    this.#options = options
    this.#feed = new ViewFeed(options, {
      requests: () => [...this.#all()].map(view => this.#viewRequest(view)),
      isEmpty: () => this.size === 0,
      apply: (update, isServerStale) => this.#onUpdate(update, isServerStale),
      onDisconnected: () => {
        this.#hasDisconnected = true
        for (const view of this.#all()) notifyWaiters(view)
      },
    })
  }

  get size(): number {
    return this.#reduced.size + this.#exact.size
  }

  /** Subscribes to a reduced view on first use. Returns true, or a promise of whether `store` got the view in time. */
  ready(kind: ViewKind, name: string): true | Promise<boolean> {
    const { clock, servers } = this.#options
    const id = { kind, name, fingerprint: noFingerprint }
    const view = this.#reduced.get(viewKey(id)) ?? this.#subscribe(this.#reduced, this.#maxReduced, this.#newView(id))
    view.usedAt = clock.monotonic()
    if (view.source === 'disk' && this.age() > maxRestoredAgeMs) {
      Object.assign(view, { source: undefined, empty: true })
      this.store.drop(view)
    }
    if (view.source === undefined) return this.#wait(view, newViewWaitMs)
    return view.source === 'server' || this.#hasDisconnected || servers.isDown || this.#wait(view, restoredWaitMs)
  }

  /** Subscribes to an exact view on first use, and returns the catalog that holds its entries. */
  exact(kind: ExactKind, name: string, fingerprint: string, token: string): ExactView {
    const { clock } = this.#options
    const id = { kind, name: name.toLowerCase(), fingerprint }
    const view =
      this.#exact.get(viewKey(id))
      ?? this.#subscribe(this.#exact, this.#maxExact, {
        ...this.#newView(id, token),
        catalog: new ViewedCatalog(clock),
      })
    view.usedAt = clock.monotonic()
    // The denied token may have been deleted, so retry at once with this one, which has the same fingerprint.
    if (view.deniedAt !== undefined && view.token !== token) Object.assign(view, { token, deniedAt: -Infinity })
    return { catalog: view.catalog, ready: view.source === undefined ? this.#wait(view, newViewWaitMs) : true }
  }

  /** Milliseconds since the views were last known to be current. */
  age(): number {
    if (this.#held !== undefined) return Math.max(1, this.#options.clock.monotonic() - this.#held.currentAt)
    return this.size === 0 ? 0 : this.#feed.age
  }

  /** Resolves to whether a server confirmed that the views have all changes from before the call. */
  barrier(): Promise<boolean> {
    return this.#feed.barrier()
  }

  /** Yields the reduced views that have rows, for the caller to write to disk. */
  *save(): Iterable<SavedView> {
    for (const view of [...this.#reduced.values()].sort((a, b) => b.usedAt - a.usedAt)) {
      const rows = this.store.rowsOf(view)
      if (rows.length > 0) yield { kind: view.kind, name: view.name, rows }
    }
  }

  /** Adds views from disk that were current `age` ms ago, and subscribes to them. */
  restore(views: readonly SavedView[], age: number): void {
    for (const { kind, name, rows } of views) {
      const view: View = { ...this.#newView({ kind, name, fingerprint: noFingerprint }), source: 'disk', empty: false }
      this.store.replace(view, rows)
      this.#subscribe(this.#reduced, this.#maxReduced, view)
    }
    if (views.length > 0) this.#feed.age = age
  }

  hold(ms: number): void {
    const { clock } = this.#options
    const views = new Set([...this.#all()].filter(({ empty }) => !empty))
    const currentAt = clock.monotonic() - this.age()
    const release = (): void => {
      this.#held = undefined
      this.#feed.reopen()
    }
    this.#held?.timer.cancel()
    this.#held = views.size === 0 ? undefined : { views, currentAt, timer: clock.after(ms, release) }
    this.#hasDisconnected = true
    // The indexes of two clusters cannot be compared.
    for (const view of this.#all()) view.index = 0
    this.#feed.reopen()
  }

  /** Replaces the stream from the server with a new one, which uses the current rate limit and token. */
  reopen(): void {
    this.#feed.reopen()
  }

  close(): void {
    this.#closed = true
    this.#sweeper?.cancel()
    this.#held?.timer.cancel()
    this.#feed.close()
    for (const view of this.#all()) notifyWaiters(view)
    for (const { catalog } of this.#exact.values()) catalog.invalidate()
  }

  get #maxReduced(): number {
    return this.#options.maxViews ?? 16_384
  }
  get #maxExact(): number {
    return this.#options.maxExactViews ?? 4096
  }

  *#all(): Iterable<View> {
    yield* this.#reduced.values()
    yield* this.#exact.values()
  }

  #newView(id: ViewId, token?: string): View {
    const used = this.#options.clock.monotonic()
    return {
      ...id,
      token,
      index: 0,
      source: undefined,
      deniedAt: undefined,
      empty: true,
      usedAt: used,
      waiters: new Set(),
    }
  }

  #subscribe<CachedView extends View>(views: Map<string, CachedView>, max: number, view: CachedView): CachedView {
    if (views.size >= max) this.#dropOldest(views)
    views.set(viewKey(view), view)
    this.#feed.add(this.#viewRequest(view))
    this.#scheduleSweep()
    return view
  }

  /** Resolves with whether the view has content, when a server has responded, none could be reached, or after `ms`. */
  #wait(view: View, ms: number): Promise<boolean> {
    const { servers, clock } = this.#options
    const hasContent = (): boolean => view.source !== undefined
    if (this.#closed || servers.isDown) return Promise.resolve(hasContent())
    if (view.deniedAt !== undefined) {
      if (clock.monotonic() - view.deniedAt < retryDeniedMs) return Promise.resolve(false)
      view.deniedAt = undefined
      this.#feed.add(this.#viewRequest(view))
    }
    return new Promise(resolve => {
      const done = (): void => {
        timer.cancel()
        view.waiters.delete(done)
        resolve(hasContent())
      }
      const timer = clock.after(ms, done)
      view.waiters.add(done)
      this.#feed.retryNow()
    })
  }

  /** Returns false if it ignored the update because a stale server sent data older than the cached view. */
  #onUpdate(update: ViewUpdate, isServerStale: boolean): boolean {
    const key = viewKey(update)
    const view = this.#reduced.get(key) ?? this.#exact.get(key)
    if (view === undefined || this.#held?.views.has(view) === true) return true
    if (update.isDenied) {
      this.#onDenied(view)
      return true
    }
    if (isServerStale && (update.from ?? update.index) < view.index) return false
    if (update.from !== undefined && update.from !== view.index) {
      // A view that was dropped and requested again may still receive changes for the old subscription.
      if (view.source === undefined) return true
      throw new MusterError('CLUSTER_MESSAGE', `a view change does not start at index ${view.index}`)
    }
    this.#apply(view, this.#exact.get(key)?.catalog, update)
    Object.assign(view, { index: update.index, source: 'server', deniedAt: undefined })
    notifyWaiters(view)
    return true
  }

  /** Discards the contents of a denied view, so that the next query goes to a server. */
  #onDenied(view: View): void {
    const catalog = this.#exact.get(viewKey(view))?.catalog
    view.deniedAt = this.#options.clock.monotonic()
    if (view.source !== undefined) {
      if (catalog !== undefined) catalog.isRevoked = true
      catalog?.invalidate()
      for (const views of [this.#reduced, this.#exact]) views.delete(viewKey(view))
      this.store.drop(view)
      view.source = undefined
    }
    if (catalog === undefined) this.#options.onDenied?.()
    notifyWaiters(view)
  }

  #apply(view: View, catalog: ViewedCatalog | undefined, update: ViewUpdate): void {
    const { index, from, rows, remove } = update
    if (catalog === undefined) {
      if (from === undefined) this.store.replace(view, rows)
      else this.store.change(view, rows, remove)
      view.empty = this.store.isEmpty(view)
      return
    }
    const exact = rows.filter(isExactRow)
    catalog.isFiltered = update.isFiltered
    if (from === undefined) catalog.replaceAll(index, exact)
    else catalog.applyChange(index, exact, remove)
    view.empty = catalog.rows.size === 0
  }

  #viewRequest(view: View): ViewSubscriptionRequest {
    const { kind, name, fingerprint, index, token = this.#options.token?.() ?? '' } = view
    if (index === 0) return { kind, name, fingerprint, index, token }
    const rows = this.#exact.get(viewKey(view))?.catalog.rows.values() ?? this.store.rowsOf(view)
    return { kind, name, fingerprint, index, token, digest: digestOfRows([...rows].map(row => JSON.stringify(row))) }
  }

  #scheduleSweep(): void {
    if (this.#closed) return
    this.#sweeper ??= this.#options.clock.after(lifetime.sweep, () => {
      this.#sweep()
    })
  }

  /** Drops idle views. Nothing is dropped while the data is stale, because it could not be fetched again. */
  #sweep(): void {
    this.#sweeper = undefined
    this.#sweepOf(this.#reduced)
    for (const view of this.#exact.values())
      if (view.catalog.checkAndClearUsed()) view.usedAt = this.#options.clock.monotonic()
    this.#sweepOf(this.#exact)
    if (this.size > 0) this.#scheduleSweep()
    else this.#feed.reopen()
  }

  #sweepOf<CachedView extends View>(views: Map<string, CachedView>): void {
    const now = this.#options.clock.monotonic()
    const isCurrent = this.#feed.age === 0
    for (const view of [...views.values()]) {
      const idle = now - view.usedAt
      if (isCurrent && idle > (view.empty ? lifetime.empty : lifetime.used)) this.#drop(views, view)
      else if (idle < lifetime.sweep) {
        views.delete(viewKey(view))
        views.set(viewKey(view), view)
      }
    }
  }

  #dropOldest<CachedView extends View>(views: Map<string, CachedView>): void {
    // Drop empty views first: made-up names are looked up only once.
    const candidates = [...views.values()].slice(0, 64)
    const oldest =
      candidates.find(({ empty, source }) => empty && source !== undefined)
      // In an outage no new view gets content, and those that have some cannot be fetched again.
      ?? (this.#feed.age > 0 ? [...views.values()].find(({ empty }) => empty) : undefined)
      ?? candidates[0]
    if (oldest !== undefined) this.#drop(views, oldest)
  }

  #drop<CachedView extends View>(views: Map<string, CachedView>, view: CachedView): void {
    const key = viewKey(view)
    this.#exact.get(key)?.catalog.invalidate()
    views.delete(key)
    this.#feed.remove(this.#viewRequest({ ...view, index: 0 }))
    view.source = undefined
    notifyWaiters(view)
    this.store.drop(view)
  }
}

function notifyWaiters({ waiters }: View): void {
  for (const done of [...waiters]) done()
}

const isExactRow = (row: ViewUpdate['rows'][number]): row is ExactRow => row.length === 4
