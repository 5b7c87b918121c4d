import type { Caller } from '../../model/acl/access.js'
import { leaderlessFor } from '../../model/leader-headers.js'
import { mayBeFilteredHeader } from '../../model/acl/filter-headers.js'
import { acceptsLocalCredential, localCredentialHeader } from '../../model/acl/local-credential.js'
import { tokenForHeader, tokenHeader } from '../../model/acl/token-header.js'
import { unrestrictedCaller, checkAccessRequirements } from '../../policy/index.js'
import { consulVersions, type ConsulVersion } from '../../consul-version.js'
import { isBlockingQuery, type InternalResponse, type InternalRequest, type RpcPort } from '../../cluster/rpc/index.js'
import { decisionHeader } from '../../cluster/index.js'
import type { Distribution } from '../../lib/telemetry/index.js'
import { isAbortError } from '../request/aborted.js'
import { checkAgentWrite } from '../access/bound-tokens.js'
import { secretOf } from '../access/caller.js'
import { empty, headerText, text, type ApiResponse } from '../response/api-response.js'
import { headerValue } from '../header-list.js'
import { DisconnectSignals } from './disconnect-signals.js'
import type { RouteDeps } from '../deps.js'
import {
  agentHeader,
  consulOf,
  consulVersionHeader,
  homeDestination,
  destination,
  isForOtherAgent,
  isOwnNode,
  notForwardableError,
  forwardedTarget,
  type ForwardDestination,
  type ForwardingInput,
} from '../middleware/forwarding.js'
import { needsDenyHeader, notDenyingError } from '../middleware/guards.js'
import { requestFromNode } from './node-requests.js'
import type { Prepared } from './prepared.js'
import { exchangeOf, inProcessExchange, noBody, type ApiExchange } from './exchange.js'
import { RequestQuery } from '../request/query.js'
import { callerKey } from '../limits/caller-key.js'
import { isEssential } from '../limits/essential-requests.js'
import { dropAgentHeaders } from '../middleware/agent-headers.js'
import { ReadinessGate } from '../middleware/readiness.js'
import type { RequestLimiter } from '../limits/request-limits.js'
import { ErrorResponses, type ErrorResponseDeps } from './error-responses.js'
import type { ViewReads } from './view-reads.js'
import { logRequest } from './request-log.js'
import { defaultBodyLimit, allowHeader, endpointAt, operationOf, isAcceptedOn } from '../route.js'
import type { Router } from './router.js'
import { flatten, send, type FlatResponse, type SendOptions } from './send.js'
import { rejectForeignScope, rejectTenancy } from '../middleware/tenancy.js'
import { errorMessage } from '../../lib/errors.js'
import { requestOf, type ParsedTarget, type RequestContext } from './request-context.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'
import type { WatchLimit } from '../limits/watch-limit.js'

export interface EndpointDeps extends ErrorResponseDeps, Pick<RouteDeps, 'closing' | 'forwarding' | 'unread'> {
  readonly router: Router
  readonly prepared: () => Prepared
  /** Serves reads from views on a client agent. */
  readonly viewReads: ViewReads | undefined
  readonly agent: Pick<RouteDeps['agent'], 'readiness'>
  readonly catalog: Pick<RouteDeps['catalog'], 'loaded'>
  readonly limiter: RequestLimiter
  readonly watchLimit: WatchLimit
  /** Records response times in seconds, excluding blocking queries and streams. */
  readonly requestDuration?: Distribution
}

/** Applies the common rules to a request, runs its endpoint and sends the response. Never rejects. */
export class Endpoints {
  readonly #deps: EndpointDeps

  readonly #readiness: ReadinessGate
  readonly #disconnects: DisconnectSignals
  readonly #errors: ErrorResponses

  constructor(deps: EndpointDeps) {
    this.#deps = deps
    this.#readiness = new ReadinessGate(deps)
    this.#disconnects = new DisconnectSignals(deps.closing, deps.clock)
    this.#errors = new ErrorResponses(deps)
  }

