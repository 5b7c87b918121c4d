// Sends one request to one instance.
import type { ClientRequest, IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { Readable } from 'node:stream'
import type { Instance } from '../instance.js'
import { onAbort } from '../on-abort.js'
import { createPools, mayHaveClosedIdle } from '../pools.js'
import type { ServiceRequest } from './service-request.js'

export type Outcome =
  | { readonly kind: 'response'; readonly message: IncomingMessage }
  /** The instance has received nothing, and the body has not been read. */
  | { readonly kind: 'not-connected'; readonly error: Error }
  /** The instance may have received the request. */
  | { readonly kind: 'no-response'; readonly error: Error; readonly mayBeIdleClose: boolean }
  /** The caller's stream has failed, which says nothing about the instance. */
  | { readonly kind: 'body-failed'; readonly error: Error }

export interface ConnectOptions {
  readonly timeoutMs: number
  /** Whether to bypass the pool of idle connections. */
  readonly isFresh?: boolean
}

/** The limit of the global `fetch` for a silent connection. */
const silenceSeconds = 300

const poolFor = createPools()

/** Resolves when the response's headers arrive, or the request fails. The signal also ends the response's body. */
export function sendRequest(request: ServiceRequest, instance: Instance, connect: ConnectOptions): Promise<Outcome> {
  const { signal } = request
  const outgoing = createRequest(request, instance, connect)
  return new Promise(resolve => {
    let state: 'connecting' | 'sent' | IncomingMessage = 'connecting'
    const fail = (error: Error): void => {
      if (state === 'connecting') resolve({ kind: 'not-connected', error })
      else if (state === 'sent')
        resolve({ kind: 'no-response', error, mayBeIdleClose: mayHaveClosedIdle(outgoing, error) })
      else if (!state.complete) state.destroy(error)
      outgoing.destroy()
    }
    const connectTimer = setTimeout(() => {
      // If this process was blocked, the connection may be ready. Node.js runs timers before it polls its sockets.
      setImmediate(() => {
        if (state === 'connecting') fail(new Error(`no connection within ${connect.timeoutMs / 1000} s`))
      })
    }, connect.timeoutMs)
    const stopListening = onAbort(signal, () => {
      fail(new Error('the request was aborted'))
    })
    whenConnected(outgoing, () => {
      clearTimeout(connectTimer)
      state = 'sent'
      writeBody(outgoing, request.body, error => {
        resolve({ kind: 'body-failed', error })
        fail(error)
      })
    })
    outgoing.on('response', message => {
      state = message
      resolve({ kind: 'response', message })
    })
    outgoing.on('timeout', () => {
      fail(new Error(`the connection has been silent for ${silenceSeconds} s`))
    })
    outgoing.on('error', fail)
    outgoing.on('close', () => {
      clearTimeout(connectTimer)
      stopListening()
      // Node.js reports no error if the instance switches protocols.
      if (state === 'sent') fail(new Error('the connection was closed without a response'))
    })
  })
}

function createRequest(request: ServiceRequest, instance: Instance, { isFresh }: ConnectOptions): ClientRequest {
  const { url, method, headers, servername } = request
  const { module, agent } = poolFor(url)
  return module.request({
    host: instance.address,
    port: instance.port,
    path: url.pathname + url.search,
    method,
    headers,
    servername,
    agent: isFresh === true ? false : agent,
    timeout: silenceSeconds * 1000,
  })
}

/** With TLS, a connection counts only once its certificate has been verified. */
function whenConnected(outgoing: ClientRequest, callback: () => void): void {
  outgoing.on('socket', (socket: Socket) => {
    if (outgoing.reusedSocket) callback()
    else socket.once('encrypted' in socket ? 'secureConnect' : 'connect', callback)
  })
}

function writeBody(outgoing: ClientRequest, body: ServiceRequest['body'], onError: (error: Error) => void): void {
  if (!(body instanceof ReadableStream || body instanceof Blob)) {
    outgoing.end(body)
    return
  }
  const source = Readable.fromWeb(body instanceof Blob ? body.stream() : body)
  source.on('error', onError)
  outgoing.on('close', () => source.destroy())
  // The instance may respond before the first chunk.
  outgoing.flushHeaders()
  source.pipe(outgoing)
}
