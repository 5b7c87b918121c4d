import type { ResolvedQuery } from '../catalog/index.js'
import type { Clock } from '../lib/async/clock.js'
import { errorMessage, MusterError } from '../lib/errors.js'
import type { Settings } from '../config/index.js'
import { DeduplicatingLog, type Logger } from '../lib/telemetry/index.js'
import { AnswerCache } from './cache/answer-cache.js'
import type { AnswerObserver } from './cache/answer-sets.js'
import { echoSubnet, subnetAddress } from './wire/client-subnet.js'
import type { DnsCounters } from './counters.js'
import { CriticalAnswers, type CriticalAnswer } from './critical-answers.js'
import { encodeBareHeader, encodeMessage } from './wire/encode.js'
import { externalKey, DnsLookupContext, type FetchedData, type DnsSources } from './lookup-context.js'
import { CachedAnswer } from './cache/cached-answer.js'
import { parseName } from './names.js'
import { orderOf } from './cache/orders.js'
import { profileOf, type Profile } from './profile.js'
import { rcode } from './wire/protocol.js'
import { isQuery, isStandardQuery, scanQuery, newLayout, readQuery, type DnsQuery } from './wire/query.js'
import type { AnswerSet, DnsRecord } from './records/records.js'
import type { Recursors } from './recursors.js'
import { isAnsweredClass, resolve, resolveInZone, type Resolution } from './resolve.js'
import { isTruncated, limitsFor, maxAnswersOf, writeAnswer } from './wire/truncate.js'

export type Transport = 'udp' | 'tcp'

/** Staleness of the catalog, for `allow_stale` and `max_stale`. If absent, the catalog is always current. */
export interface Freshness {
  /** Resolves once reads reflect every write acknowledged before the call. */
  barrier(): Promise<void>
  /** Milliseconds since the catalog was last known to be current. */
  age(): number
}

export interface ResponderDeps {
  readonly sources: DnsSources
  /**
   * Whether the agent may answer from its state. Until then, names in the zone get SERVFAIL. Called for every query, so
   * it must be cheap.
   */
  readonly ready: () => boolean
  readonly freshness?: Freshness
  readonly recursors: Recursors
  readonly counts: DnsCounters
  readonly log: Logger
  readonly clock: Clock
  /** Returns a number in [0, 1), for shuffling answers. */
  readonly random: () => number
}

interface DnsRequest {
  readonly query: DnsQuery
  readonly transport: Transport
  readonly client: string
  readonly key: string | undefined
  readonly observe?: (context: DnsLookupContext) => AnswerObserver
}

/** Maximum fetch rounds for one question: a name may lead to a prepared query, whose instances lead to more names. */
const maxRounds = 3

const nothingFetched: FetchedData = { names: new Map(), queries: new Map(), views: new Map(), failed: false }

/** Answers DNS packets from the cache if possible, otherwise from the catalog or the recursors. */
export class Responder {
  readonly #deps: ResponderDeps
  #profile: Profile
  #epoch = 0
  readonly #caches = { udp: new AnswerCache(), tcp: new AnswerCache() }
  readonly #layout = newLayout()
  readonly #dedupedLog: DeduplicatingLog
  readonly criticalAnswers: CriticalAnswers

