import { takeBufferedBody } from '../../lib/http/buffered-body.js'
import { leaderlessHeaders } from '../../model/leader-headers.js'
import { mayBeFilteredHeader } from '../../model/acl/filter-headers.js'
import type { SocketEnds } from '../../model/acl/local-credential.js'
import { Readable } from 'node:stream'
import type { InternalRequest, RequestRoute, RpcPort } from '../../cluster/rpc/index.js'
import { peerAddress } from '../../lib/net/listen.js'
import { hintHeaders, text, type ApiResponse } from '../response/api-response.js'
import type { ResolvedProxyOptions } from '../middleware/forwarding.js'
import { readBody, readBodyChunks } from '../request/read-body.js'
import { headerValue } from '../header-list.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'
import type { DisconnectSignals } from './disconnect-signals.js'
import type { AbortSignalLike } from '../../lib/async/light-signal.js'

/** Abstracts the source of a request: a socket or this process. */
export interface ApiExchange {
  readonly method: string
  /** The cluster port where a forwarded request arrived; undefined for a direct client request. */
  readonly clusterPort: RpcPort | undefined
  readonly client: string | undefined
  readonly callerName?: InternalRequest['callerName']
  /** Absent for an in-process request. */
  readonly socket?: SocketEnds
  readonly header: (name: string) => string | undefined
  readonly isClientWaiting: () => boolean
  readonly body: (limit: number) => Promise<Buffer>
  readonly upload: (limit: number) => AsyncIterable<Buffer>
  /** Forwards the request. Resolves to undefined if the response has already been written. */
  readonly forward: (
    upstreams: RequestRoute,
    options: ResolvedProxyOptions,
  ) => Promise<ApiResponse | 'unreachable' | undefined>
}

/** Wraps a request that arrived over a socket. */
export function exchangeOf(
  request: ServedRequest,
  response: ServedResponse,
  clusterPort: RpcPort | undefined,
  { forwarded }: DisconnectSignals,
): ApiExchange {
  return {
    method: request.method ?? 'GET',
    clusterPort,
    client: peerAddress(request.socket),
    socket: request.socket,
    header: name => headerOf(request, name),
    isClientWaiting: () => !response.destroyed,
    body: limit => readBody(request, limit),
    upload: limit => readBodyChunks(request, limit),
    forward: async (upstreams, options) => {
      const id = forwarded.add(response)
      try {
        // A small body has arrived by the next microtask.
        await Promise.resolve()
        const body = options.body ?? takeBufferedBody(request)
        return (await upstreams.proxy(request, response, body === undefined ? options : { ...options, body }))
          ? undefined
          : 'unreachable'
      } finally {
        forwarded.delete(id)
      }
    },
  }
}

export const noBody = Buffer.alloc(0)

/** Wraps an in-process request, which `signal` cancels. `caller` is the signal without the server's shutdown. */
export const inProcessExchange = (
  { method, body = noBody, headers: callerHeaders = [], reserve, callerName }: InternalRequest,
  signal: AbortSignalLike,
  caller: AbortSignalLike,
): ApiExchange => ({
  method,
  clusterPort: undefined,
  client: undefined,
  callerName,
  header: name => headerValue(callerHeaders, name),
  isClientWaiting: () => !caller.aborted,
  body: () => Promise.resolve(body),
  upload: () => Readable.from([body]),
  forward: async (upstreams, { target, mayDefer, requestHeaders: headers }) => {
    const response = await upstreams.request(
      {
        method,
        target,
        mayDefer,
        headers: [...callerHeaders, ...headers],
        reserve,
        ...(method === 'PUT' && { body }),
      },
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
            ...leaderlessHeaders(response.leaderlessMs),
            ...hintHeaders(response.hint),
            ...(response.warning === undefined ? [] : ['X-Muster-Warning', response.warning]),
          ],
          'application/json',
        )
  },
})

function headerOf(request: ServedRequest, name: string): string | undefined {
  const value = request.headers[name]
  return Array.isArray(value) ? value.join(', ') : value
}
