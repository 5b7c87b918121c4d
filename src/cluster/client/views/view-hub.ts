import { untilAborted, type AbortSignalLike } from '../../../lib/async/light-signal.js'
import { PermissionWatch } from '../../../acl/store/index.js'
import type { CatalogReads, CatalogWrites, Topic, ViewKind } from '../../../catalog/index.js'
import { isAclError, type Caller } from '../../../model/acl/access.js'
import { MusterError } from '../../../lib/errors.js'
import type { Clock } from '../../../lib/async/clock.js'
import { FanOutPacer, minPacedReceivers } from '../../../lib/async/fan-out-pacer.js'
import { nextTurn } from '../../../lib/async/next-turn.js'
import { pause } from '../../../lib/async/pause.js'
import type { RpcRequirements, RpcServer, RpcSink } from '../../rpc/index.js'
import { timingsOf } from '../../timings.js'
import { LiveView, viewResources } from './live-view.js'
import { ViewStream, type SharedView } from './view-stream.js'
import {
  isExact,
  maxViews,
  noFingerprint,
  viewKey,
  viewMethods,
  type ViewId,
  type ViewSubscriptionRequest,
  type ViewStreamRequest,
} from './view-messages.js'

/*
 * Serves view streams. Agents with the same permissions share one view, which is built once.
 */

export interface ViewHubOptions {
  readonly catalog: CatalogReads & Pick<CatalogWrites, 'barrier'>
  readonly clock: Clock
  /** Resolves a token. Each view is filtered by the token it was requested with. If omitted, nothing is filtered. */
  readonly callerOf?: (token: string) => Caller | Promise<Caller>
  /**
   * Set if `catalog` is this server's cache of another datacenter, itself filled from views: loads a view and keeps it
   * cached. Resolves to whether the view is available. Such a catalog's indexes are local to this server and
   * meaningless to an agent coming from another one.
   */
  readonly loadRemote?: (kind: ViewKind, name: string) => true | Promise<boolean>
  /** Resolves once the catalog has all changes from before the call. Defaults to the catalog's own barrier. */
  readonly barrier?: () => Promise<void>
  /** Returns the milliseconds since the catalog was last known to be current. If omitted, it always is. */
  readonly age?: () => number
  /** Returns the size of this server's datacenter. */
  readonly members?: () => number
}

/**
 * Maximum streams per server: enough for every client agent of a large datacenter, plus servers of other datacenters.
 */
const maxStreams = 20_000
/** Minimum rebuild interval, in ms, for `address` views, which any catalog write invalidates. Also the retry delay. */
const minRebuildIntervalMs = 1000
/** Longest wait for a change, in ms. A view of another datacenter is loaded again after it, to stay in the cache. */
const maxWait = { local: 600_000, remote: 30_000 }
const requestBodyLimit = 8 * 1024 * 1024

const viewAccess: RpcRequirements = {
  from: 'agents',
  requires: { checkedByHandler: 'each view is filtered by the token it was requested with' },
  filtersBy: viewResources,
  wan: true,
  bodyLimit: requestBodyLimit,
  rejectDuringFailover: true,
  isLookup: true,
}

/** What a token may see in a view. */
interface Visibility {
  /** ACL fingerprint, equal for tokens that get the same results; '' if ACLs are disabled. */
  readonly aclFingerprint: string
  readonly caller: Caller | undefined
}

/**
 * Sends each stream a snapshot of a view, then its changes. A slow stream gets several changes at once, or a new
 * snapshot.
 */
export class ViewHub {
  readonly #options: ViewHubOptions
  readonly #sharedViews = new Map<string, SharedView>()
  readonly #streams = new Map<string, ViewStream>()
  /** For the views that have many subscribers. */
  readonly #pacers = new Map<SharedView, FanOutPacer<ViewStream>>()
  readonly #permissions: PermissionWatch | undefined

  constructor(options: ViewHubOptions) {
    this.#options = options
    const { callerOf, catalog, clock, loadRemote } = options
    // The cache of another datacenter has no ACL tables to watch.
    this.#permissions =
      callerOf && new PermissionWatch({ callerOf, clock, catalog: loadRemote === undefined ? catalog : undefined })
  }

