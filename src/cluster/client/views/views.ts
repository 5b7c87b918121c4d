import { randomUUID } from 'node:crypto'
import { ViewedCatalog, type ExactKind, type ExactRow, type ViewKind } from '../../../catalog/index.js'
import type { Timer } from '../../../lib/async/clock.js'
import { closingController } from '../../../lib/async/closing-controller.js'
import { MusterError, errorMessage } from '../../../lib/errors.js'
import { fieldsOf } from '../../../lib/data/plain-data.js'
import { retryDelay } from '../../../lib/async/retry-delay.js'
import {
  noFingerprint,
  readUpdate,
  viewKey,
  viewMethods,
  type ViewId,
  type ViewUpdate,
  type ViewRequest,
  type ViewStreamRequest,
} from './view-messages.js'
import { ViewStore } from './view-store.js'
import type { ExactView, Views, ViewsOptions } from './views-types.js'

/**
 * Idle lifetimes in ms. An empty view outlives any cached answer built from it. A view in use is looked up at least
 * once a minute.
 */
const lifetime = { used: 600_000, empty: 120_000, sweep: 15_000 }
/** How long the first query waits for its view, in ms. Shorter than resolver timeouts. */
const timeoutMs = 2000
const retryMs = { min: 100, max: 3000 }

/** Creates the view cache. It sends no request before the first {@link Views.ready}. */
export const openViews = (options: ViewsOptions): Views => new LiveViews(options)

interface View extends ViewId {
  /** The last index received from the server; 0: none. */
  index: number
  /** Whether the view has received its content. */
  known: boolean
  /** Whether the last request for it was denied. */
  refused: boolean
  /** A token with the view's fingerprint; undefined means {@link ViewsOptions.token}. */
  token: string | undefined
  empty: boolean
  used: number
  waiters: ((there: boolean) => void)[]
}

/** A view with its own catalog; the others share {@link Views.store}. */
interface CachedExactView extends View {
  readonly catalog: ViewedCatalog
}

class LiveViews implements Views {
  readonly store = new ViewStore()
  readonly #options: ViewsOptions
  /** In approximate LRU order: the sweep moves recently used views to the end. */
  readonly #reduced = new Map<string, View>()
  readonly #exact = new Map<string, CachedExactView>()
  readonly #closing = closingController()
  #add: View[] = []
  #remove: ViewRequest[] = []
  #stream: { readonly id: string; readonly address: string; readonly end: AbortController; open: boolean } | undefined
  #running = false
  #flushing = false
  #failures = 0
  #tried = -Infinity
  #lost: number | undefined
  #sweeper: Timer | undefined
  #wake: (() => void) | undefined

  constructor(options: ViewsOptions) {
    this.#options = options
  }

  get size(): number {
    return this.#reduced.size + this.#exact.size
  }

  ready(kind: ViewKind, name: string): true | Promise<boolean> {
    const id = { kind, name, rights: noFingerprint }
    const view = this.#reduced.get(viewKey(id)) ?? this.#subscribe(this.#reduced, this.#maxReduced, this.#newView(id))
    view.used = this.#options.clock.monotonic()
    return view.known ? true : this.#wait(view)
  }

