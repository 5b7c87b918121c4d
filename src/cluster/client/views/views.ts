import { ViewedCatalog, type ExactKind, type ExactRow, type ViewKind } from '../../../catalog/index.js'
import type { Timer } from '../../../lib/async/clock.js'
import { MusterError } from '../../../lib/errors.js'
import { ViewFeed } from './view-feed.js'
import {
  digestOfRows,
  maxNameLength,
  noFingerprint,
  viewKey,
  type ViewId,
  type ViewUpdate,
  type ViewSubscriptionRequest,
} from './view-messages.js'
import { ViewStore } from './view-store.js'
import { maxRestoredAgeMs, type ExactView, type SavedView, type ViewsOptions } from './views-types.js'
import { viewLifetimeMs, ViewSet, type View } from './view-set.js'
import { FirstReads } from './first-reads.js'

const maxReduced = { views: 16_384, bytes: 64 * 1024 * 1024 }
const maxExact = { views: 4096, bytes: 32 * 1024 * 1024 }
/** A query requests a denied view again after this many ms, since its token may have been created by then. */
const retryDeniedMs = 1000
/**
 * How long a query for a new view waits for a server, in ms. Just under the 5 s of resolvers, because over a distant
 * link a new connection and its first response take three long round trips.
 */
const newViewWaitMs = 4000
/** How long a query for a restored view waits for the first attempt to reach a server, in ms. */
const restoredWaitMs = 500

interface CachedExactView extends View {
  readonly catalog: ViewedCatalog
}

/**
 * Live views of the services and nodes that clients have recently queried. They retain their last contents while no
 * server is reachable. It sends no request before the first {@link Views.ready}.
 */
export class Views {
  /** The entries of all DNS views. Call {@link Views.ready} for a view before reading its entries. */
  readonly store = new ViewStore()
  readonly #options: ViewsOptions
  readonly #reduced: ViewSet<View>
  readonly #exact: ViewSet<CachedExactView>
  readonly #firstReads: FirstReads
  #exactBytes = 0
  readonly #feed: ViewFeed
  /** Whether queries for views from disk no longer wait, because a stream has ended, failed or sent older data. */
  #servesRestored = false
  #closed = false
  #sweeper: Timer | undefined
  /** The views that ignore updates until the timer fires, and when they were last current, in monotonic ms. */
  #held: { readonly views: ReadonlySet<View>; readonly currentAt: number; readonly timer: Timer } | undefined

