import type { AgentApi } from '../../agent/index.js'
import { PermissionWatch } from '../../acl/store/index.js'
import { type CatalogReads, type CatalogWrites, type RemoteDatacenters, type UserEvent } from '../../catalog/index.js'
import {
  EventLog,
  catalogFeed,
  type EventFeed,
  type Membership,
  type ServerCoordinates,
  type ReadinessSource,
  type KeyringOperator,
} from '../../cluster/index.js'
import type { InternalResponse, ApiListener, BatchHandler } from '../../cluster/rpc/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import type { Caller } from '../../acl/model/access.js'
import { clientCertificateError } from '../../lib/net/certificates/certificate-errors.js'
import { isSecondary, type Settings } from '../../config/index.js'
import { CertificateReloader } from '../../lib/tls/index.js'
import { DeduplicatingLog, type Distribution, type LogHub, type Metrics } from '../../lib/telemetry/index.js'
import { ClientConnections } from './client-connections.js'
import { Callers, type AccessDeps } from '../access/caller.js'
import { Revocations } from '../access/revocations.js'
import type { AclEndpointDeps, Deps, LookUp, TemplateReports } from '../deps.js'
import type { WebUi } from '../web-ui.js'
import { Endpoints, type EndpointDeps } from './endpoint.js'
import type { Forwarding } from '../middleware/forwarding.js'
import { FastPath } from './fast-path.js'
import {
  listenerOpener,
  openListeners,
  type OpenListener,
  type BoundAddress,
  type Listener,
  type ListenerHandlers,
} from './listeners.js'
import { ViewReads } from './view-reads.js'
import { Readiness } from '../middleware/readiness.js'
import { RequestLimiter } from '../middleware/request-limits.js'
import { withSettledReads } from '../middleware/settled-reads.js'
import { createFilterWork } from '../reads/item-filter.js'
import { Reads } from '../reads/reads.js'
import { ResponseCache } from '../reads/response-cache.js'
import { responseCacher, versionPrefix, prepare, type Prepared } from './prepared.js'
import { Router } from './router.js'
import { allRoutes } from '../routes/index.js'
import { webUiRoutes } from '../routes/web-ui.js'
import { UnreadResponses, type UnreadLimits } from '../response/unread-responses.js'
import { createFragments } from '../reads/fragments-for.js'
import { BodySerializer } from '../response/body-serializer.js'
import { headerValue, type HeaderList } from '../header-list.js'
import { consulOf, consulVersionHeader } from '../middleware/forwarding.js'

export interface HttpServerOptions {
  readonly settings: Settings
  readonly agent: AgentApi
  readonly catalog: CatalogReads & CatalogWrites
  readonly membership: Membership
  /** Absent if ACLs are disabled. */
  readonly acl?: AclEndpointDeps | undefined
  /** ACL enforcement; absent if ACLs are disabled. */
  readonly access?: AccessDeps | undefined
  /** Absent if coordinates are not measured. */
  readonly places?: ServerCoordinates | undefined
  /** Failover targets for prepared queries; absent if there is no other datacenter. */
  readonly others?: RemoteDatacenters | undefined
  /** Cluster-wide keyring operations; absent if agent RPCs are plaintext or keyring requests are forwarded. */
  readonly keyrings?: KeyringOperator | undefined
  /** Source of user events. Defaults to the catalog's. */
  readonly eventFeed?: EventFeed | undefined
  /** Receives the internal events (`_name`) that this agent accepted. They are never listed. */
  readonly internalEvents?: ((event: UserEvent) => void) | undefined
  readonly logs: LogHub
  readonly metrics: Metrics
  readonly clock: Clock
  /** Returns a number in [0, 1), used to jitter blocking query timeouts. */
  readonly random: () => number
  /**
   * Whether local reads always reflect all acknowledged writes. True for an embedded store; false for etcd, where
   * `default` and `consistent` reads call `catalog.barrier()` first.
   */
  readonly alwaysCurrent: boolean
  /** Forwarding destinations; absent if there are no other agents. */
  readonly forward?: Forwarding
  /**
   * Milliseconds since the last contact with a leader. Called only while there is no known leader. Defaults to 0.
   */
  readonly lastContact?: () => number
  /** Reports whether writes would succeed and whether member statuses are current. Defaults to always true. */
  readonly standing?: ReadinessSource
  /** HTTPS certificates, reloaded by the caller. By default they are read from the files named in `settings`. */
  readonly certificates?: CertificateReloader | undefined
  /** Queries this agent's DNS server; absent if DNS is disabled. */
  readonly lookUp?: LookUp | undefined
  /** Looks up a name in this agent's DNS server, even if that does not listen. */
  readonly traceDns?: Deps['traceDns']
  readonly templates?: TemplateReports | undefined
  readonly problems?: Deps['problems']
  /** Absent if the web UI is disabled. */
  readonly page?: WebUi | undefined
  /** Overrides the default limits on large responses that clients have not read yet. */
  readonly unreadLimits?: UnreadLimits | undefined
}