  constructor(settings: Settings, deps: ResponderDeps) {
    this.#deps = deps
    this.#dedupedLog = new DeduplicatingLog(deps.log, deps.clock)
    this.criticalAnswers = new CriticalAnswers(deps.clock, () => this.#currentEpoch())
    this.#profile = profileOf(settings)
    deps.recursors.update(settings)
  }

  get profile(): Profile {
    return this.#profile
  }

  update(settings: Settings): void {
    this.#profile = profileOf(settings)
    this.#deps.recursors.update(settings)
    this.clearCache()
  }

  clearCache(): void {
    this.#epoch++
    this.#caches.udp.clear()
    this.#caches.tcp.clear()
  }

  /**
   * Returns the answer to a packet from the address `client`, or undefined if it gets none. A synchronous answer may be
   * a cached buffer that the next call reuses, so send or copy it before then. Set `copy` to get a private buffer, for
   * when a cached one may still be queued for sending. Never throws or rejects.
   */
  respond(packet: Buffer, transport: Transport, client: string, copy = false): Buffer | undefined | Promise<Buffer> {
    const { counts } = this.#deps
    if (!isQuery(packet)) return undefined
    counts.queries++
    const layout = this.#layout
    if (!scanQuery(packet, layout)) {
      counts.malformed++
      return encodeBareHeader(packet.readUInt16BE(0), packet.readUInt16BE(2), rcode.FORMERR)
    }
    let key: string | undefined
    if (layout.isSimple && this.#deps.ready() && !this.#needsBarrier()) {
      key = packet.toString('latin1', 2, layout.optEnd)
      if (layout.subnetEnd > 0) key += packet.toString('latin1', layout.subnetStart, layout.subnetEnd)
      const cached = this.#caches[transport].get(key)
      if (cached?.isCurrent(this.#currentEpoch()) === true) {
        const ready = copy ? Buffer.from(cached.nextPacket()) : cached.nextPacket()
        ready[0] = packet[0] ?? 0
        ready[1] = packet[1] ?? 0
        counts.cacheHits++
        if (cached.critical !== undefined) this.#countCritical(cached.critical)
        if (isTruncated(ready)) counts.truncated++
        return ready
      }
    }
    const request: DnsRequest = {
      query: readQuery(packet, layout),
      transport,
      client,
      key: copy ? undefined : key,
    }
    return counts.timed(() => this.#attempt(request))
  }

  /**
   * Answers a well-formed query as for a local TCP client, and reports each attempt to `observe`. It considers every
   * instance of a large service, and gives SERVFAIL instead of forwarding the query.
   */
  async observe(packet: Buffer, observe: NonNullable<DnsRequest['observe']>): Promise<Buffer> {
    const layout = newLayout()
    scanQuery(packet, layout)
    return this.#attempt({
      query: readQuery(packet, layout),
      transport: 'tcp',
      client: '127.0.0.1',
      key: undefined,
      observe,
    })
  }

  /** Milliseconds since the entries of a datacenter, '' for the local one, were last known to be current. */
  age(datacenter: string): number {
    const { sources, freshness } = this.#deps
    return sources.views?.partial(datacenter) === true ? sources.views.age(datacenter) : (freshness?.age() ?? 0)
  }

  /** Client input must never crash the process, so any exception is logged and becomes SERVFAIL. */
  #attempt(request: DnsRequest): Buffer | Promise<Buffer> {
    const failed = (error: unknown): Buffer => {
      if (error instanceof MusterError && error.code === 'ACL_NOT_FOUND') return this.#withoutToken(request.query)
      this.#deps.log.error('DNS query failed', {
        name: request.query.labels.join('.'),
        type: request.query.type,
        reason: errorMessage(error),
      })
      return this.#emptyAnswer(request.query, rcode.SERVFAIL)
    }
    try {
      const answer = this.#answer(request)
      return answer instanceof Promise ? answer.catch(failed) : answer
    } catch (error) {
      return failed(error)
    }
  }

  /** Answers SERVFAIL: with an invalid token, DNS reveals nothing, not even that a name does not exist. */
  #withoutToken(query: DnsQuery): Buffer {
    this.#dedupedLog.log('warn', 'DNS queries are failing: the DNS token was deleted or has expired', '', {
      hint: 'run "muster acl agent-tokens", or "muster acl set-agent-token dns TOKEN"',
    })
    return this.#emptyAnswer(query, rcode.SERVFAIL, { authoritative: true })
  }

  #answer(request: DnsRequest): Buffer | Promise<Buffer> {
    const { query } = request
    if (!isStandardQuery(query.flags)) return this.#emptyAnswer(query, rcode.NOTIMP)
    if (query.edns !== undefined && query.edns.version > 0) return this.#emptyAnswer(query, rcode.BADVERS)
    if (!isAnsweredClass(query.class)) return this.#rejection(query)
    const { ready, freshness } = this.#deps
    const answer = (): Buffer | Promise<Buffer> => this.#fromCatalog(request, nothingFetched, 0)
    if (ready() && !this.#needsBarrier()) return answer()
    if (parseName(query.labels, query.type, this.#profile).kind === 'outside') return answer()
    return ready() && freshness !== undefined
      ? freshness.barrier().then(answer)
      : this.#emptyAnswer(query, rcode.SERVFAIL)
  }

  #fromCatalog(request: DnsRequest, fetched: FetchedData, round: number): Buffer | Promise<Buffer> {
    const { query, client, observe } = request
    const subnet = query.edns?.subnet === undefined ? undefined : subnetAddress(query.edns.subnet)
    const { sources, clock, random } = this.#deps
    const maxAnswers = observe ? Infinity : maxAnswersOf(limitsFor(query, request.transport, this.#profile))
    const context = new DnsLookupContext(
      sources,
      this.#profile,
      clock.now(),
      random,
      { address: client, subnet, maxAnswers },
      fetched,
      resolveInZone,
    )
    const resolution = resolve(context, query, observe?.(context))
    const complete =
      context.pendingNames.size === 0 && context.pendingQueries.size === 0 && context.pendingViews.size === 0
    if (context.pendingViews.size > 0 && round >= maxRounds) return this.#emptyAnswer(query, rcode.SERVFAIL)
    if (complete || round >= maxRounds) return this.#finish(request, resolution)
    return this.#fetchMissing(context, fetched, request.transport).then(more =>
      this.#fromCatalog(request, more, round + 1),
    )
  }

  async #fetchMissing(context: DnsLookupContext, before: FetchedData, transport: Transport): Promise<FetchedData> {
    const names = [...context.pendingNames.values()].map(async (name): Promise<[string, readonly DnsRecord[]]> => [
      externalKey(name),
      await this.#deps.recursors.resolveAddresses(name, transport),
    ])
    let failed = false
    const queries = [...context.pendingQueries].map(
      async ([name, outcome]): Promise<[string, ResolvedQuery | undefined]> => [
        name,
        await outcome.catch((error: unknown) => {
          this.#deps.log.debug('failed to execute a prepared query', { query: name, reason: errorMessage(error) })
          failed = true
          return undefined
        }),
      ],
    )
    const views = [...context.pendingViews].map(async ([key, loaded]): Promise<[string, boolean]> => [
      key,
      await loaded,
    ])
    return {
      names: new Map([...before.names, ...(await Promise.all(names))]),
      queries: new Map([...before.queries, ...(await Promise.all(queries))]),
      views: new Map([...before.views, ...(await Promise.all(views))]),
      failed: before.failed || failed,
    }
  }

  #finish(request: DnsRequest, resolution: Resolution): Buffer | Promise<Buffer> {
    if (typeof resolution === 'string') return this.#recurse(request, resolution)
    if (resolution.rcode === rcode.NXDOMAIN && this.#deps.sources.access?.isTokenInvalid === true)
      return this.#withoutToken(request.query)
    if (resolution.rcode === rcode.SERVFAIL) return this.#emptyAnswer(request.query, rcode.SERVFAIL)
    const critical = request.observe ? undefined : this.criticalAnswers.replace(request.query, resolution)
    if (critical !== undefined) this.#countCritical(critical)
    const packet =
      request.key === undefined || !(resolution.maxAge > 0) || !this.#caches[request.transport].shouldCache(request.key)
        ? this.#writeOnce(request, resolution)
        : this.#cache(request, request.key, resolution, critical)
    if (isTruncated(packet)) this.#deps.counts.truncated++
    return packet
  }

  #countCritical(answer: CriticalAnswer): void {
    this.#deps.counts.critical++
    this.criticalAnswers.onSent(answer)
  }

  #writeOnce(request: DnsRequest, set: AnswerSet): Buffer {
    return this.#writer(request, set)(orderOf(set, this.#deps.random))
  }

  #cache(request: DnsRequest, key: string, set: AnswerSet, critical: CriticalAnswer | undefined): Buffer {
    const { clock, random } = this.#deps
    const cached = new CachedAnswer(set, this.#currentEpoch(), this.#writer(request, set), random, clock)
    cached.critical = critical
    this.#caches[request.transport].put(key, cached)
    return cached.first
  }

  #writer({ query, transport }: DnsRequest, set: AnswerSet): (order: readonly number[]) => Buffer {
    const limits = limitsFor(query, transport, this.#profile)
    const subnet =
      query.edns?.subnet === undefined
        ? undefined
        : echoSubnet(query.edns.subnet, set.perClient && set.rcode === rcode.NOERROR)
    return order => writeAnswer(set, order, query, limits, this.#profile, subnet)
  }

  #recurse({ query, transport, observe }: DnsRequest, reason: 'outside' | 'nameless'): Buffer | Promise<Buffer> {
    if (!this.#profile.recursionAvailable || observe !== undefined)
      return reason === 'outside'
        ? this.#rejection(query)
        : this.#emptyAnswer(query, rcode.SERVFAIL, { recursionAvailable: true })
    this.#deps.counts.recursed++
    return this.#deps.recursors
      .forward(query, transport, this.#profile.udpAnswerSize)
      .then(answer => answer ?? this.#emptyAnswer(query, rcode.SERVFAIL))
  }

  #rejection(query: DnsQuery): Buffer {
    this.#deps.counts.refused++
    return this.#emptyAnswer(query, rcode.REFUSED)
  }

  /** Encodes an answer with a response code and no records. */
  #emptyAnswer(
    query: DnsQuery,
    code: number,
    { recursionAvailable = this.#profile.recursionAvailable, authoritative = false } = {},
  ): Buffer {
    if (code === rcode.SERVFAIL) this.#deps.counts.failed++
    return encodeMessage(
      {
        query,
        rcode: code,
        authoritative,
        truncated: false,
        recursionAvailable,
        answers: [],
        authority: [],
        additional: [],
        subnet: query.edns?.subnet === undefined ? undefined : echoSubnet(query.edns.subnet, false),
      },
      true,
    )
  }

  #needsBarrier(): boolean {
    const { freshness } = this.#deps
    return freshness !== undefined && freshness.age() > this.#profile.maxStale
  }

  /** Combines the settings and permission epochs. The sum works because both only increase. */
  #currentEpoch(): number {
    return this.#epoch + (this.#deps.sources.access?.epoch ?? 0)
  }
}
