import { PermissionWatch } from '../../acl/store/index.js'
import { EventLog, catalogFeed, type ReadinessSource } from '../../cluster/index.js'
import type { InternalResponse, ApiListener } from '../../cluster/rpc/index.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { deferred } from '../../lib/async/deferred.js'
import type { Caller } from '../../model/acl/access.js'
import { clientCertificateError } from '../../lib/net/certificates/certificate-errors.js'
import { isSecondary, type Settings } from '../../config/index.js'
import { CertificateReloader } from '../../lib/tls/index.js'
import { DeduplicatingLog, type Distribution, type Logger } from '../../lib/telemetry/index.js'
import { ClientConnections } from './client-connections.js'
import { Callers } from '../access/caller.js'
import { Revocations } from '../access/revocations.js'
import type { RouteDeps } from '../deps.js'
import { Endpoints, type EndpointDeps } from './endpoint.js'
import { FastPath } from './fast-path.js'
import {
  listenerOpener,
  localApiAddress,
  openListeners,
  type OpenListener,
  type BoundAddress,
  type HttpListener,
  type ListenerHandlers,
} from './listeners.js'
import { ViewReads } from './view-reads.js'
import { ReadinessGate } from '../middleware/readiness.js'
import type { Problem } from '../../lib/problem.js'
import { openFileLimit } from '../../lib/process/open-file-limit.js'
import { callerProblems } from '../limits/caller-problems.js'
import { FloodGuard } from '../limits/flood-guard.js'
import { RequestLimiter } from '../limits/request-limits.js'
import { withSettledReads } from '../middleware/settled-reads.js'
import { createFilterWork } from '../reads/item-filter.js'
import { HttpReads } from '../reads/reads.js'
import { ResponseCache } from '../reads/response-cache.js'
import { responseCacher, versionPrefix, prepare, type Prepared } from './prepared.js'
import { Router } from './router.js'
import { allRoutes } from '../routes/index.js'
import { webUiRoutes } from '../routes/web-ui.js'
import { UnreadResponses } from '../response/unread-responses.js'
import { createFragments } from '../reads/fragments-for.js'
import { BodySerializer } from '../response/body-serializer.js'
import { QueueMemory } from '../response/work-queue.js'
import { headerValue, type HeaderList } from '../header-list.js'
import { consulOf, consulVersionHeader } from '../middleware/forwarding.js'
import { needsDenyHeader } from '../middleware/guards.js'
import type { HttpServerOptions } from './types.js'
import { WatchLimit } from '../limits/watch-limit.js'

// Time that in-flight responses get to finish on shutdown, in milliseconds.
const drainTime = 5000
const alwaysWritable: ReadinessSource = {
  readiness: () => Promise.resolve({ writable: true }),
  lostContact: () => undefined,
}

/** The HTTP API. It does not listen until {@link HttpServer.start} is called. */
export class HttpServer {
  readonly #options: HttpServerOptions
  readonly #deps: RouteDeps
  readonly #cache = new ResponseCache()
  readonly #closing = closingController()
  readonly #portsClosed = deferred()
  readonly #connections: ClientConnections
  readonly #fastPath: FastPath
  readonly #endpoints: Endpoints
  readonly #callers: Callers
  readonly #floods: FloodGuard
  readonly #limiter: RequestLimiter
  readonly #watchLimit: WatchLimit
  readonly #openListener: OpenListener
  #prepared: Prepared
  #listeners: readonly HttpListener[] = []