export interface HttpServer {
  /**
   * Listens on all configured addresses, or on none if one fails.
   * @param skipped addresses not to bind
   * @throws MusterError HTTP_LISTEN
   */
  start(absent?: ReadonlySet<string>): Promise<void>
  /** Listens on one more address after `start`. Rejects with HTTP_LISTEN. */
  listen(scheme: BoundAddress['scheme'], address: string): Promise<void>
  /** The bound addresses, with the actual port if port 0 was configured. */
  readonly addresses: readonly BoundAddress[]
  /** Applies the reloadable settings: `http_config`, limits and query times. Addresses and ports require a restart. */
  update(settings: Settings): void
  /**
   * Handles a request that another agent forwarded to a cluster port. Rejects endpoints that are never forwarded with
   * 403 before reading the body. Enforces `block_endpoints`, and `allow_write_http_from` against the agent's address.
   */
  readonly serve: ApiListener
  /** Like `serve`, for batched requests. */
  readonly serveBatched: BatchHandler
  /** Runs an in-process GET through the regular endpoints, without a socket. Rejects when `signal` is aborted. */
  get(path: string, signal: AbortSignal): Promise<InternalResponse>
  /**
   * Like `get`, for a PUT. Use it only for idempotent requests: a client agent may repeat it if the first server fails.
   */
  put(path: string, body: Buffer, signal: AbortSignal): Promise<InternalResponse>
  /**
   * Stops accepting connections, ends blocking queries and resolves once all connections are closed. Destroys any that
   * remain after 5 s.
   */
  close(): Promise<void>
}

// Time that in-flight responses get to finish on shutdown, in milliseconds.
const drainTime = 5000
const alwaysWritable: ReadinessSource = {
  standing: () => Promise.resolve({ writable: true }),
  unheard: () => undefined,
}

/** Creates the HTTP API. It does not listen until {@link HttpServer.start} is called. */
export const createHttpServer = (options: HttpServerOptions): HttpServer => new AgentHttpServer(options)

class AgentHttpServer implements HttpServer {
  readonly #options: HttpServerOptions
  readonly #deps: Deps
  readonly #cache = new ResponseCache()
  readonly #closing = closingController()
  readonly #connections = new ClientConnections(() => this.#prepared.settings.limits.httpMaxConnsPerClient)
  readonly #fastPath: FastPath
  readonly #endpoints: Endpoints
  readonly #callers: Callers
  readonly #openListener: OpenListener
  #prepared: Prepared
  #listeners: readonly Listener[] = []

