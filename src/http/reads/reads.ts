import type { Caller } from '../../common/access.js'
import type { EndSignal } from '../../common/end-signal.js'
import { Sight } from '../../acl/index.js'
import type { CatalogReads, CatalogWrites, Topic, ViewedCatalog } from '../../catalog/index.js'
import type { Clock } from '../../common/clock.js'
import type { Settings } from '../../config/index.js'
import type { Revocations } from '../access/revocations.js'
import { isAborted } from '../request/aborted.js'
import type { Answer } from '../answer/answer.js'
import type { HeaderList } from '../header-list.js'
import { fromParameter } from '../rules/forwarding.js'
import { jsonType, type BodySerializer, type Content } from '../answer/body-serializer.js'
import { PreparedBody, type Built, type Source } from '../answer/prepared-body.js'
import type { Query } from '../request/query.js'
import { cacheHit } from './cache-hit.js'
import { readOptions, type ReadOptions } from './read-options.js'
import type { ResponseCache } from './response-cache.js'
import { isBare, sightHeaders } from './sight-headers.js'
import type { ApiRequest } from '../route.js'

/**
 * A question to the catalog. What it answers with is decided by path and the parameters it names alone, and may change
 * only when `topic` does.
 */
export interface Read {
  readonly topic: Topic
  /**
   * Parameters that affect the answer. Others are not part of cache keys, so that invented ones cannot fill the memory.
   */
  readonly shapedBy: readonly ShapingParameter[]
  /** The topic moves for other things too: a blocked query whose answer is the same goes on waiting. */
  readonly coarse?: true
  /** A topic that affects the order of the list: its change invalidates a kept answer, but wakes no blocking query. */
  readonly order?: Topic
  /** Checks a permission that the route's `needs` cannot express, before and after a wait. Throws to deny. */
  readonly authorize?: (caller: Caller) => void
  /** `?cached` is shown in X-Cache and Age. */
  readonly cacheable?: true
  /**
   * Takes what it needs from the catalog before it returns, so that the answer is of one moment, though it may go on
   * for a while. `isWanted` tells whether a client still waits for the answer.
   */
  readonly build: Build
}

/** Builds an answer's content, now or later, of what `sight` shows. */
export type Build = (isWanted: () => boolean, sight: Sight) => Content | Promise<Content>

/** An answer that is being built, and the requests that wait for it. */
interface UnderWay {
  readonly index: number
  readonly body: Promise<PreparedBody>
  readonly waiting: ApiRequest['gone'][]
}

/** Keeps an answer for the fast path. */
export type KeepAnswer = (request: ApiRequest, key: string, body: PreparedBody, headers: HeaderList) => void

/** What reads are answered with. */
export interface ReadsParts {
  readonly catalog: Pick<CatalogReads, 'wait'> & Partial<Pick<CatalogWrites, 'barrier'>>
  /** Given for a live view of the servers' catalog. `age`: milliseconds since it was known to be as new as theirs. */
  readonly view?: { readonly catalog: Pick<ViewedCatalog, 'source' | 'isFiltered'>; readonly age: () => number }
  readonly settings: () => Settings
  readonly cache: ResponseCache
  readonly serializer: BodySerializer
  readonly clock: Clock
  readonly random: () => number
  /** Reads need no barrier to be as new as every acknowledged write: the store is in this process. */
  readonly alwaysCurrent: boolean
  readonly knownLeader: () => boolean
  /** Milliseconds since a leader was last heard of; 0 while there is one. */
  readonly lastContact: () => number
  readonly keepAnswer: KeepAnswer
  readonly revocations: Pick<Revocations, 'during'>
  /** Told how many queries more, or less, wait for a change. */
  readonly blocked: (more: 1 | -1) => void
}

/** JSON text as an answer's content. */
export const builtJson = (jsonText: string, status = 200): Built => ({
  status,
  type: jsonType,
  bytes: Buffer.from(jsonText),
})

/** 404 without a body. */
export const absent: Built = { status: 404, type: '', bytes: Buffer.alloc(0) }

/** Answers reads of the catalog: consistency, blocking, and one prepared body for all requests of the same thing. */
export class Reads {
  readonly #parts: ReadsParts
  readonly #underWay = new Map<string, UnderWay>()

  constructor(parts: ReadsParts) {
    this.#parts = parts
  }