  constructor(options: ViewsOptions) {
    const { maxViews = maxReduced.views, maxExactViews = maxExact.views, maxBytes } = options
    const shared = { isStale: () => this.#feed.age > 0, drop: this.#drop }
    this.#options = options
    this.#firstReads = new FirstReads(options.clock)
    this.#reduced = new ViewSet({
      ...shared,
      max: { views: maxViews, bytes: maxBytes ?? maxReduced.bytes },
      bytes: () => this.store.bytes,
    })
    this.#exact = new ViewSet({
      ...shared,
      max: { views: maxExactViews, bytes: maxBytes ?? maxExact.bytes },
      bytes: () => this.#exactBytes,
    })
    this.#feed = new ViewFeed(options, {
      requests: () => [...this.#all()].map(view => this.#viewRequest(view)),
      isEmpty: () => this.size === 0,
      apply: (update, isServerStale) => this.#onUpdate(update, isServerStale),
      onDisconnected: () => {
        this.#servesRestored = true
        for (const view of this.#all()) notifyWaiters(view)
      },
    })
  }

  /** The number of cached views, both DNS and exact. */
  get size(): number {
    return this.#reduced.size + this.#exact.size
  }

  /**
   * Subscribes to a DNS view on first use, and marks it as used. Returns true if it can be read from `store` now.
   * Otherwise returns a promise that resolves to true when it can, or to false if it is not available in time.
   */
  ready(kind: ViewKind, name: string): true | Promise<boolean> {
    const { clock, servers } = this.#options
    const id = { kind, name, fingerprint: noFingerprint }
    const view = this.#reduced.get(viewKey(id)) ?? this.#subscribeReduced(this.#newView(id))
    view.usedAt = clock.monotonic()
    if (view.source === 'disk' && this.age() > maxRestoredAgeMs) {
      Object.assign(view, { source: undefined, empty: true })
      this.store.drop(view)
    }
    if (view.source === undefined) return this.#wait(view, newViewWaitMs)
    return view.source === 'server' || this.#servesRestored || servers.isDown || this.#wait(view, restoredWaitMs)
  }

  /** The catalogs of the cached exact views. */
  catalogs(): readonly ViewedCatalog[] {
    return Array.from(this.#exact.values(), ({ catalog }) => catalog)
  }

  /**
   * Returns a view of whole entries for an ACL fingerprint, requesting it if it is not cached. Each has its own
   * catalog, because views reflect different points in time.
   * Returns undefined if the read gets no view, and so must go to a server.
   * @param token any token with that fingerprint
   */
  exact(kind: ExactKind, name: string, fingerprint: string, token: string, isBlocking = false): ExactView | undefined {
    const { clock } = this.#options
    const id = { kind, name: name.toLowerCase(), fingerprint }
    const known = this.#exact.get(viewKey(id))
    if (known === undefined && !this.#mayAddExact(id, isBlocking)) return undefined
    const view =
      known
      ?? this.#subscribe(this.#exact, Object.assign(this.#newView(id, token), { catalog: new ViewedCatalog(clock) }))
    view.usedAt = clock.monotonic()
    // The denied token may have been deleted, so retry at once with this one, which has the same fingerprint.
    if (view.deniedAt !== undefined && view.token !== token) Object.assign(view, { token, deniedAt: -Infinity })
    return { catalog: view.catalog, ready: view.source === undefined ? this.#wait(view, newViewWaitMs) : true }
  }

  /**
   * Milliseconds since the views were last known to be current: 0 while a current server streams them or there are
   * none, and Infinity if they have never been current.
   */
  age(): number {
    if (this.#held !== undefined) return Math.max(1, this.#options.clock.monotonic() - this.#held.currentAt)
    return this.size === 0 ? 0 : this.#feed.age
  }

  /** Resolves to true once the views have all changes from before the call, or to false if no leader confirms that. */
  barrier(): Promise<boolean> {
    return this.#feed.barrier()
  }

  /** Yields the views in {@link Views.store} that are not empty, the most recently used first. */
  *save(): Iterable<SavedView> {
    for (const view of [...this.#reduced.values()].sort((a, b) => b.usedAt - a.usedAt)) {
      const rows = this.store.rowsOf(view)
      if (rows.length > 0) yield { kind: view.kind, name: view.name, rows, index: indexOfRows(view) }
    }
  }

  /** Adds views that were current `age` ms ago. They are served until a server replaces them. */
  restore(views: readonly SavedView[], age: number): void {
    for (const { kind, name, rows, index: savedIndex } of views) {
      const view: View = {
        ...this.#newView({ kind, name, fingerprint: noFingerprint }),
        source: 'disk',
        empty: false,
        savedIndex,
      }
      this.store.replace(view, rows)
      this.#subscribeReduced(view)
    }
    if (views.length > 0) this.#feed.age = age
  }

  /** Call it after a change of cluster. Views with entries retain them for `ms`, and empty views are loaded again. */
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
    this.#servesRestored = true
    // The indexes of two clusters cannot be compared.
    for (const view of this.#all()) view.index = 0
    this.#feed.reopen()
  }

  /** Reopens the stream to apply a new rate limit or token. */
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

  *#all(): Iterable<View> {
    yield* this.#reduced.values()
    yield* this.#exact.values()
  }

  #newView(id: ViewId, token?: string): View {
    const used = this.#options.clock.monotonic()
    return {
      kind: id.kind,
      name: id.name,
      fingerprint: id.fingerprint,
      key: viewKey(id),
      token,
      index: 0,
      source: undefined,
      deniedAt: undefined,
      empty: true,
      usedAt: used,
      waiters: new Set(),
    }
  }

  #mayAddExact(id: ViewId, isBlocking: boolean): boolean {
    // A server would reject the whole stream because of such a name.
    if (id.name.length > maxNameLength) return false
    return (isBlocking || this.#firstReads.admits(viewKey(id))) && this.#exact.makeRoom()
  }

  /** Subscribes even if no other view can be dropped to make room, because views are the only source for DNS. */
  #subscribeReduced(view: View): View {
    this.#reduced.makeRoom()
    return this.#subscribe(this.#reduced, view)
  }

  #subscribe<CachedView extends View>(views: ViewSet<CachedView>, view: CachedView): CachedView {
    views.set(view.key, view)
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
    if (isServerStale && (update.from ?? update.index) < indexOfRows(view)) {
      this.#servesRestored = true
      notifyWaiters(view)
      return false
    }
    if (update.from !== undefined && update.from !== view.index) {
      // A view that was dropped and requested again may still receive changes for the old subscription.
      if (view.source === undefined) return true
      throw new MusterError('CLUSTER_MESSAGE', `a view change does not start at index ${view.index}`)
    }
    this.#apply(view, update)
    Object.assign(view, { index: update.index, source: 'server', deniedAt: undefined })
    notifyWaiters(view)
    return true
  }

  /** Discards the contents of a denied view, so that the next query goes to a server. */
  #onDenied(view: View): void {
    const { catalog } = view
    view.deniedAt = this.#options.clock.monotonic()
    if (view.source !== undefined) {
      if (catalog !== undefined) catalog.isRevoked = true
      this.#forget(view)
    }
    if (catalog === undefined) this.#options.onDenied?.()
    notifyWaiters(view)
  }

  #apply(view: View, update: ViewUpdate): void {
    const { catalog } = view
    const { index, from, rows, remove } = update
    if (catalog === undefined) {
      if (from === undefined) this.store.replace(view, rows)
      else this.store.change(view, rows, remove)
      view.empty = this.store.isEmpty(view)
      this.#reduced.trim(view)
      return
    }
    const exact = rows.filter(isExactRow)
    this.#exactBytes -= catalog.bytes
    catalog.isFiltered = update.isFiltered
    if (from === undefined) catalog.replaceAll(index, exact)
    else catalog.applyChange(index, exact, remove)
    view.empty = catalog.rows.size === 0
    this.#exactBytes += catalog.bytes
    this.#exact.trim(view)
  }

  #viewRequest(view: View): ViewSubscriptionRequest {
    const { kind, name, fingerprint, index, token = this.#options.token?.() ?? '' } = view
    if (index === 0) return { kind, name, fingerprint, index, token }
    const rows = view.catalog?.rows.values() ?? this.store.rowsOf(view)
    return { kind, name, fingerprint, index, token, digest: digestOfRows([...rows].map(row => JSON.stringify(row))) }
  }

  #scheduleSweep(): void {
    if (this.#closed) return
    this.#sweeper ??= this.#options.clock.after(viewLifetimeMs.sweep, () => {
      this.#sweep()
    })
  }

  #sweep(): void {
    this.#sweeper = undefined
    for (const views of [this.#reduced, this.#exact]) views.sweep(this.#options.clock.monotonic())
    if (this.size > 0) this.#scheduleSweep()
    else this.#feed.reopen()
  }

  readonly #drop = (view: View): void => {
    const { kind, name, fingerprint } = view
    this.#feed.remove({ kind, name, fingerprint, index: 0, token: '' })
    this.#forget(view)
    notifyWaiters(view)
  }

  #forget(view: View): void {
    for (const views of [this.#reduced, this.#exact]) views.delete(view.key)
    this.#exactBytes -= view.catalog?.bytes ?? 0
    view.catalog?.invalidate()
    view.source = undefined
    this.store.drop(view)
  }
}

const indexOfRows = ({ source, index, savedIndex = 0 }: View): number => (source === 'disk' ? savedIndex : index)

function notifyWaiters({ waiters }: View): void {
  for (const done of [...waiters]) done()
}

const isExactRow = (row: ViewUpdate['rows'][number]): row is ExactRow => row.length === 4
