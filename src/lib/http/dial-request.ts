import {
  Agent,
  request,
  type ClientRequest,
  type ClientRequestArgs,
  type IncomingMessage,
  type RequestOptions,
} from 'node:http'
import { finished, Readable, type Duplex } from 'node:stream'
import { dial, type DialTarget } from '../net/dial.js'
import { SocketStream } from './socket-stream.js'

type Connect = NonNullable<ClientRequestArgs['createConnection']>

/** The idle time of a connection before TCP probes its peer, as with Node's own agent. */
const keepAliveMs = 1000

/** Reuses the connections of {@link dialRequest} by host and port, so its requests must have the same TLS options. */
export class KeepAliveAgent extends Agent {
  constructor() {
    super({ keepAlive: true, timeout: 5000 })
  }

  override createConnection(...[options, done]: Parameters<Agent['createConnection']>): undefined {
    options.createConnection?.(options, done as Parameters<Connect>[1])
  }
}

/**
 * Starts an HTTP or HTTPS request on a connection from {@link dial}. Without `agent`, the connection serves only this
 * request. Destroying the request also cancels the attempt to connect.
 */
export function dialRequest(
  target: DialTarget,
  options: Omit<RequestOptions, 'agent'> & { readonly agent?: KeepAliveAgent },
  connect = dial,
): ClientRequest {
  let cancel: ((error: Error) => void) | undefined
  const createConnection: Connect = (_options, done) => {
    const fail = done as (error: Error) => void
    const close = connect(target, outcome => {
      cancel = undefined
      if (outcome instanceof Error) fail(outcome)
      // The caller takes over the socket of a tunnel.
      else if (options.method === 'CONNECT') done(null, outcome)
      else done(null, new SocketStream(options.agent === undefined ? outcome : outcome.setKeepAlive(true, keepAliveMs)))
    })
    cancel = error => {
      cancel = undefined
      close()
      fail(error)
    }
    return undefined
  }
  const address = 'socketPath' in target ? { socketPath: target.socketPath } : { host: target.host, port: target.port }
  const sent = request({ ...address, defaultPort: target.tls === undefined ? 80 : 443, ...options, createConnection })
  // Node only marks a request that has no socket yet, and waits for one.
  const destroy = sent.destroy.bind(sent)
  sent.destroy = error => {
    destroy(error)
    cancel?.(error ?? new Error('the request was cancelled'))
    return sent
  }
  return options.signal?.aborted === true
    ? sent.destroy(new DOMException('the request was aborted', 'AbortError'))
    : sent
}

export type RequestBody = string | Buffer | Readable

/** Ends a request with `body`, and resolves when its response starts. Later errors surface in the response. */
export const responseTo = (sent: ClientRequest, body?: RequestBody): Promise<IncomingMessage> =>
  new Promise((resolve, reject) => {
    sent.on('response', resolve).on('error', reject)
    // Node reports no error if the server switches to another protocol.
    for (const event of ['upgrade', 'connect'])
      sent.on(event, (_: IncomingMessage, socket: Duplex) => {
        socket.destroy()
        reject(new Error('bad upgrade'))
      })
    if (body instanceof Readable) {
      // An unfinished request would hold its connection, also if the body was destroyed without an error.
      finished(body, error => error && sent.destroy(error))
      body.pipe(sent)
    } else sent.end(body)
  })
