import type { Caller } from '../../model/acl/access.js'
import type { ApiResponse } from '../response/api-response.js'
import type { Prepared } from './prepared.js'
import { noBody, type ApiExchange } from './exchange.js'
import type { ApiRequest, Endpoint, Operation, Route } from '../route.js'
import { requestCause } from './request-cause.js'

export interface RequestContext {
  readonly exchange: ApiExchange
  readonly parsed: ParsedTarget
  readonly endpoint: Endpoint
  readonly operation: Operation
  readonly rest: string
  readonly reauthorize: ApiRequest['reauthorize']
}

export function requestOf(
  { exchange, parsed, endpoint, operation, rest, reauthorize }: RequestContext,
  caller: Caller,
  body: Buffer = noBody,
  bodyLimit = 0,
): ApiRequest {
  // Copy the fields one by one: spreading `parsed` takes 5% of the time of a small write.
  const { path, query, pretty, abortSignal, url, consul } = parsed
  return {
    path,
    query,
    pretty,
    abortSignal,
    isClientWaiting: exchange.isClientWaiting,
    url,
    consul,
    method: exchange.method,
    rest,
    body,
    upload: () => exchange.upload(bodyLimit),
    accepts: endpoint.accepts,
    client: exchange.client,
    socket: exchange.socket,
    header: exchange.header,
    caller,
    reauthorize,
    cause: () => requestCause(exchange, parsed.route?.path ?? '', caller),
    filtersBy: operation.filtersBy,
    reads: operation.reads,
  }
}

/** A parsed request target, with the settings in effect when it arrived. */
export interface ParsedTarget extends Pick<ApiRequest, 'path' | 'query' | 'pretty' | 'abortSignal' | 'url' | 'consul'> {
  /** Undefined if no route matches. */
  readonly route: Route | undefined
  readonly prepared: Prepared
  /** The immediate response (400 or redirect) for a malformed or non-canonical path. */
  readonly earlyResponse: ApiResponse | undefined
}
