import http, { type ClientRequest } from 'node:http'
import https from 'node:https'

interface Pool {
  readonly module: typeof http | typeof https
  readonly agent: http.Agent
}

/** A Node.js server closes a connection that has been idle for 5 seconds, so the pools close it earlier. */
const options = { keepAlive: true, timeout: 4000 }

/**
 * Creates connection pools, and returns a function that selects the pool for a URL. Idle connections let the process
 * exit. The global `fetch` has no such control over its connections.
 */
export function createPools(): (url: URL) => Pool {
  const plain = { module: http, agent: new http.Agent(options) }
  const secure = { module: https, agent: new https.Agent(options) }
  return url => (url.protocol === 'https:' ? secure : plain)
}

/** Whether the server may just have closed an idle connection. It is then unknown whether it received the request. */
export const mayHaveClosedIdle = (request: ClientRequest, { code = '' }: NodeJS.ErrnoException): boolean =>
  request.reusedSocket && ['ECONNRESET', 'ECONNABORTED', 'EPIPE'].includes(code)