  constructor(options: HttpServerOptions) {
    const { settings, agent, catalog, membership, logs, metrics, clock } = options
    this.#options = options
    this.#callers = new Callers(options.access)
    const log = logs.root.child('http')
    const lastContact = (): number => Math.round(options.lastContact?.() ?? 0)
    const knownLeader = (): boolean => membership.leader() !== '' && lastContact() === 0
    const access = this.#access(options)
    const readsParts = { ...this.#readsDeps(knownLeader), revocations: access.revocations }
    const reads = new Reads({ ...readsParts, catalog, alwaysCurrent: options.alwaysCurrent, lastContact })
    this.#deps = {
      agent,
      catalog,
      membership,
      acl: options.acl,
      callers: this.#callers,
      ...access,
      places: options.places,
      others: options.others,
      keyrings: options.keyrings,
      logs,
      log,
      metrics,
      clock,
      random: options.random,
      reads,
      settings: () => this.#prepared.settings,
      events: this.#eventLog(options),
      filterWork: createFilterWork(),
      fragmentsFor: createFragments(() => this.#prepared.settings),
      closing: this.#closing.signal,
      forwarding: options.forward ?? {},
      lastContact,
      standing: options.standing ?? alwaysWritable,
      unread: new UnreadResponses(options.unreadLimits),
      ask: (request, signal) => this.#endpoints.local(request, signal),
      lookUp: options.lookUp,
      traceDns: options.traceDns,
      page: options.page,
      templates: options.templates,
      problems: options.problems,
    }
    this.#prepared = prepare(settings, this.#deps.log)
    const local = options.forward?.views && new ViewReads(this.#deps, options.forward.views, readsParts)
    const router = new Router([...allRoutes(this.#deps), ...webUiRoutes(this.#deps)])
    this.#endpoints = new Endpoints(this.#endpointDeps(), router, this.#callers, () => this.#prepared, local)
    this.#fastPath = new FastPath({
      cache: this.#cache,
      reader: (headers, isForwarded) => this.#cacheKeyPrefix(headers, isForwarded),
      fastPath: this.#cacheCondition(knownLeader, local),
      slowPath: (request, response, port) => {
        void this.#endpoints.run(request, response, port)
      },
      isRefused: socket => this.#connections.isRefused(socket),
      commonHeaders: () => this.#prepared.common.length,
      unread: this.#deps.unread,
    })
    this.#registerMetrics()
    this.#openListener = this.#listenerOpener()
  }

  get addresses(): readonly BoundAddress[] {
    return this.#listeners.map(({ address }) => address)
  }

  async start(absent: ReadonlySet<string> = new Set()): Promise<void> {
    this.#listeners = await openListeners(this.#prepared.settings, this.#openListener, absent)
    for (const { url } of this.addresses) this.#deps.log.info('the HTTP API is served', { url })
  }

  async listen(scheme: BoundAddress['scheme'], address: string): Promise<void> {
    const listener = await this.#openListener(scheme, address)
    this.#listeners = [...this.#listeners, listener]
  }

  #listenerOpener(): OpenListener {
    const { metrics, log } = this.#deps
    const refused = metrics.counter('http.refused_connections', 'Connections rejected by the per-client limit')
    const failed = metrics.counter('http.failed_handshakes', 'HTTPS connections that failed before the first request')
    const refusals = new DeduplicatingLog(log, this.#options.clock)
    const handlers: ListenerHandlers = {
      request: withSettledReads(this.#fastPath.handle, this.#deps),
      admit: socket => {
        if (this.#connections.admit(socket)) return true
        refused.add()
        const { remoteAddress: client = '' } = socket
        refusals.tell('warn', 'connection rejected: the client has too many open connections', client, {
          client,
          limit: this.#prepared.settings.limits.httpMaxConnsPerClient,
          hint: 'raise limits.http_max_conns_per_client',
        })
        return false
      },
      refuse: socket => {
        this.#connections.refuse(socket)
      },
      failed: error => {
        refusals.tell('error', 'failed to serve an HTTP connection', error, { error })
      },
      handshakeFailed: (reason, client) => {
        failed.add()
        const fault = clientCertificateError(reason)
        if (fault === undefined) log.debug('a TLS handshake failed', { client, reason })
        else refusals.tell('warn', 'rejected HTTPS client', reason, { client, reason: fault })
      },
    }
    const certificates = this.#options.certificates ?? new CertificateReloader(this.#prepared.settings.tls.https)
    return listenerOpener(this.#prepared.settings, handlers, certificates)
  }

  readonly serve: ApiListener = (request, response, port) => {
    this.#fastPath.serve(request, response, port)
  }

  readonly serveBatched: BatchHandler = (request, from) =>
    this.#fastPath.cached(request, from.port) ?? this.#endpoints.batched(request, from)

  update(settings: Settings): void {
    this.#prepared = prepare(settings, this.#deps.log)
    this.#cache.clear()
  }

  get(path: string, signal: AbortSignal): Promise<InternalResponse> {
    return this.#endpoints.local({ method: 'GET', target: path }, signal)
  }

  put(path: string, body: Buffer, signal: AbortSignal): Promise<InternalResponse> {
    return this.#endpoints.local({ method: 'PUT', target: path, body }, signal)
  }

  async close(): Promise<void> {
    if (this.#closing.signal.aborted) return
    this.#closing.abort()
    this.#deps.events.close()
    for (const { acceptor } of this.#listeners) acceptor?.close()
    const cut = this.#options.clock.after(drainTime, () => {
      for (const { server } of this.#listeners) server.closeAllConnections()
    })
    await Promise.all(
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
    cut.cancel()
  }

  #access({ catalog, acl, clock }: HttpServerOptions): Pick<Deps, 'permissions' | 'revocations'> {
    // A caller's secret already includes the agent's default token, so '' is the anonymous token.
    const callerOf = (secret: string): Caller | Promise<Caller> => this.#callers.of(secret, secret === '')
    const permissions = new PermissionWatch({ callerOf, catalog: acl === undefined ? undefined : catalog, clock })
    return { permissions, revocations: new Revocations(permissions, this.#callers, clock) }
  }

  /** Dependencies shared by reads of the local catalog and of views. */
  #readsDeps(knownLeader: () => boolean): Omit<ConstructorParameters<typeof ViewReads>[2], 'revocations'> {
    const { clock, random, metrics } = this.#options
    const blocked = metrics.gauge('http.blocked_queries', 'Blocking queries waiting for a change')
    let waiting = 0
    return {
      clock,
      cache: this.#cache,
      serializer: new BodySerializer(),
      random,
      cacheResponse: responseCacher(this.#cache, this.#callers, () => this.#prepared),
      settings: () => this.#prepared.settings,
      knownLeader,
      blocked: more => {
        blocked.set((waiting += more))
      },
    }
  }

  #cacheKeyPrefix(headers: HeaderList, isForwarded: boolean): string | undefined {
    const reader = this.#callers.readerWith(headers, isForwarded)
    if (reader === undefined || !isForwarded) return reader
    return versionPrefix(consulOf(headerValue(headers, consulVersionHeader)), this.#prepared.settings) + reader
  }

  /** Returns a predicate, evaluated per request, for whether cached responses may be served. */
  #cacheCondition(knownLeader: () => boolean, local: ViewReads | undefined): () => boolean {
    const { log } = this.#deps
    const readiness = new Readiness(this.#deps)
    // Cached responses would bypass the request limits.
    const isLimited = (): boolean =>
      local === undefined && this.#prepared.settings.limits.requestLimits.mode !== 'disabled'
    const isQuiet = (): boolean => !this.#closing.signal.aborted && !log.takesDebug && !isLimited()
    return () => isQuiet() && knownLeader() && local?.current !== false && readiness.now(this.#prepared.settings)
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

  #endpointDeps(): EndpointDeps {
    const { catalog, forwarding, metrics, settings } = this.#deps
    const limiter = new RequestLimiter(this.#deps)
    metrics.counter(
      'http.rate_limited_requests',
      'Requests over a rate of limits.request_limits',
      () => limiter.exceeded,
    )
    const isBootstrapped = (): boolean =>
      forwarding.servers !== undefined || isSecondary(settings()) || !catalog.loaded || catalog.aclBootstrap.has('done')
    return { ...this.#deps, took: this.#timing(), limiter, isBootstrapped }
  }

  #timing(): Distribution {
    return this.#deps.metrics.distribution(
      'http.request_seconds',
      'Response time in seconds, excluding blocking queries and forwarded requests',
      () => this.#fastPath.fast,
    )
  }

  #registerMetrics(): void {
    const { metrics } = this.#deps
    metrics.counter('http.requests', 'Requests', () => this.#fastPath.all)
    metrics.counter('http.requests_from_cache', 'Requests served from the response cache', () => this.#fastPath.fast)
    metrics.gauge('http.connections', 'Open connections', () => this.#connections.open)
    metrics.gauge(
      'http.unread_bytes',
      'Bytes of large responses that clients have not read yet',
      () => this.#deps.unread.bytes,
    )
    metrics.gauge('http.cache_bytes', 'Size of the response cache in bytes', () => this.#cache.held.bytes)
  }
}