  /** Handles one request. `clusterPort` is where it arrived, if another agent forwarded it. */
  async run(request: ServedRequest, response: ServedResponse, clusterPort: RpcPort | undefined): Promise<void> {
    const startedAt = this.#deps.clock.monotonic()
    if (clusterPort === undefined) dropAgentHeaders(request)
    const requested = this.#parseTarget(
      request.url ?? '/',
      this.#disconnects.of(response),
      clusterPort && consulOf(request.headers[consulVersionHeader]),
    )
    if (this.#deps.log.isDebugEnabled) logRequest(request, response, this.#deps, requested.route)
    let result: ApiResponse | undefined
    try {
      result =
        requested.earlyResponse
        ?? this.#errors.masked(
          await this.#dispatch(exchangeOf(request, response, clusterPort, this.#disconnects), requested),
        )
    } catch (error) {
      if (isAbortError(error)) response.destroy()
      else result = this.#errors.of(request.method ?? 'GET', error, requested)
    }
    if (result === undefined || (response.destroyed && result.kind !== 'stream')) return
    try {
      const compressing = send(request, response, result, this.#sendOptions(requested, clusterPort))
      if (compressing !== undefined) await compressing
      if (result.kind !== 'stream' && !requested.query.has('index')) this.#observeDuration(startedAt)
    } catch (error) {
      this.#deps.log.error('failed to send response', { path: requested.path, error: errorMessage(error) })
      response.destroy()
    }
  }

  /**
   * Handles an in-process request with the same rules and endpoints, without a socket.
   * @throws the abort reason of `signal`
   */
  async local(own: InternalRequest, signal: AbortSignal): Promise<InternalResponse> {
    const { abortSignal, release } = this.#disconnects.inProcess(signal)
    const parsed = Object.assign(
      this.#parseTarget(own.target, () => abortSignal),
      { pretty: false },
    )
    let flat: FlatResponse
    try {
      const response =
        parsed.earlyResponse ?? (await this.#dispatch(inProcessExchange(own, abortSignal, signal), parsed)) ?? empty()
      flat = flatten(response.kind === 'stream' ? streamNotAllowed : response, false)
      own.reserve?.(flat.bytes.length)
    } catch (error) {
      signal.throwIfAborted()
      flat = flatten(abortSignal.aborted ? stopping : this.#errors.of(own.method, error, parsed), false)
    } finally {
      release()
    }
    signal.throwIfAborted()
    const { status, bytes, headers } = flat
    const hint = headerValue(headers, 'X-Muster-Hint')
    const warning = headerValue(headers, 'X-Muster-Warning')
    return {
      status,
      index: headerValue(headers, 'X-Consul-Index') ?? '',
      body: bytes.toString(),
      ...(hint !== undefined && { hint }),
      ...(warning !== undefined && { warning }),
      ...leaderlessFor(name => headerValue(headers, name)),
      ...(headerValue(headers, 'X-Consul-Results-Filtered-By-ACLs') === 'true' && { isFiltered: true }),
      ...(headerValue(headers, mayBeFilteredHeader) === 'true' && { mayBeFiltered: true }),
    }
  }

  /** @param consul the version of the agent that forwarded the request */
  #parseTarget(target: string, abortSignal: ParsedTarget['abortSignal'], consul?: ConsulVersion): ParsedTarget {
    const prepared = this.#deps.prepared()
    const { path, route } = this.#deps.router.locate(target)
    const isValid = path.kind === 'ok'
    const query = new RequestQuery(isValid ? path.search : '')
    return {
      path: isValid ? path.decoded : '',
      query,
      pretty: prepared.settings.dev || query.has('pretty'),
      abortSignal,
      url: target,
      consul: consul ?? consulVersions[prepared.settings.consulVersion],
      route,
      prepared,
      earlyResponse: isValid
        ? undefined
        : path.kind === 'bad'
          ? text(path.reason, 400)
          : empty(301, ['Location', path.to]),
    }
  }

  #sendOptions({ prepared, pretty, abortSignal }: ParsedTarget, clusterPort: RpcPort | undefined): SendOptions {
    const { closing, unread } = this.#deps
    return {
      common: clusterPort === undefined ? prepared.common : [],
      pretty,
      closeConnection: closing.aborted,
      abortSignal,
      unread,
    }
  }

