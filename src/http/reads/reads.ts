import type { Caller } from '../../model/acl/access.js'
import type { AbortSignalLike } from '../../lib/async/light-signal.js'
import { AclFilter } from '../../policy/index.js'
import type { CatalogReads, CatalogWrites, Topic, ViewedCatalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Settings } from '../../config/index.js'
import type { Revocations } from '../access/revocations.js'
import { aborted, isAbortError } from '../request/aborted.js'
import type { ApiResponse } from '../response/api-response.js'
import type { HeaderList } from '../header-list.js'
import { fromParameter } from '../middleware/forwarding.js'
import { jsonType, type BodySerializer, type ResponseContent } from '../response/body-serializer.js'
import { PreparedBody, type SerializedBody, type IndexedSource } from '../response/prepared-body.js'
import type { Requester } from '../response/work-queue.js'
import type { Work } from '../../lib/async/in-slices.js'
import type { RequestQuery } from '../request/query.js'
import { cacheHeaders } from './cache-headers.js'
import { indexToWaitFor } from './catch-up.js'
import { readOptionsOf, type HttpReadOptions } from './read-options.js'
import type { ResponseCache } from './response-cache.js'
import { isEmptyBody, aclFilterHeaders } from './acl-filter-headers.js'
import { WatcherPacing } from './watcher-pacing.js'
import type { ApiRequest } from '../route.js'

/**
 * A catalog read. Its result depends only on the path and the `varyBy` parameters, and changes only when `topic`
 * does.
 */
export interface ReadSpec {
  readonly topic: Topic
  /**
   * Parameters that affect the response. Others are left out of cache keys, so that made-up ones cannot fill memory.
   */
  readonly varyBy: readonly VaryParameter[]
  /** The topic also changes for unrelated data, so a blocking query keeps waiting if its response is unchanged. */
  readonly coarse?: true
  /**
   * A topic that affects the order of the list. A change invalidates the cached response but does not wake blocking
   * queries.
   */
  readonly order?: Topic
  /** Checks a permission that the route's `requires` cannot express, before and after a wait. Throws to deny. */
  readonly authorize?: (caller: Caller) => void
  /** Supports `?cached`, reported in X-Cache and Age. */
  readonly cacheable?: true
  /**
   * Must read everything from the catalog synchronously, so that the response is a consistent snapshot even if building
   * continues later. `isClientWaiting` returns whether a client is still waiting.
   */
  readonly build: Build
}

/** Builds a response's content from the entries that the result filter allows. */
export type Build = (isClientWaiting: () => boolean, aclFilter: AclFilter) => ResponseContent | Promise<ResponseContent>

/** A response being built, and the requests waiting for it. */
interface PendingBuild {
  readonly index: number
  readonly body: Promise<PreparedBody>
  readonly waiting: ApiRequest['isClientWaiting'][]
}

/** Caches a response for the fast path. */
export type CacheResponse = (request: ApiRequest, key: string, body: PreparedBody, headers: HeaderList) => void

export interface ReadsDeps {
  readonly catalog: Pick<CatalogReads, 'revision' | 'wait'> & Partial<Pick<CatalogWrites, 'barrier'>>
  /** Set for a live view of the servers' catalog. */
  readonly view?: Pick<ViewedCatalog, 'source' | 'isFiltered'>
  /** For a view: resolves once it has all changes from before the call. */
  readonly syncView?: () => Promise<unknown>
  readonly settings: () => Settings
  readonly cache: ResponseCache
  readonly serializer: BodySerializer
  readonly clock: Clock
  readonly random: () => number
  /** Whether the store is in this process, so that reads reflect every acknowledged write without a barrier. */
  readonly alwaysCurrent: boolean
  readonly knownLeader: () => boolean
  /** Milliseconds since the catalog was last known to be current; 0 while it is. */
  readonly lastContact: () => number
  readonly cacheResponse: CacheResponse
  readonly revocations: Pick<Revocations, 'during'>
  /** Called with 1 when a query starts blocking and -1 when it stops. */
  readonly blocked: (delta: 1 | -1) => void
}

/** Wraps a JSON string as response content. */
export const builtJson = (jsonText: string, status = 200): SerializedBody => ({
  status,
  type: jsonType,
  bytes: Buffer.from(jsonText),
})