  exact(kind: ExactKind, name: string, rights: string, token: string): ExactView {
    const { clock } = this.#options
    const id = { kind, name: name.toLowerCase(), rights }
    const view =
      this.#exact.get(viewKey(id))
      ?? this.#subscribe(this.#exact, this.#maxExact, {
        ...this.#newView(id, token),
        catalog: new ViewedCatalog(clock),
      })
    view.used = clock.monotonic()
    // The denied token may have been deleted, so retry with this one, which has the same fingerprint.
    if (view.refused && view.token !== token) {
      Object.assign(view, { token, refused: false })
      this.#add.push(view)
      this.#work()
    }
    return { catalog: view.catalog, ready: view.known ? true : this.#wait(view) }
  }

  age(): number {
    return this.#lost === undefined ? 0 : this.#options.clock.monotonic() - this.#lost
  }

  renew(): void {
    this.#stream?.end.abort()
  }

  close(): void {
    this.#closing.abort()
    this.#sweeper?.cancel()
    this.#stream?.end.abort()
    this.#wake?.()
    for (const view of this.#all()) this.#settle(view, false)
    for (const { catalog } of this.#exact.values()) catalog.retire()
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
    return { ...id, token, index: 0, known: false, refused: false, empty: true, used: 0, waiters: [] }
  }

  #subscribe<Held extends View>(views: Map<string, Held>, max: number, view: Held): Held {
    if (views.size >= max) this.#dropOldest(views)
    views.set(viewKey(view), view)
    this.#add.push(view)
    this.#work()
    return view
  }

  #wait(view: View): Promise<boolean> {
    const { servers, clock } = this.#options
    if (view.refused) return Promise.resolve(false)
    if (this.#closing.signal.aborted || servers.addresses().length === 0) return Promise.resolve(false)
    return new Promise(resolve => {
      const timer = clock.after(timeoutMs, () => {
        resolve(false)
      })
      view.waiters.push(there => {
        timer.cancel()
        resolve(there)
      })
      // A new query triggers an attempt before the retry delay is over, but not more often than the minimum delay.
      if (clock.monotonic() - this.#tried >= retryMs.min) this.#wake?.()
    })
  }

  #settle(view: View, there: boolean): void {
    const waiters = view.waiters
    view.waiters = []
    for (const tell of waiters) tell(there)
  }

  /** Opens the stream if needed and sends pending view requests. */
  #work(): void {
    this.#sweeper ??= this.#options.clock.after(lifetime.sweep, () => {
      this.#sweep()
    })
    if (!this.#running) void this.#run()
    else if (this.#stream?.open === true && !this.#flushing) void this.#flush()
  }

  async #run(): Promise<void> {
    this.#running = true
    while (!this.#closing.signal.aborted && this.size > 0) {
      const addresses = this.#options.servers.addresses()
      for (const address of addresses) {
        if (this.#closing.signal.aborted || (await this.#runStream(address))) break
      }
      this.#tried = this.#options.clock.monotonic()
      if (this.#stream === undefined) this.#lost ??= this.#options.clock.monotonic()
      for (const view of this.#all()) if (!view.known) this.#settle(view, false)
      await this.#pause(retryDelay(retryMs, ++this.#failures))
    }
    this.#running = false
  }

  /** Runs one stream until it closes. Resolves to whether it ever opened. */
  async #runStream(address: string): Promise<boolean> {
    const { rpc, servers, log } = this.#options
    const end = new AbortController()
    const stream = { id: randomUUID(), address, end, open: false }
    this.#stream = stream
    this.#add = []
    this.#remove = []
    const silence = this.#options.clock.after(timeoutMs, () => {
      if (!stream.open) end.abort()
    })
    try {
      const add = [...this.#all()].map(view => this.#viewRequest(view))
      await rpc.stream(
        address,
        viewMethods.stream,
        this.#streamRequest(stream.id, add, []),
        value => {
          this.#onMessage(stream, value)
        },
        end.signal,
      )
    } catch (error) {
      if (!this.#closing.signal.aborted) {
        log.debug('view stream closed', { server: address, error: errorMessage(error) })
        if (!stream.open || (error instanceof MusterError && error.code === 'CLUSTER_UNREACHABLE'))
          servers.failed?.(address)
      }
    } finally {
      silence.cancel()
      this.#stream = undefined
    }
    return stream.open
  }

  #onMessage(stream: { open: boolean }, value: unknown): void {
    if (!stream.open) {
      stream.open = true
      this.#failures = 0
      this.#lost = undefined
      this.#work()
    }
    if ('hello' in fieldsOf(value)) return
    const update = readUpdate(value)
    const key = viewKey(update)
    const view = this.#reduced.get(key) ?? this.#exact.get(key)
    if (view === undefined) return
    if (update.isRefused) {
      this.#onDenied(view)
      return
    }
    if (update.from !== undefined && update.from !== view.index) {
      // A view that was dropped and requested again may still receive changes for the old subscription.
      if (!view.known) return
      throw new MusterError('CLUSTER_MESSAGE', `a view change does not start at index ${view.index}`)
    }
    this.#apply(view, this.#exact.get(key)?.catalog, update)
    view.index = update.index
    view.known = true
    view.refused = false
    this.#settle(view, true)
  }

  /** Discards the contents of a denied view, so that the next query goes to a server. */
  #onDenied(view: View): void {
    view.refused = true
    if (view.known) {
      const catalog = this.#exact.get(viewKey(view))?.catalog
      if (catalog !== undefined) catalog.isRevoked = true
      catalog?.retire()
      for (const views of [this.#reduced, this.#exact]) views.delete(viewKey(view))
      this.store.drop(view)
    }
    this.#settle(view, false)
  }

  #apply(view: View, catalog: ViewedCatalog | undefined, update: ViewUpdate): void {
    const { index, from, rows, remove } = update
    if (catalog === undefined) {
      if (from === undefined) this.store.show(view, rows)
      else this.store.change(view, rows, remove)
      view.empty = this.store.rowsOf(view) === 0
      return
    }
    const exact = rows.filter(isExactRow)
    catalog.isFiltered = update.isFiltered
    if (from === undefined) catalog.showAll(index, exact)
    else catalog.showChange(index, exact, remove)
    view.empty = catalog.rows === 0
  }

  /** Sends pending view additions and removals to the server. */
  async #flush(): Promise<void> {
    const stream = this.#stream
    if (stream?.open !== true || this.#flushing) return
    this.#flushing = true
    // Batch the requests made in the same tick.
    await Promise.resolve()
    while (this.#add.length + this.#remove.length > 0 && this.#stream === stream) {
      const add = this.#add.map(view => this.#viewRequest(view))
      const remove = this.#remove
      this.#add = []
      this.#remove = []
      try {
        await this.#options.rpc.call(stream.address, viewMethods.want, this.#streamRequest(stream.id, add, remove))
      } catch (error) {
        this.#options.log.debug('failed to request views', { server: stream.address, error: errorMessage(error) })
        // The next stream requests all views anyway.
        stream.end.abort()
        break
      }
    }
    this.#flushing = false
    // Requests made while the old stream was closing go to the new one.
    if (this.#add.length + this.#remove.length > 0 && this.#stream?.open === true) void this.#flush()
  }

  #streamRequest(
    stream: string,
    add: readonly ViewRequest[],
    remove: readonly ViewRequest[],
  ): Partial<ViewStreamRequest> {
    const { datacenter, pace } = this.#options
    return { stream, add, remove, pace: pace?.(), ...(datacenter !== undefined && { datacenter }) }
  }

  #viewRequest({ kind, name, rights, index, token = this.#options.token?.() ?? '' }: View): ViewRequest {
    return { kind, name, rights, index, token }
  }

  #pause(ms: number): Promise<void> {
    return new Promise(resolve => {
      const timer = this.#options.clock.after(ms, () => {
        this.#wake?.()
      })
      this.#wake = () => {
        this.#wake = undefined
        timer.cancel()
        resolve()
      }
      if (this.#closing.signal.aborted) this.#wake()
    })
  }

  /** Drops idle views. Nothing is dropped while no server is reachable. */
  #sweep(): void {
    this.#sweeper = undefined
    this.#sweepOf(this.#reduced)
    for (const view of this.#exact.values()) if (view.catalog.takeUse()) view.used = this.#options.clock.monotonic()
    this.#sweepOf(this.#exact)
    if (this.size > 0)
      this.#sweeper = this.#options.clock.after(lifetime.sweep, () => {
        this.#sweep()
      })
    else this.#stream?.end.abort()
    if (this.#remove.length > 0) this.#work()
  }

  #sweepOf<Held extends View>(views: Map<string, Held>): void {
    const now = this.#options.clock.monotonic()
    for (const view of [...views.values()]) {
      const idle = now - view.used
      if (this.#stream?.open === true && idle > (view.empty ? lifetime.empty : lifetime.used)) this.#drop(views, view)
      else if (idle < lifetime.sweep) {
        views.delete(viewKey(view))
        views.set(viewKey(view), view)
      }
    }
  }

  #dropOldest<Held extends View>(views: Map<string, Held>): void {
    // Drop empty views first: made-up names are looked up only once.
    const some = [...views.values()].slice(0, 64)
    const oldest = some.find(({ empty, known }) => empty && known) ?? some[0]
    if (oldest !== undefined) this.#drop(views, oldest)
  }

  #drop<Held extends View>(views: Map<string, Held>, view: Held): void {
    const key = viewKey(view)
    this.#exact.get(key)?.catalog.retire()
    views.delete(key)
    this.#add = this.#add.filter(one => one !== view)
    this.#remove.push({ ...this.#viewRequest(view), index: 0, token: '' })
    this.#settle(view, false)
    this.store.drop(view)
  }
}

const isExactRow = (row: ViewUpdate['rows'][number]): row is ExactRow => row.length === 4
