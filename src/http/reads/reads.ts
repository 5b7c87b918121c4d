import type { Caller } from '../../acl/model/access.js'
import type { EndSignal } from '../../lib/async/end-signal.js'
import { ResultFilter } from '../../acl/policy/index.js'
import type { CatalogReads, CatalogWrites, Topic, ViewedCatalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Settings } from '../../config/index.js'
import type { Revocations } from '../access/revocations.js'
import { isAborted } from '../request/aborted.js'
import type { ApiResponse } from '../response/api-response.js'
import type { HeaderList } from '../header-list.js'
import { fromParameter } from '../middleware/forwarding.js'
import { jsonType, type BodySerializer, type Content } from '../response/body-serializer.js'
import { PreparedBody, type Built, type Source } from '../response/prepared-body.js'
import type { Query } from '../request/query.js'
import { cacheHeaders } from './cache-headers.js'
import { readOptions, type ReadOptions } from './read-options.js'
import type { ResponseCache } from './response-cache.js'
import { isEmptyBody, aclFilterHeaders } from './acl-filter-headers.js'
import type { ApiRequest } from '../route.js'

/**
 * A catalog read. Its result depends only on the path and the `varyBy` parameters, and changes only when `topic`
 * does.
 */
export interface Read {
  readonly topic: Topic
  /**
   * Parameters that affect the response. Others are left out of cache keys, so that made-up ones cannot fill memory.
   */
  readonly shapedBy: readonly ShapingParameter[]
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
export type Build = (isClientWaiting: () => boolean, aclFilter: ResultFilter) => Content | Promise<Content>

/** A response being built, and the requests waiting for it. */
interface PendingBuild {
  readonly index: number
  readonly body: Promise<PreparedBody>
  readonly waiting: ApiRequest['gone'][]
}

/** Caches a response for the fast path. */
export type CacheResponse = (request: ApiRequest, key: string, body: PreparedBody, headers: HeaderList) => void

export interface ReadsDeps {
  readonly catalog: Pick<CatalogReads, 'wait'> & Partial<Pick<CatalogWrites, 'barrier'>>
  /** Set for a live view of the servers' catalog. */
  readonly view?: Pick<ViewedCatalog, 'source' | 'isFiltered'>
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
  readonly blocked: (more: 1 | -1) => void
}

/** Wraps a JSON string as response content. */
export const builtJson = (jsonText: string, status = 200): Built => ({
  status,
  type: jsonType,
  bytes: Buffer.from(jsonText),
})

/** 404 without a body. */
export const absent: Built = { status: 404, type: '', bytes: Buffer.alloc(0) }

/** Handles catalog reads: consistency, blocking, and sharing one prepared body among identical requests. */
export class Reads {
  readonly #deps: ReadsDeps
  readonly #pending = new Map<string, PendingBuild>()

  constructor(deps: ReadsDeps) {
    this.#deps = deps
  }