  #observeDuration(since: number): void {
    this.#deps.requestDuration?.observe((this.#deps.clock.monotonic() - since) / 1000)
  }

  /** Resolves to undefined if another agent's response has already been written. May also throw synchronously. */
  #dispatch(exchange: ApiExchange, parsed: ParsedTarget): Promise<ApiResponse | undefined> | ApiResponse {
    const { path, query, route, prepared } = parsed
    const { guards, settings } = prepared
    const { method, clusterPort } = exchange
    guards.checkPath(path)
    if (clusterPort === undefined) guards.browsers.check(method, exchange.header)
    const { endpoint, rest } = route === undefined ? noEndpoint : endpointAt(route, path)
    if (clusterPort !== undefined && (endpoint === undefined || !isAcceptedOn(endpoint.accepts, clusterPort)))
      throw notForwardableError(clusterPort)
    if (clusterPort !== undefined && endpoint?.servesExternalNodes && isOwnNode(query.first('node'), settings))
      throw notForwardableError(clusterPort)
    if (endpoint === undefined) return unknownPath(parsed)
    if (method === 'OPTIONS') return empty(200, allowHeader(endpoint))
    const operation = operationOf(endpoint, method)
    if (operation === undefined) return text(`method ${method} not allowed`, 405, allowHeader(endpoint))
    if (method !== 'GET' && method !== 'HEAD') guards.checkWriter(exchange.client)
    if (clusterPort === undefined) guards.checkBootstrap(path, exchange)
    else if (!guards.denies && exchange.header(needsDenyHeader) !== undefined) throw notDenyingError()
    if (clusterPort === undefined) rejectTenancy(path, query, exchange.header)
    rejectForeignScope(path, query)
    const routing = { endpoint, query, isForwarded: clusterPort !== undefined, bodyDatacenter: '' }
    const remote = destination(routing, this.#deps.forwarding, settings)
    const reauthorize = (): Caller | Promise<Caller> => this.#authorize(requested, decided)
    const requested: RequestContext = { exchange, parsed, endpoint, operation, rest, reauthorize }
    const decided = this.#decidedCaller(requested)
    if (remote !== undefined) return this.#serveRemotely(requested, remote)
    if (isForOtherAgent(routing, settings))
      return (
        this.#deps.limiter.checkForwarded(path, () => callerOf(exchange, query))
        ?? requestFromNode(this.#deps.forwarding, this.#deps.callers, requested)
      )
    const limited = this.#deps.limiter.checkHandled(method, path, endpoint, settings, () => callerOf(exchange, query))
    if (limited !== undefined) return limited
    const waiting = this.#readiness.check(endpoint, settings)
    return waiting === undefined
      ? this.#serveLocally(requested, routing)
      : waiting.then(() => this.#serveLocally(requested, routing))
  }

  /** Forwards the request unless a local view can serve it. */
  async #serveRemotely(requested: RequestContext, remote: ForwardDestination): Promise<ApiResponse | undefined> {
    const { exchange, parsed } = requested
    const local =
      exchange.method === 'GET'
        ? await this.#deps.viewReads?.respond(parsed.route, requestOf(requested, unrestrictedCaller))
        : undefined
    if (local !== undefined) return local
    const limited = this.#deps.limiter.checkForwarded(parsed.path, () => callerOf(exchange, parsed.query))
    return limited ?? this.#forward(exchange, remote, parsed)
  }

  /** Serves the request unless it turns out to belong to another datacenter. */
  async #serveLocally(requested: RequestContext, routing: ForwardingInput): Promise<ApiResponse | undefined> {
    const { exchange, parsed, endpoint, operation, rest, reauthorize } = requested
    const { settings } = parsed.prepared
    const bodyLimit = endpoint.bodyLimit?.(settings) ?? defaultBodyLimit
    const hasBody = exchange.method !== 'GET' && endpoint.uploads !== true
    let body: Buffer | undefined
    if (operation.home !== undefined) {
      body = hasBody ? await exchange.body(bodyLimit) : noBody
      const home = operation.home({ rest, body, secret: secretOf(parsed.query, exchange.header) })
      const homeServers = homeDestination(home, this.#deps.forwarding, settings)
      if (homeServers !== undefined) return this.#forward(exchange, homeServers, parsed, hasBody ? body : undefined)
    }
    const found = reauthorize()
    const caller = found instanceof Promise ? await found : found
    body ??= hasBody ? await exchange.body(bodyLimit) : noBody
    if (endpoint.datacenterOf !== undefined) {
      const bodyDatacenter = endpoint.datacenterOf(body)
      const named = destination({ ...routing, bodyDatacenter }, this.#deps.forwarding, settings)
      if (named !== undefined) return this.#forward(exchange, named, parsed, body)
    }
    // Resolve the token again: it may have been revoked while a slow client sent the body.
    const sender = exchange.method === 'GET' || caller.unrestricted ? caller : reauthorize()
    // Not awaited: this function would retain its variables while the handler waits.
    return operation.handler(requestOf(requested, sender instanceof Promise ? await sender : sender, body, bodyLimit))
  }

  /** @throws MusterError ACL_DENIED (403) if the request carries a decision that is not valid for it */
  #decidedCaller({ exchange: { method, header }, parsed, endpoint }: RequestContext): Caller | undefined {
    const isAboutThisNode = endpoint.accepts === 'own-node' && endpoint.servesExternalNodes !== true
    const decision = isAboutThisNode ? header(decisionHeader) : undefined
    return decision === undefined
      ? undefined
      : this.#deps.forwarding.decisions?.accept(decision, { method, target: parsed.url })
  }

  /**
   * Resolves the caller and checks that it may run the operation.
   * @throws MusterError ACL_NOT_FOUND, ACL_DENIED (403)
   */
  #authorize(
    { exchange, parsed, rest, endpoint, operation }: RequestContext,
    decided: Caller | undefined,
  ): Caller | Promise<Caller> {
    const { method, header, clusterPort } = exchange
    const { path, query, prepared } = parsed
    const { requires, filtersBy } = operation
    if (!this.#deps.callers.enforced || (requires === 'nothing' && filtersBy === 'nothing')) return unrestrictedCaller
    const secret = secretOf(query, header)
    const isLocal =
      secret === ''
      && clusterPort === undefined
      && this.#deps.callers.isLocalCredential(header(localCredentialHeader))
      && acceptsLocalCredential(path)
    const found = isLocal
      ? this.#deps.callers.ofLocalCredential(this.#deps.clock)
      : (decided ?? this.#deps.callers.of(secret, clusterPort !== undefined))
    const checked = (caller: Caller): Caller => {
      if (this.#deps.callers.serversAllow && clusterPort === undefined && prepared.guards.reliesOnDeny(exchange.client))
        throw notDenyingError()
      checkAccessRequirements(caller, requires, { rest, query })
      checkAgentWrite(caller, { method, query }, endpoint, prepared.settings.nodeName)
      return caller
    }
    return found instanceof Promise ? found.then(checked) : checked(found)
  }

  /**
   * Forwards the request, adding this agent's default token if it has none.
   * @throws MusterError if no agent at the destination is reachable
   */
  async #forward(
    exchange: ApiExchange,
    { upstreams, unreachable, home }: ForwardDestination,
    parsed: ParsedTarget,
    body?: Buffer,
  ): Promise<ApiResponse | undefined> {
    const { settings, common, guards } = this.#deps.prepared()
    const { query, url } = parsed
    const isFirstHop = exchange.clusterPort === undefined
    const own = isFirstHop ? this.#deps.callers.defaultToken : ''
    const token = own !== '' && secretOf(query, exchange.header) === '' ? own : ''
    const options = {
      target: forwardedTarget(parsed, settings, !isFirstHop, home),
      mayDefer: upstreams === this.#deps.forwarding.servers && exchange.method === 'GET' && !isEssential(parsed.path),
      requestHeaders: [
        ...(isFirstHop
          ? [agentHeader, headerText(settings.nodeName), consulVersionHeader, settings.consulVersion]
          : []),
        ...(isFirstHop ? guards.denyHeaders(exchange.client) : []),
        ...(token === '' ? [] : [tokenHeader, tokenForHeader(token)]),
      ],
      responseHeaders: isFirstHop ? common : [],
      ...(body && { body }),
    }
    const forward = () => exchange.forward(upstreams, options)
    const response = await (isBlockingQuery(exchange.method, url)
      ? this.#deps.watchLimit.run(callerOf(exchange, query), forward)
      : forward())
    if (response === 'unreachable') throw unreachable()
    return response
  }
}

const callerOf = ({ client, callerName, header }: ApiExchange, query: RequestQuery): string =>
  callerName ?? callerKey(client, secretOf(query, header))

function unknownPath({ consul, path }: ParsedTarget): ApiResponse {
  const body = consul.unknownPath(path)
  return body === '' ? empty(404) : text(body, 404)
}

const streamNotAllowed = text('this endpoint streams its response; request it separately', 400)
const stopping = text('the agent is stopping', 503)
const noEndpoint = { endpoint: undefined, rest: '' }