  constructor(options: HttpServerOptions) {
    const { settings, catalog, membership, logs, clock } = options
    this.#options = options
    this.#callers = new Callers(options.access)
    const log = logs.root.child('http')
    this.#connections = this.#clientConnections(log)
    const lastContact = (): number => Math.round(options.lastContact?.() ?? 0)
    const knownLeader = (): boolean => membership.leader() !== '' && lastContact() === 0
    const access = this.#access(options)
    const queueMemory = new QueueMemory(clock, options.maxQueuedBytes)
    const readsDeps = { ...this.#readsDeps(knownLeader, queueMemory), revocations: access.revocations }
    const reads = new HttpReads({ ...readsDeps, catalog, alwaysCurrent: options.alwaysCurrent, lastContact })
    this.#deps = {
      ...options,
      ...access,
      callers: this.#callers,
      log,
      reads,
      settings: () => this.#prepared.settings,
      events: this.#eventLog(options),
      filterWork: createFilterWork(queueMemory),
      queueMemory,
      fragmentsFor: createFragments(() => this.#prepared.settings),
      closing: this.#closing.signal,
      portsClosed: options.portsClosed ?? this.#portsClosed.promise,
      forwarding: options.forward ?? {},
      lastContact,
      readiness: options.readiness ?? alwaysWritable,
      unread: new UnreadResponses(options.unreadLimits),
      dispatch: (request, signal) => this.#endpoints.local(request, signal),
      localAddress: () => localApiAddress(this.addresses),
    }
    this.#prepared = prepare(settings, this.#deps.log)
    const viewReads = options.forward?.views && new ViewReads(this.#deps, options.forward.views, readsDeps)
    const router = new Router([...allRoutes(this.#deps), ...webUiRoutes(this.#deps)])
    this.#limiter = new RequestLimiter(this.#deps)
    this.#watchLimit = new WatchLimit(this.#deps, options.maxWatches)
    this.#floods = new FloodGuard({ clock, dnsQueries: options.dnsQueries ?? (() => 0) })
    this.#endpoints = new Endpoints({ ...this.#endpointDeps(), router, viewReads })
    this.#fastPath = this.#createFastPath(this.#cacheCondition(knownLeader, viewReads))
    this.#registerMetrics()
    this.#openListener = this.#listenerOpener()
  }

  /** The bound addresses, with the actual port if port 0 was configured. */
  get addresses(): readonly BoundAddress[] {
    return this.#listeners.map(({ address }) => address)
  }

  /**
   * Listens on all configured addresses, or on none if one fails.
   * @param skipped addresses not to bind
   * @throws MusterError HTTP_LISTEN
   */
  async start(skipped: ReadonlySet<string> = new Set()): Promise<void> {
    this.#listeners = await openListeners(this.#prepared.settings, this.#openListener, skipped)
    for (const { url } of this.addresses) this.#deps.log.info('the HTTP API is served', { url })
  }

  /** Listens on one more address after `start`. Rejects with HTTP_LISTEN. */
  async listen(scheme: BoundAddress['scheme'], address: string): Promise<void> {
    const listener = await this.#openListener(scheme, address)
    this.#listeners = [...this.#listeners, listener]
  }

  #clientConnections(log: Logger): ClientConnections {
    const { metrics, clock, maxOpenFiles = openFileLimit() ?? Infinity } = this.#options
    const rejected = metrics.counter('http.refused_connections', 'Connections rejected by the per-client limit')
    const rejectionLog = new DeduplicatingLog(log, clock)
    const limit = (): number => this.#prepared.settings.limits.httpMaxConnsPerClient
    const onRejected = (client: string, hint: string): void => {
      rejected.add()
      const fields = { client, limit: limit(), hint }
      rejectionLog.log('warn', 'connection rejected: the client has too many open connections', client, fields)
    }
    return new ClientConnections({ limit, maxOpenFiles, clock, onRejected })
  }

  #listenerOpener(): OpenListener {
    const { metrics, log } = this.#deps
    const failed = metrics.counter('http.failed_handshakes', 'HTTPS connections that failed before the first request')
    const rejectionLog = new DeduplicatingLog(log, this.#options.clock)
    const handle = withSettledReads(this.#fastPath.handle, this.#deps)
    const handlers: ListenerHandlers = {
      request: (request, response) => {
        const { socket } = request
        handle(request, response)
        this.#connections.track(socket, response)
      },
      connections: this.#connections,
      failed: error => {
        rejectionLog.log('error', 'failed to serve an HTTP connection', error, { error })
      },
      handshakeFailed: (reason, client) => {
        failed.add()
        const certificateError = clientCertificateError(reason)
        if (certificateError === undefined) log.debug('a TLS handshake failed', { client, reason })
        else rejectionLog.log('warn', 'rejected HTTPS client', reason, { client, reason: certificateError })
      },
    }
    const certificates = this.#options.certificates ?? new CertificateReloader(this.#prepared.settings.tls.https)
    return listenerOpener(this.#prepared.settings, handlers, certificates)
  }

  /**
   * Handles a request that another agent forwarded to a cluster port. Rejects endpoints that are never forwarded with
   * 403 before reading the body. Enforces `block_endpoints`, and `allow_write_http_from` against the agent's address.
   */
  readonly serve: ApiListener = (request, response, port) => {
    this.#fastPath.serve(request, response, port)
  }

  /** The callers that flood this agent or exceed a limit. */
  problems(): readonly Problem[] {
    return [
      ...callerProblems(this.#floods.floods(), this.#limiter.exceededLimits(), this.#callers),
      ...this.#watchLimit.problems(this.#callers),
    ]
  }

  /** Applies the reloadable settings: `http_config`, limits and query times. Addresses and ports require a restart. */
  update(settings: Settings): void {
    this.#prepared = prepare(settings, this.#deps.log)
    this.clearCache()
  }

  /** Forgets the cached responses, after a change that advances no index. */
  clearCache(): void {
    this.#cache.clear()
  }

  /** Runs an in-process GET through the regular endpoints, without a socket. Rejects when `signal` is aborted. */
  get(path: string, signal: AbortSignal, callerName?: string): Promise<InternalResponse> {
    return this.#endpoints.local({ method: 'GET', target: path, callerName }, signal)
  }

  /**
   * Like `get`, for a PUT. Use it only for idempotent requests: a client agent may repeat it if the first server fails.
   */
  put(path: string, body: Buffer, signal: AbortSignal): Promise<InternalResponse> {
    return this.#endpoints.local({ method: 'PUT', target: path, body }, signal)
  }

  /** Destroys all connections, so that the requests in flight get no response. */
  dropConnections(): void {
    for (const { server } of this.#listeners) server.closeAllConnections()
  }

  /**
   * Stops accepting connections, ends blocking queries and resolves once all connections are closed. Destroys any that
   * remain after 5 s.
   */
  async close(): Promise<void> {
    if (this.#closing.signal.aborted) return
    this.#closing.abort()
    this.#deps.events.close()
    this.#connections.flushRejections()
    for (const { acceptor } of this.#listeners) acceptor?.close()
    const drainTimer = this.#options.clock.after(drainTime, () => {
      this.dropConnections()
    })
    const drained = Promise.all(
      this.#listeners.map(
        ({ server }) =>
          new Promise<void>(resolve => {
            server.close(() => {
              resolve()
            })
            server.closeIdleConnections()
          }),
      ),
    )
    this.#portsClosed.resolve()
    await drained
    drainTimer.cancel()
  }

  #access({ catalog, acl, clock }: HttpServerOptions): Pick<RouteDeps, 'permissions' | 'revocations'> {
    // A caller's secret already includes the agent's default token, so '' is the anonymous token.
    const callerOf = (secret: string): Caller | Promise<Caller> => this.#callers.of(secret, secret === '')
    const permissions = new PermissionWatch({ callerOf, catalog: acl === undefined ? undefined : catalog, clock })
    return { permissions, revocations: new Revocations(permissions, this.#callers, clock) }
  }

  /** Dependencies shared by reads of the local catalog and of views. */
  #readsDeps(
    knownLeader: () => boolean,
    memory: QueueMemory,
  ): Omit<ConstructorParameters<typeof ViewReads>[2], 'revocations'> {
    const { clock, random, metrics } = this.#options
    const blocked = metrics.gauge('http.blocked_queries', 'Blocking queries waiting for a change')
    let waiting = 0
    return {
      clock,
      cache: this.#cache,
      serializer: new BodySerializer(memory),
      random,
      cacheResponse: responseCacher(this.#cache, this.#callers, () => this.#prepared),
      settings: () => this.#prepared.settings,
      knownLeader,
      blocked: delta => {
        blocked.set((waiting += delta))
      },
    }
  }

  #createFastPath(fastPath: () => boolean): FastPath {
    return new FastPath({
      cache: this.#cache,
      floods: this.#floods,
      callerKey: (headers, isForwarded) => this.#cacheKeyPrefix(headers, isForwarded),
      fastPath,
      slowPath: (request, response, port) => {
        void this.#endpoints.run(request, response, port)
      },
      connections: this.#connections,
      commonHeaders: () => this.#prepared.common.length,
      unread: this.#deps.unread,
    })
  }

  #cacheKeyPrefix(headers: HeaderList, isForwarded: boolean): string | undefined {
    // If the default policies of two agents differ, the response depends on the caller's address.
    const { denies } = this.#prepared.guards
    if (denies ? this.#callers.serversAllow : isForwarded && headerValue(headers, needsDenyHeader) !== undefined)
      return undefined
    const callerKey = this.#callers.cacheKeyFromHeaders(headers, isForwarded)
    if (callerKey === undefined || !isForwarded) return callerKey
    return versionPrefix(consulOf(headerValue(headers, consulVersionHeader)), this.#prepared.settings) + callerKey
  }

  /** Returns a predicate, evaluated per request, for whether cached responses may be served. */
  #cacheCondition(knownLeader: () => boolean, viewReads: ViewReads | undefined): () => boolean {
    const { log } = this.#deps
    const readiness = new ReadinessGate(this.#deps)
    // Cached responses would bypass the request limits.
    const isLimited = (): boolean =>
      viewReads === undefined && this.#prepared.settings.limits.requestLimits.mode !== 'disabled'
    const isQuiet = (): boolean => !this.#closing.signal.aborted && !log.isDebugEnabled && !isLimited()
    return () => isQuiet() && knownLeader() && viewReads?.current !== false && readiness.now(this.#prepared.settings)
  }

  #eventLog({ agent, catalog, clock, eventFeed, internalEvents }: HttpServerOptions): EventLog {
    return new EventLog({
      feed: eventFeed ?? catalogFeed(catalog, clock),
      clock,
      node: () => this.#prepared.settings.nodeName,
      internal: internalEvents ?? (() => undefined),
      services: () => [...agent.services().values()].map(({ definition: { id, tags } }) => ({ id, tags })),
    })
  }

  #endpointDeps(): Omit<EndpointDeps, 'router' | 'viewReads'> {
    const { agent, catalog, forwarding, settings } = this.#deps
    const { secrets } = agent.expansion
    const isBootstrapped = (): boolean =>
      forwarding.servers !== undefined || isSecondary(settings()) || !catalog.loaded || catalog.aclBootstrap.has('done')
    return {
      ...this.#deps,
      prepared: () => this.#prepared,
      requestDuration: this.#requestDuration(),
      limiter: this.#limiter,
      watchLimit: this.#watchLimit,
      secrets,
      isBootstrapped,
    }
  }

  #requestDuration(): Distribution {
    return this.#deps.metrics.distribution(
      'http.request_seconds',
      'Response time in seconds, excluding blocking queries and forwarded requests',
      () => this.#fastPath.cachedCount,
    )
  }

  #registerMetrics(): void {
    const { metrics } = this.#deps
    metrics.counter('http.requests', 'Requests', () => this.#fastPath.requestCount)
    metrics.counter(
      'http.requests_from_cache',
      'Requests served from the response cache',
      () => this.#fastPath.cachedCount,
    )
    metrics.counter(
      'http.rate_limited_requests',
      'Requests over limits.request_limits or limits.rpc_rate',
      () => this.#limiter.exceeded,
    )
    metrics.counter(
      'http.throttled_requests',
      'Requests of a heavy caller that gave way to other callers',
      () => this.#floods.throttled,
    )
    metrics.gauge('http.connections', 'Open connections', () => this.#connections.open)
    metrics.gauge(
      'http.unread_bytes',
      'Bytes of large responses that clients have not read yet',
      () => this.#deps.unread.bytes,
    )
    metrics.gauge('http.cache_bytes', 'Size of the response cache in bytes', () => this.#cache.usage.bytes)
  }
}
