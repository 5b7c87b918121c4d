import { ServerResponse } from 'node:http'
import { localCredentialHeader } from '../../model/acl/local-credential.js'
import type { RpcPort } from '../../cluster/rpc/index.js'
import type { HeaderList } from '../header-list.js'
import type { FloodGuard } from '../limits/flood-guard.js'
import { acceptsGzip } from '../response/prepared-body.js'
import type { CachedResponse, ResponseCache } from '../reads/response-cache.js'
import { isAcceptedOn } from '../route.js'
import { writeComplete, type CompleteResponse } from './send.js'
import { hintsAtBrowser } from '../middleware/browsers.js'
import { tenancyHeaders } from '../middleware/tenancy.js'
import type { ClientConnections } from './client-connections.js'
import { PipelineQueue } from './pipeline-queue.js'
import type { UnreadResponses } from '../response/unread-responses.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'

interface FastPathDeps {
  readonly cache: ResponseCache
  readonly floods: Pick<FloodGuard, 'admit'>
  /** Returns the caller-specific prefix of the cache key, or undefined if it cannot be determined cheaply. */
  readonly callerKey: (headers: HeaderList, isForwarded: boolean) => string | undefined
  /** Whether cached responses may be used. False during shutdown and without a leader. */
  readonly fastPath: () => boolean
  /** `port` is the cluster port where a forwarded request arrived. */
  readonly slowPath: (request: ServedRequest, response: ServedResponse, port: RpcPort | undefined) => void
  readonly connections: Pick<ClientConnections, 'admit'>
  /** Number of leading items in a cached header list that are common to all responses. */
  readonly commonHeaders: () => number
  readonly unread: UnreadResponses
}

/**
 * Entry point for requests. Serves a GET with a valid cached response using one lookup, one comparison and one write.
 * Everything else goes to the endpoints.
 */
export class FastPath {
  readonly #deps: FastPathDeps
  readonly #pipeline = new PipelineQueue()
  /** Requests served from the cache, and all requests, since startup. */
  cachedCount = 0
  requestCount = 0

  constructor(deps: FastPathDeps) {
    this.#deps = deps
  }

  readonly handle = (request: ServedRequest, response: ServedResponse): void => {
    this.#enqueue(request, response, undefined)
  }

  /** Handles a forwarded request. Omits the common headers, which the forwarding agent adds. */
  readonly serve = (request: ServedRequest, response: ServedResponse, port: RpcPort): void => {
    this.#enqueue(request, response, port)
  }

  #enqueue(request: ServedRequest, response: ServedResponse, port: RpcPort | undefined): void {
    this.requestCount++
    const start = (): void => {
      if (!this.#deps.connections.admit(request, response)) return
      this.#deps.floods.admit(request, response, () => {
        if (request.method === 'GET' && this.#serveCached(request, response, port)) this.cachedCount++
        else this.#deps.slowPath(request, response, port)
      })
    }
    // The responses of a multiplexed connection have no order.
    if (response instanceof ServerResponse) this.#pipeline.enqueue(request.socket, response as ServerResponse, start)
    else start()
  }

  #serveCached(request: ServedRequest, response: ServedResponse, port: RpcPort | undefined): boolean {
    const found = this.#lookup(request.url ?? '', request.rawHeaders, port)
    if (found === undefined) return false
    // If there is no buffer space for the response, let the slow path reject the request.
    const { unread } = this.#deps
    const size = found.body.built.bytes.length
    if (!unread.fits(found.body, size)) return false
    writeComplete(response, found.status, found.headers, found.bytes)
    unread.track(response, found.body, size)
    return true
  }

  #lookup(target: string, requestHeaders: HeaderList, port: RpcPort | undefined): CacheHit | undefined {
    const callerKey = this.#deps.callerKey(requestHeaders, port !== undefined)
    if (callerKey === undefined) return undefined
    const cached = this.#deps.cache.response(callerKey + target)
    if (cached === undefined || !this.#deps.fastPath()) return undefined
    if (port !== undefined && !isAcceptedOn(cached.accepts, port)) return undefined
    const skipCount = port === undefined ? 0 : this.#deps.commonHeaders()
    const { gzip, needsSlowPath } = relevantHeaders(requestHeaders)
    if (needsSlowPath) return undefined
    const { body } = cached
    const small = !gzip || cached.gzip === 'small'
    const headers = small ? cached.plain : cached.gzip
    const bytes = small ? body.built.bytes : body.gzipped
    if (headers === undefined || bytes === undefined) return undefined
    return { status: body.built.status, headers: without(headers, skipCount), bytes, body }
  }
}

/** A cached response and its cache entry's body. */
interface CacheHit extends CompleteResponse, Pick<CachedResponse, 'body'> {}

/** Drops the first `count` items. */
const without = (headers: HeaderList, count: number): HeaderList => (count === 0 ? headers : headers.slice(count))

/**
 * Returns whether the client accepts gzip and whether a header requires the slow path. Scans the raw list, since
 * parsing all headers would cost more than the rest of the request.
 */
function relevantHeaders(raw: HeaderList): { readonly gzip: boolean; readonly needsSlowPath: boolean } {
  let gzip = false
  for (let i = 0; i < raw.length; i += 2) {
    const name = raw[i] ?? ''
    if (name.length === 15 && name.toLowerCase() === 'accept-encoding') gzip = acceptsGzip(raw[i + 1])
    else if (name.length === 13 && name.toLowerCase() === 'cache-control') return { gzip, needsSlowPath: true }
    else if (hintsAtBrowser(name, raw[i + 1])) return { gzip, needsSlowPath: true }
    else if (name.length === 18 && tenancyHeaders.has(name.toLowerCase())) return { gzip, needsSlowPath: true }
    else if (name.length === localCredentialHeader.length && name.toLowerCase() === localCredentialHeader)
      return { gzip, needsSlowPath: true }
  }
  return { gzip, needsSlowPath: false }
}