  /**
   * Handles a read, blocking first if requested.
   * @throws MusterError 400 for invalid parameters, and whatever `read.build` throws
   */
  async answer(request: ApiRequest, read: Read): Promise<ApiResponse> {
    const { catalog, settings, alwaysCurrent, lastContact, view } = this.#deps
    read.authorize?.(request.caller)
    const options = readOptions(request.query, request.header('cache-control'), settings(), {
      path: request.path,
      age: lastContact(),
    })
    if (options.consistency !== 'stale' && !alwaysCurrent)
      await catalog.barrier?.({ ofMajority: options.consistency === 'consistent' })
    const blocks = options.index > 0 && read.topic.index <= options.index
    if (blocks) await this.#block(request, read, options)
    const caller = options.index > 0 ? await resolveCallerAgain(request) : request.caller
    if (options.index > 0) read.authorize?.(caller)
    const aclFilter = ResultFilter.of(caller, request.shows)
    const key = contentKey(request, read.shapedBy, aclFilter)
    const cached = this.#deps.cache.body(key)
    const body = cached ?? (await this.#prepare(request, this.#source(read), read, key, aclFilter))
    const headers = this.#headers(options, body, caller, request)
    const mayBeKept = (alwaysCurrent || options.consistency === 'stale') && this.#deps.knownLeader()
    if (options.index === 0 && mayBeKept) {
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
  async unshared(request: ApiRequest, topic: Topic, build: (caller: Caller) => Content): Promise<ApiResponse> {
    const { catalog, settings, alwaysCurrent, lastContact } = this.#deps
    const view = { path: request.path, age: lastContact() }
    const options = readOptions(request.query, request.header('cache-control'), settings(), view)
    if (options.consistency !== 'stale' && !alwaysCurrent)
      await catalog.barrier?.({ ofMajority: options.consistency === 'consistent' })
    if (options.index > 0 && topic.index <= options.index)
      await this.#block(request, { topic, shapedBy: [], build: () => build(request.caller) }, options)
    const caller = options.index > 0 ? await resolveCallerAgain(request) : request.caller
    const { index } = topic
    const body = new PreparedBody(await this.serialize(request, build(caller)), topic, index)
    return { kind: 'prepared', body, headers: this.#headers(options, body, caller, request) }
  }

  /** Handles a read of this agent's local state, serialized once per change. */
  async own(request: ApiRequest, source: Source, shapedBy: Read['shapedBy'], build: Build): Promise<ApiResponse> {
    const aclFilter = ResultFilter.of(request.caller, request.shows)
    const key = contentKey(request, shapedBy, aclFilter)
    const body = this.#deps.cache.body(key) ?? (await this.#prepare(request, source, { build }, key, aclFilter))
    this.#deps.cacheResponse(request, key, body, [])
    return { kind: 'prepared', body, headers: aclFilterHeaders(outcome(body), request.caller, request.shows) }
  }

  /** Serializes content in the requested format. Above `maxBytes`, the result is a 413 response. */
  serialize(
    { pretty }: ApiRequest,
    content: Content,
    maxBytes = this.#deps.settings().limits.httpMaxResponseBytes,
  ): Built | Promise<Built> {
    return this.#deps.serializer.serialize(content, { pretty, maxBytes })
  }

  /** Blocks until the result may have changed, the wait times out, or the token loses a permission. */
  #block(request: ApiRequest, read: Read, options: ReadOptions): Promise<void> {
    const block = (ended: EndSignal): Promise<void> => this.#blockUntil(ended, request, read, options)
    return this.#deps.revocations.during(request, block, read.authorize)
  }

  async #blockUntil(ended: EndSignal, request: ApiRequest, read: Read, { index, wait }: ReadOptions): Promise<void> {
    const { catalog, clock, random, blocked } = this.#deps
    const until = clock.monotonic() + wait + (random() * wait) / 16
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

  async #current(request: ApiRequest, read: Read): Promise<PreparedBody> {
    const aclFilter = ResultFilter.of(await request.callerNow(), request.shows)
    const key = contentKey(request, read.shapedBy, aclFilter)
    return this.#deps.cache.body(key) ?? this.#prepare(request, this.#source(read), read, key, aclFilter)
  }

  #source({ topic }: Pick<Read, 'topic'>): Source {
    return this.#deps.view?.source(topic) ?? topic
  }

  /** Identical requests share one build. */
  #prepare(
    request: ApiRequest,
    source: Source,
    read: Pick<Read, 'build' | 'order'>,
    key: string,
    aclFilter: ResultFilter,
  ): PreparedBody | Promise<PreparedBody> {
    const { build, order } = read
    const { index } = source
    const same = this.#pending.get(key)
    if (same?.index === index) {
      same.waiting.push(request.gone)
      // The shared build may have been aborted because all its earlier clients disconnected; start a new one.
      return same.body.catch((error: unknown) => {
        if (!isAborted(error) || request.gone().aborted) throw error
        return this.#prepare(request, source, read, key, aclFilter)
      })
    }
    const waiting = [request.gone]
    const prepared = (built: Built): PreparedBody => {
      const body = new PreparedBody(
        { ...built, leftOut: aclFilter.leftOut || this.#deps.view?.isFiltered === true },
        source,
        index,
        order,
      )
      this.#deps.cache.keepBody(key, body)
      return body
    }
    const content = build(() => waiting.some(gone => !gone().aborted), aclFilter)
    const built =
      content instanceof Promise
        ? content.then(later => this.serialize(request, later))
        : this.serialize(request, content)
    if (!(built instanceof Promise)) return prepared(built)
    const body = built.then(prepared).finally(() => {
      if (this.#pending.get(key)?.body === body) this.#pending.delete(key)
    })
    this.#pending.set(key, { index, body, waiting })
    return body
  }

  #headers(
    { consistency, cached, index }: ReadOptions,
    body: PreparedBody,
    caller: Caller,
    { path, shows }: ApiRequest,
  ): HeaderList {
    const ofInstances = path.startsWith('/v1/health/service/')
    const fromView = this.#deps.view !== undefined && this.#deps.settings().cluster.useStreamingBackend
    const streams = fromView && (cached || index > 0) && ofInstances
    // Consul serves blocking service health queries from a stream, which reports no known leader.
    const follows = index > 0 && ofInstances
    return [
      'X-Consul-Index',
      String(Math.max(1, body.index)),
      'X-Consul-Knownleader',
      String(!follows && this.#deps.knownLeader()),
      'X-Consul-Lastcontact',
      String(this.#deps.lastContact()),
      'X-Consul-Effective-Consistency',
      consistency,
      'X-Consul-Query-Backend',
      streams ? 'streaming' : 'blocking-query',
      ...aclFilterHeaders(outcome(body), caller, shows),
    ]
  }
}

const outcome = ({ built }: PreparedBody) => ({ leftOut: built.leftOut === true, isEmpty: isEmptyBody(built.bytes) })

/** Resolves the token again after a blocking wait. */
const resolveCallerAgain = ({ caller, callerNow }: ApiRequest): Caller | Promise<Caller> =>
  caller.unrestricted ? caller : callerNow()

/** The part of each parameter that matters: its presence, its first value, or the set of all values. */
const shaping = {
  'filter': 'first',
  'keys': 'presence',
  'near': 'first',
  'node-meta': 'all',
  'passing': 'first',
  'raw': 'presence',
  'recurse': 'presence',
  'segment': 'first',
  'separator': 'first',
  'seperator': 'first',
  'tag': 'all',
  [fromParameter]: 'first',
} as const satisfies Readonly<Record<string, 'presence' | 'first' | 'all'>>

/** A parameter that affects the content of some read. */
export type ShapingParameter = keyof typeof shaping

/**
 * Returns the cache key for a read's content. Reads with different results never share a key. Unknown parameters,
 * ignored repetitions and parameter order do not affect it.
 */
export function contentKey(
  { path, query, pretty, consul }: Pick<ApiRequest, 'path' | 'query' | 'pretty' | 'consul'>,
  shapedBy: readonly ShapingParameter[],
  aclFilter: Pick<ResultFilter, 'key'>,
): string {
  const names: readonly ShapingParameter[] = [...shapedBy, fromParameter]
  const shape = names.filter(name => query.has(name)).map(name => [name, ...relevantValues(name, query)])
  return `${aclFilter.key}${pretty ? 'pretty' : 'plain'} ${consul.reported} ${path} ${shape.length === 0 ? '' : JSON.stringify(shape)}`
}

function relevantValues(name: ShapingParameter, query: Query): readonly string[] {
  switch (shaping[name]) {
    case 'presence':
      return []
    case 'first':
      return [query.first(name)]
    case 'all':
      return [...new Set(query.all(name))].sort()
  }
}