  /**
   * Answers one read, now or after the change that the client waits for.
   * @throws MusterError 400 for bad parameters, and what building the answer throws.
   */
  async answer(request: ApiRequest, read: Read): Promise<Answer> {
    const { catalog, settings, alwaysCurrent, lastContact, view } = this.#parts
    read.authorize?.(request.caller)
    const age = Math.floor((view?.age() ?? 0) / 1000)
    const options = readOptions(request.query, request.header('cache-control'), settings(), {
      path: request.path,
      age: lastContact(),
    })
    if (options.consistency !== 'stale' && !alwaysCurrent)
      await catalog.barrier?.({ ofMajority: options.consistency === 'consistent' })
    const blocks = options.index > 0 && read.topic.index <= options.index
    if (blocks) await this.#block(request, read, options)
    const caller = options.index > 0 ? await callerAgain(request) : request.caller
    if (options.index > 0) read.authorize?.(caller)
    const sight = Sight.of(caller, request.shows)
    const key = contentKey(request.path, request.query, request.pretty, read.shapedBy, sight)
    const kept = this.#parts.cache.body(key)
    const body = kept ?? (await this.#prepare(request, this.#source(read), read, key, sight))
    const headers = this.#headers(options, body, caller, request)
    const mayBeKept = (alwaysCurrent || options.consistency === 'stale') && this.#parts.knownLeader() && age === 0
    if (options.index === 0 && mayBeKept) {
      this.#parts.keepAnswer(
        request,
        key,
        body,
        options.cached && read.cacheable === true ? [...headers, ...cacheHit()] : headers,
      )
    }
    if (!options.cached || read.cacheable !== true) return { kind: 'prepared', body, headers }
    const isHit = view === undefined ? kept !== undefined : request.viewIsNew !== true && !blocks
    return { kind: 'prepared', body, headers: [...headers, ...(isHit ? cacheHit(age) : ['X-Cache', 'MISS'])] }
  }

  /**
   * Answers a read whose answer is for one caller, since it holds secrets: it blocks like others, and nothing of it is
   * kept.
   * @throws MusterError 400 for bad parameters, and what building the answer throws.
   */
  async unshared(request: ApiRequest, topic: Topic, build: (caller: Caller) => Content): Promise<Answer> {
    const { catalog, settings, alwaysCurrent, lastContact } = this.#parts
    const view = { path: request.path, age: lastContact() }
    const options = readOptions(request.query, request.header('cache-control'), settings(), view)
    if (options.consistency !== 'stale' && !alwaysCurrent)
      await catalog.barrier?.({ ofMajority: options.consistency === 'consistent' })
    if (options.index > 0 && topic.index <= options.index)
      await this.#block(request, { topic, shapedBy: [], build: () => build(request.caller) }, options)
    const caller = options.index > 0 ? await callerAgain(request) : request.caller
    const { index } = topic
    const body = new PreparedBody(await this.serialize(request, build(caller)), topic, index)
    return { kind: 'prepared', body, headers: this.#headers(options, body, caller, request) }
  }

  /** Answers from what this agent alone knows, written out once for each of its states. */
  async own(request: ApiRequest, source: Source, shapedBy: Read['shapedBy'], build: Build): Promise<Answer> {
    const sight = Sight.of(request.caller, request.shows)
    const key = contentKey(request.path, request.query, request.pretty, shapedBy, sight)
    const body = this.#parts.cache.body(key) ?? (await this.#prepare(request, source, { build }, key, sight))
    this.#parts.keepAnswer(request, key, body, [])
    return { kind: 'prepared', body, headers: sightHeaders(outcome(body), request.caller, request.shows) }
  }

  /** Serializes content as the request wants it; above `maxBytes` the result is a 413 response. */
  serialize(
    { pretty }: ApiRequest,
    content: Content,
    maxBytes = this.#parts.settings().limits.httpMaxResponseBytes,
  ): Built | Promise<Built> {
    return this.#parts.serializer.serialize(content, { pretty, maxBytes })
  }

  /** Waits until the answer may have changed, the time is over, or the token loses a permission. */
  #block(request: ApiRequest, read: Read, options: ReadOptions): Promise<void> {
    const block = (ended: EndSignal): Promise<void> => this.#blockUntil(ended, request, read, options)
    return this.#parts.revocations.during(request, block, read.authorize)
  }

