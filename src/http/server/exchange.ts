import { takeBufferedBody } from '../../lib/http/buffered-body.js'
import { mayBeFilteredHeader } from '../../model/acl/filter-headers.js'
import type { SocketEnds } from '../../model/acl/local-credential.js'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import type { BatchSource, BatchedRequest, InternalRequest, RequestRoute, RpcPort } from '../../cluster/rpc/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { peerAddress } from '../../lib/net/listen.js'
import { hintHeaders, text, type ApiResponse } from '../response/api-response.js'
import type { ResolvedProxyOptions } from '../middleware/forwarding.js'
import { readBody, readBodyChunks, tooLarge } from '../request/read-body.js'
import { headerValue } from '../header-list.js'

/** Abstracts the source of a request: a socket or this process. */
export interface ApiExchange {
  readonly method: string
  /** The cluster port where a forwarded request arrived; undefined for a direct client request. */
  readonly clusterPort: RpcPort | undefined
  readonly client: string | undefined
  /** Absent for a batched or in-process request. */
  readonly socket?: SocketEnds
  readonly header: (name: string) => string | undefined
  readonly body: (limit: number) => Promise<Buffer>
  readonly upload: (limit: number) => AsyncIterable<Buffer>
  /** Forwards the request. Resolves to undefined if the response has already been written. */
  readonly forward: (
    upstreams: RequestRoute,
    options: ResolvedProxyOptions,
  ) => Promise<ApiResponse | 'unreachable' | undefined>
}

/** Time that forwarded blocking queries get to finish when this agent shuts down, in milliseconds. */
const shutdownGraceMs = 500

/** Wraps a request that arrived over a socket. */
export function exchangeOf(
  request: IncomingMessage,
  response: ServerResponse,
  clusterPort: RpcPort | undefined,
  { clock, closing }: { readonly clock: Clock; readonly closing: AbortSignal },
): ApiExchange {
  return {
    method: request.method ?? 'GET',
    clusterPort,
    client: peerAddress(request.socket),
    socket: request.socket,
    header: name => headerOf(request, name),
    body: limit => readBody(request, limit),
    upload: limit => readBodyChunks(request, limit),
    forward: async (upstreams, options) => {
      const onClosing = (): void => {
        clock.after(shutdownGraceMs, () => {
          response.destroy()
        })
      }
      closing.addEventListener('abort', onClosing, { once: true })
      try {
        // A small body has arrived by the next microtask.
        await Promise.resolve()
        const body = options.body ?? takeBufferedBody(request)
        return (await upstreams.proxy(request, response, body === undefined ? options : { ...options, body }))
          ? undefined
          : 'unreachable'
      } finally {
        closing.removeEventListener('abort', onClosing)
      }
    },
  }
}

export const noBody = Buffer.alloc(0)

/** Wraps one request of a forwarded batch. One that needs further forwarding must be resent separately. */
export const batchedExchange = (
  { method, headers, body }: BatchedRequest,
  { port, address }: BatchSource,
): ApiExchange => ({
  method,
  clusterPort: port,
  client: address,
  header: name => headerValue(headers, name),
  body: limit => (body.length > limit ? Promise.reject(tooLarge(body.length, limit)) : Promise.resolve(body)),
  upload: () => Readable.from([body]),
  forward: () => Promise.resolve(undefined),
})

/** Wraps an in-process request, which `signal` cancels. */
export const inProcessExchange = (
  { method, body = noBody, headers: callerHeaders = [], reserve }: InternalRequest,
  signal: AbortSignal,
): ApiExchange => ({
  method,
  clusterPort: undefined,
  client: undefined,
  header: name => headerValue(callerHeaders, name),
  body: () => Promise.resolve(body),
  upload: () => Readable.from([body]),
  forward: async (upstreams, { target, mayDefer, requestHeaders: headers }) => {
    const response = await upstreams.request(
      { method, target, mayDefer, headers: [...callerHeaders, ...headers], reserve, ...(method === 'PUT' && { body }) },
      signal,
    )
    return response === undefined
      ? 'unreachable'
      : text(
          response.body,
          response.status,
          [
            ...(response.index === '' ? [] : ['X-Consul-Index', response.index]),
            ...(response.isFiltered === true ? ['X-Consul-Results-Filtered-By-ACLs', 'true'] : []),
            ...(response.mayBeFiltered === true ? [mayBeFilteredHeader, 'true'] : []),
            ...hintHeaders(response.hint),
          ],
          'application/json',
        )
  },
})

function headerOf(request: IncomingMessage, name: string): string | undefined {
  const value = request.headers[name]
  return Array.isArray(value) ? value.join(', ') : value
}
