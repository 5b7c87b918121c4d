// Sends each HTTP request to an instance of the service that its host names. undici does everything else.
import { Readable } from 'node:stream'
import type { SecureContext } from 'node:tls'
import type { Dispatcher } from 'undici'
import { onAbort } from '../on-abort.js'
import { AttemptHandler, type AttemptFailure } from './attempt-handler.js'
import { adapted, isStream } from './dispatch-options.js'
import { Failover } from './failover.js'
import { instancePools, type InstancePools } from './instance-pools.js'
import { fail, lazyDispatcher, type ServiceDispatcher } from './lazy-dispatcher.js'
import type { WatchedService } from './watched-service.js'

/** What is known about a request beyond undici's options. `client.fetch` knows more than the dispatcher. */
export interface Route {
  readonly url?: URL
  /** Undefined if the host is no service. */
  readonly failover: Failover | undefined
  readonly signal: AbortSignal | undefined
  /** Whether the caller sends the body at its own pace. */
  readonly isUpload: boolean
  readonly servername?: string | undefined
  /** Returns the status that the caller gets. */
  readonly mapStatus?: ((status: number) => number) | undefined
  readonly onError?: (error: unknown) => void
}

export interface RoutedOptions extends Dispatcher.DispatchOptions {
  readonly route?: Route
  readonly signal?: unknown
}

/** RFC 9110, section 9.2.2. */
export const isIdempotent = (method: string): boolean => ['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE'].includes(method)

/** `localhost`, an address, a host with a port, and a name such as `example.com` are no services. */
const namesService = ({ hostname, port }: URL): boolean =>
  port === '' && /^(?!localhost$)[^.[]+$|\.(?:service|query)\../.test(hostname)

export const serviceDispatcher = (
  serviceOf: (name: string) => WatchedService,
  secureContext: SecureContext | undefined,
): ServiceDispatcher =>
  lazyDispatcher(async () => {
    // A bundler that splits its output exposes a CommonJS package only as the default export.
    const { default: undici } = await import('undici')
    const pools = instancePools(undici, secureContext)
    const routeOf = (url: URL, { method, body, signal }: RoutedOptions): Route => ({
      failover: namesService(url) ? new Failover(serviceOf(url.hostname), `the ${method} request`) : undefined,
      signal: signal instanceof AbortSignal ? signal : undefined,
      isUpload: isStream(body),
    })
    // Other hosts get neither the client certificate nor the trust in the private CA.
    return new undici.Agent().compose(toOtherHost => (given: RoutedOptions, handler) => {
      const url = given.route?.url ?? new URL(given.origin ?? '')
      const route = given.route ?? routeOf(url, given)
      const options = adapted(given, url.host, () => new undici.FormData())
      if (route.failover === undefined) return toOtherHost(options, unobserved(handler))
      send({ url, route, options, handler, pools }, route.failover).catch((error: unknown) => {
        route.onError?.(error)
        fail(handler, error)
      })
      return true
    })
  })

const unobserved = (handler: Dispatcher.DispatchHandler): AttemptHandler =>
  new AttemptHandler(handler, {
    onResponse: status => status,
    onFailure: ({ error }) => {
      fail(handler, error)
    },
  })

interface Exchange {
  readonly url: URL
  readonly route: Route
  /** A copy, which gets the origin of each attempt. */
  readonly options: Dispatcher.DispatchOptions
  readonly handler: Dispatcher.DispatchHandler
  readonly pools: InstancePools
}

/** Resolves once a response has begun. The handler gets all further events directly. */
async function send({ url, route, options, handler, pools }: Exchange, failover: Failover): Promise<void> {
  const { body, method, idempotent = isIdempotent(method) } = options
  const { signal, isUpload } = route
  const { protocol } = url
  const servername = protocol === 'https:' ? (route.servername ?? url.hostname.replace(/\.$/, '')) : undefined
  const { list } = failover.service
  const bodyError = (): Error | null => (body instanceof Readable ? body.errored : null)
  for (;;) {
    const attempt = await failover.next()
    const { instance } = attempt
    signal?.throwIfAborted()
    const unreadable = bodyError()
    if (unreadable) throw unreadable
    const startedAt = performance.now()
    let settle: (failure?: AttemptFailure) => void
    const settled = new Promise<AttemptFailure | undefined>(resolve => (settle = resolve))
    const events = new AttemptHandler(handler, {
      onFailure: failure => {
        settle(failure)
      },
      onResponse: status => {
        list.responded(instance, performance.now())
        settle()
        return route.mapStatus?.(status) ?? status
      },
    })
    // undici tells of an abort only once it has a connection.
    const stopListening = onAbort(signal, () => {
      if (events.sentAt === undefined) list.silent(instance, startedAt, performance.now())
    })
    options.origin = `${protocol}//${instance.endpoint}`
    pools(attempt, servername).dispatch(options, events)
    const failure = await settled
    stopListening()
    if (failure === undefined) return
    const { error, isAborted } = failure
    if (error === bodyError() || callerErrors.test(error.code ?? '')) throw error
    if (events.sentAt === undefined) failover.notSent(instance, error)
    else if (isAborted || error.code === 'UND_ERR_HEADERS_TIMEOUT') {
      // An instance may rightly be silent until an upload ends.
      if (!isUpload) list.silent(instance, events.sentAt, performance.now())
      throw error
    } else {
      list.broken(instance, events.sentAt, performance.now())
      failover.maybeSent(instance, error)
      if (!idempotent || isStream(body) || !failover.mayRepeat) throw failover.error()
    }
  }
}

const callerErrors = /^UND_ERR_(?:INVALID_ARG|NOT_SUPPORTED|REQ_CONTENT_LENGTH_MISMATCH)$/