  async #blockUntil(ended: EndSignal, request: ApiRequest, read: Read, { index, wait }: ReadOptions): Promise<void> {
    const { catalog, clock, random, blocked } = this.#parts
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
    const sight = Sight.of(await request.callerNow(), request.shows)
    const key = contentKey(request.path, request.query, request.pretty, read.shapedBy, sight)
    return this.#parts.cache.body(key) ?? this.#prepare(request, this.#source(read), read, key, sight)
  }

  #source({ topic }: Pick<Read, 'topic'>): Source {
    return this.#parts.view?.catalog.source(topic) ?? topic
  }

  /** Requests for the same answer share one build. */
  #prepare(
    request: ApiRequest,
    source: Source,
    read: Pick<Read, 'build' | 'order'>,
    key: string,
    sight: Sight,
  ): PreparedBody | Promise<PreparedBody> {
    const { build, order } = read
    const { index } = source
    const same = this.#underWay.get(key)
    if (same?.index === index) {
      same.waiting.push(request.gone)
      // The shared read may have been aborted because all its earlier readers have gone: start a new one.
      return same.body.catch((error: unknown) => {
        if (!isAborted(error) || request.gone().aborted) throw error
        return this.#prepare(request, source, read, key, sight)
      })
    }
    const waiting = [request.gone]
    const prepared = (built: Built): PreparedBody => {
      const body = new PreparedBody(
        { ...built, leftOut: sight.leftOut || this.#parts.view?.catalog.isFiltered === true },
        source,
        index,
        order,
      )
      this.#parts.cache.keepBody(key, body)
      return body
    }
    const content = build(() => waiting.some(gone => !gone().aborted), sight)
    const built =
      content instanceof Promise
        ? content.then(later => this.serialize(request, later))
        : this.serialize(request, content)
    if (!(built instanceof Promise)) return prepared(built)
    const body = built.then(prepared).finally(() => {
      if (this.#underWay.get(key)?.body === body) this.#underWay.delete(key)
    })
    this.#underWay.set(key, { index, body, waiting })
    return body
  }

  #headers(
    { consistency, cached, index }: ReadOptions,
    body: PreparedBody,
    caller: Caller,
    { path, shows }: ApiRequest,
  ): HeaderList {
    const ofInstances = path.startsWith('/v1/health/service/')
    const fromView = this.#parts.view !== undefined && this.#parts.settings().cluster.useStreamingBackend
    const streams = fromView && (cached || index > 0) && ofInstances
    // Consul answers those who follow a service from a stream, which knows of no leader.
    const follows = index > 0 && ofInstances
    return [
      'X-Consul-Index',
      String(Math.max(1, body.index)),
      'X-Consul-Knownleader',
      String(!follows && this.#parts.knownLeader()),
      'X-Consul-Lastcontact',
      String(this.#parts.lastContact()),
      'X-Consul-Effective-Consistency',
      consistency,
      'X-Consul-Query-Backend',
      streams ? 'streaming' : 'blocking-query',
      ...sightHeaders(outcome(body), caller, shows),
    ]
  }
}

const outcome = ({ built }: PreparedBody) => ({ leftOut: built.leftOut === true, isEmpty: isBare(built.bytes) })

/** Whose a request is after it may have waited. */
const callerAgain = ({ caller, callerNow }: ApiRequest): Caller | Promise<Caller> =>
  caller.unrestricted ? caller : callerNow()

/**
 * How a parameter is read: whether it is there at all, its first value, or all of them, whose order and repetitions say
 * nothing.
 */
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

/** A parameter that the content of some read depends on. */
export type ShapingParameter = keyof typeof shaping

/**
 * What a read's content depends on, as one text. Reads whose answers differ never share one, and what says the same in
 * other words does: parameters that the read does not know, repetitions that it does not look at, another order.
 */
export function contentKey(
  path: string,
  query: Query,
  pretty: boolean,
  shapedBy: readonly ShapingParameter[],
  sight: Pick<Sight, 'key'>,
): string {
  const names: readonly ShapingParameter[] = [...shapedBy, fromParameter]
  const shape = names.filter(name => query.has(name)).map(name => [name, ...relevantValues(name, query)])
  return `${sight.key}${pretty ? 'pretty' : 'plain'} ${path} ${shape.length === 0 ? '' : JSON.stringify(shape)}`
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
