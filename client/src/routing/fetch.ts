// `client.fetch`: the global `fetch` with the client's dispatcher, and what a dispatcher cannot do for it.
import type { Dispatcher } from 'undici'
import { AgentError } from '../agent-error.js'
import { isPlainObject } from '../arguments.js'
import { isFormData, isStream } from './dispatch-options.js'
import { isIdempotent, type RoutedOptions } from './dispatcher.js'
import { Failover } from './failover.js'
import { ServiceError } from './service-error.js'
import type { WatchedService } from './watched-service.js'

export interface FetchOptions extends Omit<RequestInit, 'method' | 'headers' | 'body' | 'signal'> {
  readonly method?: string | undefined
  readonly headers?: RequestInit['headers'] | undefined
  readonly body?: RequestInit['body'] | undefined
  readonly signal?: AbortSignal | null | undefined
  /** Whether a request that may have arrived is sent once more. Defaults to whether the method is idempotent. */
  readonly retry?: boolean | undefined
  /** For `https://`, the name that the instance's certificate must have. Defaults to the host of the URL. */
  readonly servername?: string | undefined
}

/** @throws ServiceError; AgentError if the instances are unknown; whatever the global `fetch` throws */
export async function fetchService(
  dispatcher: Dispatcher,
  serviceOf: (name: string) => WatchedService,
  input: string | URL | Request,
  options: FetchOptions,
): Promise<Response> {
  const request = typeof input === 'object' && 'url' in input ? input : undefined
  const url = serviceUrl(request?.url ?? (input as string | URL), options)
  const method = (options.method ?? request?.method ?? 'GET').toUpperCase()
  // Some libraries pass on a `retry` of their own, which is a number or an object.
  const mayRepeat = options.retry === true || (isIdempotent(method) && Boolean(options.retry ?? true))
  // The dispatcher gets each body as a stream that can be read only once, so a repeat needs another call.
  const body = options.body ?? (mayRepeat && request?.body ? await contentOf(request) : undefined)
  const isUpload = isStream(body)
  const redirect = options.redirect ?? request?.redirect ?? 'manual'
  const hidden =
    redirect === 'manual' && (isUpload || body instanceof Blob || isFormData(body)) ? hideRedirects() : undefined
  const failoverFor = (verb: string): Failover => new Failover(serviceOf(url.hostname), `the ${verb} request`)
  const failover = failoverFor(method)
  const { servername, signal = request?.signal } = options
  let requests = 0
  // Under Jest, `fetch` reduces the error to its text.
  let failure: unknown
  const onError = (error: unknown): void => {
    failure = error
  }
  const dispatch: Dispatcher['dispatch'] = (hop, handler) => {
    const isRedirect = requests++ > 0
    const to = isRedirect ? new URL(hop.origin ?? '') : url
    // A redirect to another host leaves the service.
    const again = isRedirect && to.host === url.host ? failoverFor(hop.method) : undefined
    const route = {
      url: to,
      failover: isRedirect ? again : failover,
      signal: signal ?? undefined,
      servername,
      isUpload,
      onError,
      mapStatus: hidden?.mapStatus,
    }
    const routed: RoutedOptions = { route, idempotent: mayRepeat, ...hop }
    return dispatcher.dispatch(routed, handler)
  }
  const init = Object.assign({}, ownValues(options), body !== undefined && { body, duplex: 'half' }, {
    redirect: hidden ? 'error' : redirect,
    dispatcher: { dispatch },
  })
  for (let isRepeat = false; ; isRepeat = true, requests = 0, failure = undefined) {
    try {
      const response = await fetch(input, init as RequestInit)
      return hidden?.restore(response) ?? response
    } catch (error) {
      if (!(failure instanceof ServiceError))
        throw failure instanceof AgentError ? failure : withoutSecrets(error, options)
      const { message, cause, code, instance } = failure
      // The instance that has sent the redirect has had the request.
      if (requests > 1) throw new ServiceError(message, { cause, instance, code: 'MAYBE_SENT' })
      if (code !== 'MAYBE_SENT' || isRepeat || !mayRepeat || body === undefined || isUpload) throw failure
    }
  }
}

/**
 * `fetch` holds a whole upload in memory unless its `redirect` is `error`. To use that mode and still return a
 * redirect, the redirect passes through `fetch` as status 200.
 */
function hideRedirects() {
  let status: number | undefined
  return {
    mapStatus: (found: number): number => {
      if ([301, 302, 303, 307, 308].includes(found)) status = found
      return status === undefined ? found : 200
    },
    restore: (response: Response): Response => {
      if (status === undefined) return response
      const { body, headers, statusText, url } = response
      return Object.defineProperty(new Response(body, { status, headers, statusText }), 'url', { value: url })
    },
  }
}

/** The errors do not quote the URL, which may contain a secret. */
function serviceUrl(input: string | URL, { body, servername }: FetchOptions): URL {
  const url = URL.parse(String(input))
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw new TypeError('fetch requires a URL whose host is the name of a service, such as "http://users/42"')
  if (url.port !== '') throw new TypeError('the URL of a service must not have a port; each instance has its own')
  if (url.username + url.password !== '')
    throw new TypeError('the URL of a service must not contain a user name or password; use the header "authorization"')
  if ((isPlainObject(body) || Array.isArray(body)) && !isStream(body))
    throw new TypeError('"body" cannot be an object or an array; use JSON.stringify')
  if (servername === undefined) return url
  if (url.protocol !== 'https:') throw new TypeError('"servername" requires an https:// URL')
  // With an empty name, Node.js would verify the instance's address instead.
  if (typeof servername !== 'string' || servername === '') throw new TypeError('"servername" must be a host name')
  return url
}

/** A `Request` as the options has its values in getters, which a copy would lose. */
function ownValues(options: unknown): object {
  if (isPlainObject(options)) return options
  if (!(options instanceof Request)) throw new TypeError('fetch reads its options only from an object')
  const { method, headers, signal } = options
  return { method, headers, signal }
}

/** Resolves with undefined if the body was made from a stream, which the Fetch standard rejects in this mode. */
async function contentOf(request: Request): Promise<ArrayBuffer | undefined> {
  try {
    return await new Request(request, { method: 'POST', mode: 'no-cors' }).arrayBuffer()
  } catch {
    return undefined
  }
}

/** The errors of `Headers` quote the value. */
function withoutSecrets(error: unknown, { headers }: FetchOptions): unknown {
  try {
    new Headers(headers)
    return error
  } catch {
    return new TypeError('the name or value of a header is invalid')
  }
}