/** 404 without a body. */
export const notFoundBody: SerializedBody = { status: 404, type: '', bytes: Buffer.alloc(0) }

/** Handles catalog reads: consistency, blocking, and sharing one prepared body among identical requests. */
export class HttpReads {
  readonly #deps: ReadsDeps
  readonly #pending = new Map<string, PendingBuild>()
  readonly #pacing: WatcherPacing

  constructor(deps: ReadsDeps) {
    this.#deps = deps
    this.#pacing = new WatcherPacing(deps.clock)
  }

  /**
   * Handles a read, blocking first if requested.
   * @throws MusterError 400 for invalid parameters, and whatever `read.build` throws
   */
  async respond(request: ApiRequest, read: ReadSpec): Promise<ApiResponse> {
    const { catalog, alwaysCurrent, lastContact, view } = this.#deps
    read.authorize?.(request.caller)
    const options = readOptionsOf(this.#deps, request)
    if (options.consistency !== 'stale' && !alwaysCurrent)
      await catalog.barrier?.({ requireQuorum: options.consistency === 'consistent' })
    const blocks = options.index > 0 && (await this.#waitForChange(request, read, options))
    const outdated = this.#outdatedBuild(request, read)
    if (outdated !== undefined) await outdated.catch(() => undefined)
    const hasWaited = options.index > 0 || outdated !== undefined
    const caller = hasWaited ? await resolveCallerAgain(request) : request.caller
    if (hasWaited) read.authorize?.(caller)
    const aclFilter = AclFilter.of(caller, request.filtersBy)
    const key = contentKey(request, read.varyBy, aclFilter)
    const cached = this.#deps.cache.body(key)
    const body = cached ?? (await this.#prepare(request, this.#source(read), read, key, aclFilter))
    const headers = this.#headers(options, body, caller, request)
    const isCacheable = (alwaysCurrent || options.consistency === 'stale') && this.#deps.knownLeader()
    if (options.index === 0 && isCacheable) {
      this.#deps.cacheResponse(
        request,
        key,
        body,
        options.cached && read.cacheable === true ? [...headers, ...cacheHeaders('HIT', 0)] : headers,
      )
    }
    const isHit = view === undefined ? cached !== undefined : request.viewIsNew !== true && !blocks
    const status = options.cached && read.cacheable === true ? (isHit ? 'HIT' : 'MISS') : undefined
    return { kind: 'prepared', body, headers: [...headers, ...cacheHeaders(status, lastContact())] }
  }

  /**
   * Handles a read whose response contains secrets. It can block but is never cached or shared.
   * @throws MusterError 400 for invalid parameters, and whatever `build` throws
   */
  async respondUncached(
    request: ApiRequest,
    topic: Topic,
    build: (caller: Caller) => ResponseContent,
  ): Promise<ApiResponse> {
    const { catalog, alwaysCurrent } = this.#deps
    const options = readOptionsOf(this.#deps, request)
    if (options.consistency !== 'stale' && !alwaysCurrent)
      await catalog.barrier?.({ requireQuorum: options.consistency === 'consistent' })
    const caller = options.index > 0 ? await this.block(request, topic, options) : request.caller
    const { index } = topic
    const body = new PreparedBody(await this.serialize(request, build(caller)), topic, index)
    return { kind: 'prepared', body, headers: this.#headers(options, body, caller, request) }
  }

  /** Blocks until the topic changes or the wait ends, and then authorizes the caller again. */
  async block(request: ApiRequest, topic: Topic, options: HttpReadOptions): Promise<Caller> {
    // Only a coarse read is built while it waits.
    await this.#waitForChange(request, { topic, varyBy: [], build: () => notFoundBody }, options)
    return resolveCallerAgain(request)
  }

  /** Handles a read of this agent's local state, serialized once per change. */
  async respondLocal(
    request: ApiRequest,
    source: IndexedSource,
    varyBy: ReadSpec['varyBy'],
    build: Build,
  ): Promise<ApiResponse> {
    const aclFilter = AclFilter.of(request.caller, request.filtersBy)
    const key = contentKey(request, varyBy, aclFilter)
    const body = this.#deps.cache.body(key) ?? (await this.#prepare(request, source, { build }, key, aclFilter))
    const headers = aclFilterHeaders(outcome(body), request.caller, request.filtersBy)
    this.#deps.cacheResponse(request, key, body, headers)
    return { kind: 'prepared', body, headers }
  }

  /** See {@link BodySerializer.collect}. */
  collect<Result>(requester: Requester, work: Work<Result>, bytes: number): Result | Promise<Result> {
    return this.#deps.serializer.collect(work, requester, bytes)
  }

  /** Serializes content in the requested format. Above `maxBytes`, the result is a 413 response. */
  serialize(
    request: Requester & Pick<ApiRequest, 'pretty'>,
    content: ResponseContent,
    maxBytes = this.#deps.settings().limits.httpMaxResponseBytes,
  ): SerializedBody | Promise<SerializedBody> {
    return this.#deps.serializer.serialize(content, { pretty: request.pretty, maxBytes }, request)
  }

  /**
   * Blocks until the result may have changed, the wait times out, or the token loses a permission. Returns false if the
   * result had changed already.
   */
  async #waitForChange(request: ApiRequest, read: ReadSpec, options: HttpReadOptions): Promise<boolean> {
    const { catalog, clock, random, alwaysCurrent, syncView, revocations } = this.#deps
    const until = clock.monotonic() + options.wait + (random() * options.wait) / 16
    const mayLag = options.consistency === 'stale' && !alwaysCurrent
    const catchUp = mayLag ? async () => catalog.barrier?.() : syncView
    const found = indexToWaitFor({ catalog, catchUp, clock }, read.topic, options)
    const index = found instanceof Promise ? await found : found
    const block = (ended: AbortSignalLike): Promise<void> => this.#blockUntil(ended, request, read, { index, until })
    const blocks = read.topic.index <= index
    await this.#pacing.wait(read.topic, index, blocks ? revocations.during(request, block, read.authorize) : undefined)
    return blocks
  }

  async #blockUntil(
    ended: AbortSignalLike,
    request: ApiRequest,
    read: ReadSpec,
    { index, until }: { readonly index: number; readonly until: number },
  ): Promise<void> {
    const { catalog, clock, blocked } = this.#deps
    const before = read.coarse === true ? (await this.#current(request, read)).built.bytes : undefined
    blocked(1)
    try {
      for (let after = index as Topic['index']; ;) {
        const left = until - clock.monotonic()
        if (left <= 0 || ended.aborted) return
        if (!(await catalog.wait(read.topic, after, left, ended))) return
        if (before === undefined) return
        after = read.topic.index
        if (!before.equals((await this.#current(request, read)).built.bytes)) return
      }
    } finally {
      blocked(-1)
    }
  }

  async #current(request: ApiRequest, read: ReadSpec): Promise<PreparedBody> {
    const aclFilter = AclFilter.of(await request.reauthorize(), request.filtersBy)
    const key = contentKey(request, read.varyBy, aclFilter)
    return this.#deps.cache.body(key) ?? this.#prepare(request, this.#source(read), read, key, aclFilter)
  }

  #source({ topic }: Pick<ReadSpec, 'topic'>): IndexedSource {
    return this.#deps.view?.source ?? topic
  }

  /**
   * Returns an unfinished build of the same read from older data. The requests that wait for it then share one build,
   * instead of queueing one each for data that keeps changing.
   */
  #outdatedBuild(request: ApiRequest, read: ReadSpec): Promise<unknown> | undefined {
    if (this.#pending.size === 0) return undefined
    const build = this.#pending.get(contentKey(request, read.varyBy, AclFilter.of(request.caller, request.filtersBy)))
    return build?.index === this.#source(read).index ? undefined : build?.body
  }

  /** Identical requests share one build. */
  #prepare(
    request: ApiRequest,
    source: IndexedSource,
    read: Pick<ReadSpec, 'build' | 'order'>,
    key: string,
    aclFilter: AclFilter,
  ): PreparedBody | Promise<PreparedBody> {
    if (!request.isClientWaiting()) throw aborted('the client has disconnected')
    const { build, order } = read
    const { index } = source
    const inFlight = this.#pending.get(key)
    if (inFlight?.index === index) {
      inFlight.waiting.push(request.isClientWaiting)
      // The shared build may have been aborted because all its earlier clients disconnected; start a new one.
      return inFlight.body.catch((error: unknown) => {
        if (!isAbortError(error)) throw error
        return this.#prepare(request, source, read, key, aclFilter)
      })
    }
    const waiting = [request.isClientWaiting]
    const isClientWaiting = (): boolean => waiting.some(isWaiting => isWaiting())
    const shared = { pretty: request.pretty, client: request.client, isClientWaiting }
    const prepared = (built: SerializedBody): PreparedBody => {
      const body = new PreparedBody(
        { ...built, leftOut: aclFilter.hasFiltered || this.#deps.view?.isFiltered === true },
        source,
        index,
        order,
      )
      this.#deps.cache.cacheBody(key, body)
      return body
    }
    const content = build(isClientWaiting, aclFilter)
    const built =
      content instanceof Promise
        ? content.then(resolved => this.serialize(shared, resolved))
        : this.serialize(shared, content)
    if (!(built instanceof Promise)) return prepared(built)
    const body = built.then(prepared).finally(() => {
      if (this.#pending.get(key)?.body === body) this.#pending.delete(key)
    })
    this.#pending.set(key, { index, body, waiting })
    return body
  }

  #headers(
    { consistency, cached, index }: HttpReadOptions,
    body: PreparedBody,
    caller: Caller,
    request: ApiRequest,
  ): HeaderList {
    const isServiceHealth = request.path.startsWith('/v1/health/service/')
    const fromView = this.#deps.view !== undefined && this.#deps.settings().cluster.useStreamingBackend
    const streams = fromView && (cached || index > 0) && isServiceHealth
    // Consul serves blocking service health queries from a stream, which reports no known leader.
    const isStreamedByConsul = index > 0 && isServiceHealth
    return [
      'X-Consul-Index',
      String(Math.max(1, body.index)),
      'X-Consul-Knownleader',
      String(!isStreamedByConsul && this.#deps.knownLeader()),
      'X-Consul-Lastcontact',
      String(this.#deps.lastContact()),
      'X-Consul-Effective-Consistency',
      consistency,
      'X-Consul-Query-Backend',
      streams ? 'streaming' : 'blocking-query',
      ...aclFilterHeaders(outcome(body), caller, request.filtersBy, request.reads?.(request)),
    ]
  }
}

const outcome = ({ built }: PreparedBody) => ({ leftOut: built.leftOut === true, isEmpty: isEmptyBody(built.bytes) })

/** Resolves the token again after a blocking wait. */
const resolveCallerAgain = ({ caller, reauthorize }: ApiRequest): Caller | Promise<Caller> =>
  caller.unrestricted ? caller : reauthorize()

/** The part of each parameter that matters: its presence, its first value, or the set of all values. */
const varyModes = {
  'after': 'first',
  'filter': 'first',
  'id': 'first',
  'keys': 'presence',
  'names-only': 'presence',
  'near': 'first',
  'node-meta': 'all',
  'passing': 'first',
  'prefix': 'first',
  'raw': 'presence',
  'recurse': 'presence',
  'segment': 'first',
  'separator': 'first',
  'seperator': 'first',
  'tag': 'all',
  [fromParameter]: 'first',
} as const satisfies Readonly<Record<string, 'presence' | 'first' | 'all'>>

/** A parameter that affects the content of some read. */
export type VaryParameter = keyof typeof varyModes

/**
 * Returns the cache key for a read's content. Reads with different results never share a key. Unknown parameters,
 * ignored repetitions and parameter order do not affect it.
 */
export function contentKey(
  { path, query, pretty, consul }: Pick<ApiRequest, 'path' | 'query' | 'pretty' | 'consul'>,
  varyBy: readonly VaryParameter[],
  aclFilter: Pick<AclFilter, 'key'>,
): string {
  const names: readonly VaryParameter[] = [...varyBy, fromParameter]
  const shape = names.filter(name => query.has(name)).map(name => [name, ...relevantValues(name, query)])
  return `${aclFilter.key}${pretty ? 'pretty' : 'plain'} ${consul.reported} ${path} ${shape.length === 0 ? '' : JSON.stringify(shape)}`
}

function relevantValues(name: VaryParameter, query: RequestQuery): readonly string[] {
  switch (varyModes[name]) {
    case 'presence':
      return []
    case 'first':
      return [query.first(name)]
    case 'all':
      return [...new Set(query.all(name))].sort()
  }
}
