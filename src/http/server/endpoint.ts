import type { Caller } from '../../acl/model/access.js'
import { tokenForHeader, tokenHeader } from '../../acl/model/token-header.js'
import { unrestrictedCaller, checkAccessRequirements } from '../../acl/policy/index.js'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { consulVersions, type ConsulVersion } from '../../consul-version.js'
import type {
  InternalResponse,
  BatchSource,
  BatchedRequest,
  InternalRequest,
  RpcPort,
  CompleteResponse,
} from '../../cluster/rpc/index.js'
import { eitherSignal } from './either-signal.js'
import type { Distribution } from '../../lib/telemetry/index.js'
import { isAborted } from '../request/aborted.js'
import { type Callers, secretOf } from '../access/caller.js'
import { empty, headerText, text, type ApiResponse } from '../response/api-response.js'
import { acceptsGzip } from '../response/prepared-body.js'
import { headerValue } from '../header-list.js'
import { DisconnectSignals } from './disconnect-signals.js'
import type { Deps } from '../deps.js'
import {
  agentHeader,
  consulOf,
  consulVersionHeader,
  homeDestination,
  destination,
  isBatchable,
  notForwardableError,
  forwardedTarget,
  type Destination,
  type ForwardingInput,
} from '../middleware/forwarding.js'
import type { Prepared } from './prepared.js'
import { exchangeOf, batchedExchange, inProcessExchange, noBody, type Exchange } from './exchange.js'
import { Query } from '../request/query.js'
import { Readiness } from '../middleware/readiness.js'
import type { RequestLimiter } from '../middleware/request-limits.js'
import { ErrorResponses, type ErrorResponseDeps } from './error-responses.js'
import type { ViewReads } from './view-reads.js'
import { beginRequestLog, logRequest } from './request-log.js'
import {
  defaultBodyLimit,
  allowHeader,
  endpointAt,
  operationOf,
  isAcceptedOn,
  type ApiRequest,
  type Endpoint,
  type Operation,
  type Route,
} from '../route.js'
import type { Router } from './router.js'
import { finalizeResponse, flatten, send, type FlatResponse, type SendOptions } from './send.js'
import { rejectForeignScope, rejectTenancy } from '../middleware/tenancy.js'
import { MusterError, errorMessage } from '../../lib/errors.js'

/** A larger body would not fit in a batch even when compressed, so it is not worth compressing. */
const maxBatchedBytes = 1024 * 1024
const notBatchable = new MusterError('HTTP_TOO_LARGE', 'the response does not fit in a batch')

export interface EndpointDeps extends ErrorResponseDeps, Pick<Deps, 'closing' | 'forwarding' | 'unread'> {
  readonly agent: Pick<Deps['agent'], 'readiness'>
  readonly catalog: Pick<Deps['catalog'], 'loaded'>
  readonly limiter: RequestLimiter
  /** Records response times in seconds, excluding blocking queries and streams. */
  readonly took?: Distribution
}

/** Applies the common rules to a request, runs its endpoint and sends the response. Never rejects. */
export class Endpoints {
  readonly #deps: EndpointDeps
  readonly #router: Router
  readonly #prepared: () => Prepared
  readonly #readiness: Readiness
  readonly #disconnects: DisconnectSignals
  readonly #errors: ErrorResponses
  readonly #callers: Callers
  readonly #local: ViewReads | undefined

  /** @param local serves reads from views on a client agent */
  constructor(
    deps: EndpointDeps,
    router: Router,
    callers: Callers,
    prepared: () => Prepared,
    local: ViewReads | undefined,
  ) {
    this.#local = local
    this.#deps = deps
    this.#callers = callers
    this.#router = router
    this.#prepared = prepared
    this.#readiness = new Readiness(deps)
    this.#disconnects = new DisconnectSignals(deps.closing)
    this.#errors = new ErrorResponses(deps, callers)
  }

