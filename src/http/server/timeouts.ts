import type { RequestListener, ServerOptions, ServerResponse } from 'node:http'
import type { Settings } from '../../config/index.js'
import { maxTimerMs } from '../../lib/async/clock.js'

/** Leaves room for the second that Node.js adds to the idle timeout. */
const maxTimeoutMs = maxTimerMs - 1999
/** Bounds of the interval at which Node.js looks for slow requests. */
const checkMs = { min: 50, max: 2000 }

/** Converts a timeout of the settings, where 0 means none. */
const timerMs = (timeout: number): number => (timeout === 0 ? maxTimeoutMs : Math.min(Math.ceil(timeout), maxTimeoutMs))

/** Returns the server options for the timeouts of requests and idle connections. */
export function timeoutOptions({ readHeaderTimeout, readTimeout, idleTimeout }: Settings['http']) {
  const requestTimeout = timerMs(readTimeout)
  const headersTimeout = Math.min(timerMs(readHeaderTimeout), requestTimeout)
  return {
    requestTimeout,
    headersTimeout,
    keepAliveTimeout: timerMs(idleTimeout),
    connectionsCheckingInterval: Math.min(Math.max(Math.ceil(headersTimeout / 5), checkMs.min), checkMs.max),
  } satisfies ServerOptions
}

/** Closes the connection of a response that is unfinished `writeTimeout` after its request's headers, as Go does. */
export function withWriteTimeout(handle: RequestListener, { writeTimeout }: Settings['http']): RequestListener {
  if (writeTimeout === 0) return handle
  return (request, response) => {
    const timer = setTimeout(() => response.destroy(), timerMs(writeTimeout)).unref()
    response.once('close', () => {
      clearTimeout(timer)
    })
    handle(request, response)
  }
}

/** What a snapshot's client must send in each `read_timeout`. */
const minUploadBytes = 1024 * 1024

/**
 * Handles a request whose `read_timeout` has passed. A snapshot can have gigabytes, so it gets the same time again for
 * as long as enough of it arrives.
 * @param response of the request, if its headers are complete
 */
export function onReadTimeout(response: ServerResponse | undefined, ms: number, expire: () => void, counted = 0): void {
  const received = response !== undefined && awaitsSnapshot(response) ? response.req.socket.bytesRead : 0
  if (received - counted < minUploadBytes) {
    expire()
    return
  }
  const timer = setTimeout(() => {
    if (response?.req.complete === false) onReadTimeout(response, ms, expire, received)
  }, ms)
  timer.unref()
}

const awaitsSnapshot = ({ req: { method, url = '', complete }, headersSent }: ServerResponse): boolean =>
  method === 'PUT' && url.split('?')[0] === '/v1/snapshot' && !complete && !headersSent
