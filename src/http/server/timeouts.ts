import type { RequestListener, ServerOptions } from 'node:http'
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