  /** Handles one request. `clusterPort` is where it arrived, if another agent forwarded it. */
  async run(request: IncomingMessage, response: ServerResponse, served: RpcPort | undefined): Promise<void> {
    const began = this.#deps.clock.monotonic()
    const requested = this.#parseTarget(
      request.url ?? '/',
      this.#disconnects.of(response),
      served && consulOf(request.headers[consulVersionHeader]),
    )
    if (this.#deps.log.takesDebug) logRequest(request, response, this.#deps, requested.route)
    let answer: ApiResponse | undefined
    try {
      answer = requested.atOnce ?? (await this.#dispatch(exchangeOf(request, response, served, this.#deps), requested))
    } catch (error) {
      if (isAborted(error)) response.destroy()
      else answer = this.#errors.of(request.method ?? 'GET', error, requested)
    }
    if (answer === undefined) return
    try {
      const packing = send(request, response, answer, this.#sendOptions(requested, served))
      if (packing !== undefined) await packing
      if (answer.kind !== 'stream' && !requested.query.has('index')) this.#observeDuration(began)
    } catch (error) {
      this.#deps.log.error('failed to send response', { path: requested.path, error: errorMessage(error) })
      response.destroy()
    }
  }

  /** Handles one request of a forwarded batch. See `BatchHandler`. */
  async batched(request: BatchedRequest, from: BatchSource): Promise<CompleteResponse | undefined> {
    const began = this.#deps.clock.monotonic()
    const requested = this.#parseTarget(
      request.target,
      this.#disconnects.of(from.response),
      consulOf(headerValue(request.headers, consulVersionHeader)),
    )
    if (requested.atOnce !== undefined) return undefined
    const finishLog = this.#deps.log.takesDebug
      ? beginRequestLog(request, from.response.req.socket, this.#deps, requested.route)
      : undefined
    const exchange = batchedExchange(request, from)
    let response: ApiResponse | undefined
    try {
      response = await this.#dispatch(exchange, requested)
    } catch (error) {
      if (isAborted(error)) throw error
      response = this.#errors.of(request.method, error, requested)
    }
    if (response === undefined) return undefined
    if (response.kind === 'stream') throw notBatchable
    const flat = flatten(response, requested.pretty)
    if (flat.bytes.length > maxBatchedBytes) throw notBatchable
    const whole = finalizeResponse(response, flat, [], acceptsGzip(exchange.header('accept-encoding')))
    this.#observeDuration(began)
    finishLog?.(flat.status)
    return whole
  }

  /**
   * Handles an in-process request with the same rules and endpoints, without a socket.
   * @throws the abort reason of `signal`
   */
  async local(own: InternalRequest, signal: AbortSignal): Promise<InternalResponse> {
    const { gone, release } = eitherSignal(signal, this.#deps.closing)
    const asked = { ...this.#parseTarget(own.target, () => gone), pretty: false }
    let flat: FlatResponse
    try {
      const response = asked.atOnce ?? (await this.#dispatch(inProcessExchange(own, gone), asked)) ?? empty()
      flat = flatten(response.kind === 'stream' ? streamNotAllowed : response, false)
      own.reserve?.(flat.bytes.length)
    } catch (error) {
      flat = flatten(this.#errors.of(own.method, error, asked), false)
    } finally {
      release()
    }
    signal.throwIfAborted()
    const { status, bytes, headers } = flat
    const hint = headerValue(headers, 'X-Muster-Hint')
    return {
      status,
      index: headerValue(headers, 'X-Consul-Index') ?? '',
      body: bytes.toString(),
      ...(hint !== undefined && { hint }),
      ...(headerValue(headers, 'X-Consul-Results-Filtered-By-ACLs') === 'true' && { isFiltered: true }),
    }
  }

  /** @param consul the version of the agent that forwarded the request */
  #parseTarget(target: string, gone: ParsedTarget['gone'], consul?: ConsulVersion): ParsedTarget {
    const prepared = this.#prepared()
    const { path, route } = this.#router.locate(target)
    const isRead = path.kind === 'ok'
    const query = new Query(isRead ? path.search : '')
    return {
      path: isRead ? path.decoded : '',
      query,
      pretty: prepared.settings.dev || query.has('pretty'),
      gone,
      url: target,
      consul: consul ?? consulVersions[prepared.settings.consulVersion],
      route,
      prepared,
      atOnce: isRead ? undefined : path.kind === 'bad' ? text(path.reason, 400) : empty(301, ['Location', path.to]),
    }
  }

  #sendOptions({ prepared, pretty, gone }: ParsedTarget, served: RpcPort | undefined): SendOptions {
    const { closing, unread } = this.#deps
    return { common: served === undefined ? prepared.common : [], pretty, last: closing.aborted, gone, unread }
  }

  #observeDuration(since: number): void {
    this.#deps.took?.observe((this.#deps.clock.monotonic() - since) / 1000)
  }

  /** Resolves to undefined if another agent's response has already been written. May also throw synchronously. */
  #dispatch(exchange: Exchange, parts: ParsedTarget): Promise<ApiResponse | undefined> | ApiResponse {
    const { path, query, route, prepared } = parts
    const { guards, settings } = prepared
    const { method, served } = exchange
    guards.checkPath(path)
    if (served === undefined) guards.browsers.check(method, exchange.header)
    const { endpoint, rest } = route === undefined ? noEndpoint : endpointAt(route, path)
    if (served !== undefined && (endpoint === undefined || !isAcceptedOn(endpoint.accepts, served)))
      throw notForwardableError(served)
    if (endpoint === undefined) return unknownPath(parts)
    if (method === 'OPTIONS') return empty(200, allowHeader(endpoint))
    const operation = operationOf(endpoint, method)
    if (operation === undefined) return text(`method ${method} not allowed`, 405, allowHeader(endpoint))
    if (method !== 'GET' && method !== 'HEAD') guards.checkWriter(exchange.client)
    if (served === undefined) rejectTenancy(path, query, exchange.header)
    // Also for forwarded requests, which an older agent has not checked.
    rejectForeignScope(path, query)
    const journey = { endpoint, query, served: served !== undefined, bodyDatacenter: '' }
    const elsewhere = destination(journey, this.#deps.forwarding, settings)
    const callerNow = (): Caller | Promise<Caller> => this.#authorize(exchange, query, rest, operation)
    const requested = { exchange, parts, endpoint, operation, rest, callerNow }
    if (elsewhere !== undefined) return this.#serveRemotely(requested, elsewhere)
    const limited = this.#deps.limiter.check(method, path, endpoint, settings)
    if (limited !== undefined) return limited
    const waiting = this.#readiness.check(endpoint, settings)
    return waiting === undefined
      ? this.#serveLocally(requested, journey)
      : waiting.then(() => this.#serveLocally(requested, journey))
  }

  /** Forwards the request unless a local view can serve it. */
  async #serveRemotely(requested: RequestContext, elsewhere: Destination): Promise<ApiResponse | undefined> {
    const { exchange, parts } = requested
    const local =
      exchange.method === 'GET'
        ? await this.#local?.answer(parts.route, requestOf(requested, unrestrictedCaller))
        : undefined
    return local ?? this.#forward(exchange, elsewhere, parts)
  }

  /** Serves the request unless it turns out to belong to another datacenter. */
  async #serveLocally(requested: RequestContext, journey: ForwardingInput): Promise<ApiResponse | undefined> {
    const { exchange, parts, endpoint, operation, rest, callerNow } = requested
    const { settings } = parts.prepared
    const bodyLimit = endpoint.bodyLimit?.(settings) ?? defaultBodyLimit
    const hasBody = exchange.method !== 'GET' && endpoint.uploads !== true
    let body: Buffer | undefined
    if (operation.home !== undefined) {
      body = hasBody ? await exchange.body(bodyLimit) : noBody
      const home = operation.home({ rest, body, secret: secretOf(parts.query, exchange.header) })
      const there = homeDestination(home, this.#deps.forwarding, settings)
      if (there !== undefined) return this.#forward(exchange, there, parts, hasBody ? body : undefined)
    }
    const found = callerNow()
    const caller = found instanceof Promise ? await found : found
    body ??= hasBody ? await exchange.body(bodyLimit) : noBody
    if (endpoint.datacenterOf !== undefined) {
      const bodyDatacenter = endpoint.datacenterOf(body)
      const named = destination({ ...journey, bodyDatacenter }, this.#deps.forwarding, settings)
      if (named !== undefined) return this.#forward(exchange, named, parts, body)
    }
    // Resolve the token again: it may have been revoked while a slow client sent the body.
    const sender = exchange.method === 'GET' || caller.unrestricted ? caller : callerNow()
    const response = operation.answer(
      requestOf(requested, sender instanceof Promise ? await sender : sender, body, bodyLimit),
    )
    // Awaiting the promise is faster than returning it.
    return response instanceof Promise ? await response : response
  }

  /**
   * Resolves the caller and checks that it may run the operation.
   * @throws MusterError ACL_NOT_FOUND, ACL_DENIED (403)
   */
  #authorize(
    { header, served }: Exchange,
    query: Query,
    rest: string,
    { needs, shows }: Operation,
  ): Caller | Promise<Caller> {
    if (!this.#callers.enforced || (needs === 'nothing' && shows === 'nothing secret')) return unrestrictedCaller
    const found = this.#callers.of(secretOf(query, header), served !== undefined)
    const checked = (caller: Caller): Caller => {
      checkAccessRequirements(caller, needs, { rest, query })
      return caller
    }
    return found instanceof Promise ? found.then(checked) : checked(found)
  }

  /**
   * Forwards the request, adding this agent's default token if it has none.
   * @throws MusterError if no agent at the destination is reachable
   */
  async #forward(
    exchange: Exchange,
    { upstreams, unreachable, home }: Destination,
    parts: ParsedTarget,
    body?: Buffer,
  ): Promise<ApiResponse | undefined> {
    const { settings, common } = this.#prepared()
    const { query, url } = parts
    const first = exchange.served === undefined
    const own = first ? this.#callers.defaultToken : ''
    const token = own !== '' && secretOf(query, exchange.header) === '' ? own : ''
    const response = await exchange.forward(upstreams, {
      target: forwardedTarget(url, settings, !first, home),
      mayBatch: first && isBatchable(exchange.method, parts),
      requestHeaders: [
        ...(first ? [agentHeader, headerText(settings.nodeName), consulVersionHeader, settings.consulVersion] : []),
        ...(token === '' ? [] : [tokenHeader, tokenForHeader(token)]),
      ],
      responseHeaders: first ? common : [],
      ...(body && { body }),
    })
    if (response === 'unreachable') throw unreachable()
    return response
  }
}

interface RequestContext {
  readonly exchange: Exchange
  readonly parts: ParsedTarget
  readonly endpoint: Endpoint
  readonly operation: Operation
  readonly rest: string
  readonly callerNow: ApiRequest['callerNow']
}

function requestOf(
  { exchange, parts, endpoint, operation, rest, callerNow }: RequestContext,
  caller: Caller,
  body: Buffer = noBody,
  bodyLimit = 0,
): ApiRequest {
  // Copy the fields one by one: spreading `parsed` takes 5% of the time of a small write.
  const { path, query, pretty, gone, url, consul } = parts
  return {
    path,
    query,
    pretty,
    gone,
    url,
    consul,
    method: exchange.method,
    rest,
    body,
    upload: () => exchange.upload(bodyLimit),
    accepts: endpoint.accepts,
    client: exchange.client,
    header: exchange.header,
    caller,
    callerNow,
    shows: operation.shows,
  }
}

function unknownPath({ consul, path }: ParsedTarget): ApiResponse {
  const body = consul.unknownPath(path)
  return body === '' ? empty(404) : text(body, 404)
}

const streamNotAllowed = text('this endpoint streams its response; request it separately', 400)
const noEndpoint = { endpoint: undefined, rest: '' }

/** A parsed request target, with the settings in effect when it arrived. */
interface ParsedTarget extends Pick<ApiRequest, 'path' | 'query' | 'pretty' | 'gone' | 'url' | 'consul'> {
  /** Undefined if no route matches. */
  readonly route: Route | undefined
  readonly prepared: Prepared
  /** The immediate response (400 or redirect) for a malformed or non-canonical path. */
  readonly atOnce: ApiResponse | undefined
}