  /**
   * Registers the RPC methods on the LAN and WAN ports. `hubOfDatacenter` returns the hub that relays the views of
   * another datacenter to agents that cannot reach it directly, or undefined if the datacenter is unknown.
   */
  register(server: RpcServer, hubOfDatacenter: (datacenter: string) => ViewHub | undefined = () => undefined): void {
    const hubOf = (datacenter = ''): ViewHub => {
      const hub = datacenter === '' ? this : hubOfDatacenter(datacenter)
      if (hub === undefined) throw new MusterError('CLUSTER_NO_DATACENTER', 'No path to datacenter', { status: 500 })
      return hub
    }
    server.handleStream(viewMethods.stream.name, viewAccess, async (body, caller, sink) => {
      const requested = viewMethods.stream.readRequest(body)
      await hubOf(requested.datacenter).#serve(requested, sink, caller.aborted)
    })
    viewMethods.update.handle(server, viewAccess, request => hubOf(request.datacenter).#updateSubscriptions(request))
    viewMethods.barrier.handle(server, viewAccess, request =>
      hubOf(request.datacenter).#barrier(request.stream, request.barrier),
    )
  }

  async #barrier(id: string, barrier: number): Promise<void> {
    const { catalog } = this.#options
    const stream = this.#streamOf(id)
    await (this.#options.barrier?.() ?? catalog.barrier())
    // Lets the views that have changed be rebuilt.
    await nextTurn()
    for (const shared of this.#pacers.keys()) stream.sendLatest(shared)
    await stream.confirm(barrier)
  }

  #streamOf(id: string): ViewStream {
    const stream = this.#streams.get(id)
    if (stream === undefined) throw new MusterError('CLUSTER_UNKNOWN_STREAM', 'unknown view stream', { status: 404 })
    return stream
  }

  async #serve(
    { stream: id, add, rateLimit }: ViewStreamRequest,
    sink: RpcSink,
    aborted: AbortSignalLike,
  ): Promise<void> {
    this.#assertLoaded()
    if (this.#streams.has(id))
      throw new MusterError('CLUSTER_MESSAGE', 'a stream with this ID already exists', { status: 409 })
    if (this.#streams.size >= maxStreams)
      throw new MusterError('CLUSTER_BUSY', `${maxStreams} agents are already streaming views from this server`, {
        status: 429,
      })
    const { clock, age = () => 0, members = () => 0 } = this.#options
    const stream: ViewStream = new ViewStream({
      id,
      sink,
      clock,
      status: () => ({ age: age(), next: timingsOf(members()).statusMs }),
      rateLimit,
      isStillAuthorized: async (shared, token) => (await this.#reauthorize(shared, stream, token)) !== undefined,
    })
    this.#streams.set(id, stream)
    try {
      stream.sendStatus()
      await this.#addViews(stream, add)
      stream.startStatusReports()
      await untilAborted(aborted)
    } finally {
      this.#streams.delete(id)
      stream.close()
      for (const shared of stream.views.keys()) this.#unsubscribe(shared, stream)
    }
  }

  async #updateSubscriptions({ stream: id, add, remove }: ViewStreamRequest): Promise<void> {
    const stream = this.#streamOf(id)
    for (const request of remove) {
      const shared = stream.find(request)
      if (shared !== undefined) this.#unsubscribe(shared, stream)
    }
    await this.#addViews(stream, add)
  }

  /** Number of active views and streams, for metrics. */
  get size(): { readonly views: number; readonly streams: number } {
    return { views: this.#sharedViews.size, streams: this.#streams.size }
  }

  #assertLoaded(): void {
    if (!this.#options.catalog.loaded) throw new MusterError('STORE_NO_LEADER', 'No cluster leader', { status: 500 })
  }

  async #addViews(stream: ViewStream, requested: readonly ViewSubscriptionRequest[]): Promise<void> {
    const { catalog, loadRemote, age } = this.#options
    // The client has seen a higher index: this server lags, or the store was replaced and old indexes are meaningless.
    if ((age?.() ?? 0) === 0 && requested.some(({ index }) => index > catalog.revision))
      await catalog.barrier().catch(() => undefined)
    for (const request of requested) {
      const found = this.#authorize(request)
      const visibility = found instanceof Promise ? await found : found
      // Nothing would unsubscribe a stream that has closed in the meantime.
      if (stream.isClosed) return
      if (visibility === undefined) {
        stream.deny(request)
        continue
      }
      if (stream.views.size >= maxViews && stream.find(request) === undefined)
        throw new MusterError('CLUSTER_BUSY', `a stream may have ${maxViews} views`, { status: 429 })
      const shared = this.#getOrCreateView(request, visibility)
      shared.streams.add(stream)
      const { index, version } = shared.view
      // An equal index alone does not prove equal rows: the permissions may have changed, or the store was restored.
      const isSame = index === request.index && shared.view.digest === request.digest
      const clientVersion = loadRemote === undefined && isSame ? version : 0
      if (!stream.views.has(shared)) {
        stream.subscribe(shared, clientVersion, request.token)
        this.#watchToken(shared, stream, visibility.caller)
      }
      if (version > 0) stream.sendLatest(shared)
    }
  }

  /** Authorizes a view again as soon as the permissions of its token change, even if its content does not. */
  #watchToken(shared: SharedView, stream: ViewStream, caller: Caller | undefined): void {
    const subscription = stream.views.get(shared)
    if (caller === undefined || subscription === undefined) return
    subscription.unwatch?.()
    subscription.unwatch = this.#permissions?.once(caller, () => {
      // After a failure the token is checked again before the next change is sent.
      this.#reauthorize(shared, stream, subscription.token).then(
        visibility => {
          this.#watchToken(shared, stream, visibility?.caller)
        },
        () => undefined,
      )
    })
  }

  #unsubscribe(shared: SharedView, stream: ViewStream): void {
    shared.streams.delete(stream)
    stream.drop(shared)
    if (shared.streams.size > 0) return
    this.#sharedViews.delete(shared.key)
    this.#pacers.delete(shared)
    shared.closed.abort()
  }

  /**
   * Authorizes a view request. Returns undefined if the token is unknown or its fingerprint differs from the requested
   * one.
   */
  #authorize(request: ViewSubscriptionRequest): Visibility | undefined | Promise<Visibility | undefined> {
    const { callerOf } = this.#options
    if (callerOf === undefined) return request.fingerprint === noFingerprint ? unfiltered : undefined
    const visibilityFor = (caller: Caller): Visibility | undefined => {
      // The down policy may hide all services. Fail instead, since DNS would report that they have no instances.
      if (caller.unresolved === true && !isExact(request.kind) && !caller.authorizer.allowsSome('service', 'read'))
        throw new MusterError('CLUSTER_TOKEN_UNRESOLVED', 'the primary datacenter cannot resolve the token of a view')
      const aclFingerprint = caller.authorizer.view(...viewResources)
      return request.fingerprint === aclFingerprint || (request.fingerprint === noFingerprint && !isExact(request.kind))
        ? { aclFingerprint, caller }
        : undefined
    }
    try {
      const caller = callerOf(request.token)
      return caller instanceof Promise ? caller.then(visibilityFor, ignoreAclError) : visibilityFor(caller)
    } catch (error) {
      return ignoreAclError(error)
    }
  }

  /** Returns undefined if the token no longer sees this view; the stream then gets another view or a denial. */
  async #reauthorize(shared: SharedView, stream: ViewStream, token: string): Promise<Visibility | undefined> {
    if (this.#options.callerOf === undefined) return unfiltered
    const request = { ...shared.view.id, index: 0, token }
    const found = this.#authorize(request)
    const visibility = found instanceof Promise ? await found : found
    // The stream may have closed or dropped the view during the lookup.
    if (!stream.views.has(shared)) return undefined
    if (visibility?.aclFingerprint === shared.aclFingerprint) return visibility
    this.#unsubscribe(shared, stream)
    await this.#addViews(stream, [request])
    return undefined
  }

  #getOrCreateView({ kind, name, fingerprint }: ViewId, { aclFingerprint, caller }: Visibility): SharedView {
    const { loadRemote, catalog } = this.#options
    const key = `${aclFingerprint} ${viewKey({ kind, name, fingerprint })}`
    const known = this.#sharedViews.get(key)
    if (known !== undefined) return known
    const shared: SharedView = {
      key,
      aclFingerprint,
      view: new LiveView({ kind, name, fingerprint }, caller?.authorizer),
      streams: new Set(),
      closed: new AbortController(),
    }
    const isAvailable = loadRemote?.(requireReducedKind(kind), name) ?? true
    this.#sharedViews.set(key, shared)
    void this.#watch(shared, isAvailable === true ? shared.view.build(catalog) : undefined)
    return shared
  }

  /** Rebuilds a view on each change while it has subscribers. `first` is undefined if it has not been built yet. */
  async #watch(shared: SharedView, first: Topic | undefined): Promise<void> {
    const { catalog, clock, loadRemote } = this.#options
    const { signal } = shared.closed
    const { kind, name } = shared.view.id
    let topic = first
    // Copy the index, since the topic's own index keeps advancing.
    let after = first?.index
    while (!signal.aborted) {
      const startedAt = clock.monotonic()
      const hasChanged =
        topic === undefined
        || (await catalog.wait(
          topic,
          after ?? topic.index,
          loadRemote === undefined ? maxWait.local : maxWait.remote,
          signal,
        ))
      const isAvailable =
        signal.aborted || loadRemote === undefined || (await loadRemote(requireReducedKind(kind), name))
      if (signal.aborted) return
      if (topic !== undefined && kind === 'address') await pause(clock, minRebuildIntervalMs)
      if (isAvailable) {
        const before = shared.view.version
        topic = shared.view.build(catalog)
        after = topic.index
        if (shared.view.version !== before) this.#sendChange(shared)
      }
      // Pause, since waits return immediately on a closed catalog, and a failed remote query may succeed later.
      if (!isAvailable || (!hasChanged && clock.monotonic() - startedAt < minRebuildIntervalMs))
        await pause(clock, minRebuildIntervalMs)
    }
  }

  #sendChange(shared: SharedView): void {
    const send = (stream: ViewStream): void => {
      stream.sendLatest(shared)
    }
    if (shared.streams.size >= minPacedReceivers && !this.#pacers.has(shared))
      this.#pacers.set(shared, new FanOutPacer(this.#options.clock, send))
    const pacer = this.#pacers.get(shared)
    for (const stream of shared.streams) {
      if (pacer === undefined) send(stream)
      else pacer.add(stream)
    }
  }
}

/** @throws MusterError for a kind of view that is not available for other datacenters */
function requireReducedKind(kind: ViewId['kind']): ViewKind {
  if (!isExact(kind)) return kind
  throw new MusterError('CLUSTER_MESSAGE', `${kind} views are not available for other datacenters`, { status: 400 })
}

const unfiltered: Visibility = { aclFingerprint: '', caller: undefined }

/** Swallows ACL errors and rethrows all others. */
function ignoreAclError(error: unknown): undefined {
  if (!isAclError(error)) throw error
}
