import type { Socket } from 'node:net'
import type { Dispatcher } from 'undici'
import { unpinned } from '../cluster/rpc/pinned-address.js'
import { clientIdleMs } from '../cluster/rpc/protocol.js'
import { unusedError, type TransportDeps, type TransportRequest } from '../cluster/rpc/transport.js'
import { errorCode, MusterError } from '../lib/errors.js'
import { Client } from '../lib/http/http-client.js'

/** What a connection reports to its pool. */
export interface Http1Events {
  onInput(): void
  /** Its request has finished, for whatever reason. */
  onDone(connection: Http1Connection, request: TransportRequest): void
  onClosed(connection: Http1Connection): void
}

/** One HTTP/1.1 connection to an agent of an earlier release. It carries one request at a time. */
export class Http1Connection implements Dispatcher.DispatchHandler {
  request: TransportRequest | undefined
  /** When it got the request, in monotonic ms. */
  since = 0
  /** Whether the caller has stopped waiting for the response. */
  isAbandoned = false
  readonly #socket: Socket
  readonly #client: Client
  readonly #deps: TransportDeps
  readonly #events: Http1Events
  #isSent = false
  #hasResponded = false
  #isClosed = false

  constructor(socket: Socket, deps: TransportDeps, events: Http1Events) {
    this.#socket = socket
    this.#deps = deps
    this.#events = events
    this.#client = new Client(`http://${unpinned(deps.address)}`, {
      keepAliveTimeout: clientIdleMs,
      keepAliveMaxTimeout: clientIdleMs,
      headersTimeout: 0,
      bodyTimeout: 0,
      connect: (_options, done) => {
        queueMicrotask(() => {
          if (socket.destroyed) done(new Error('the connection was closed'), null)
          else done(null, socket)
        })
      },
    })
    this.#client.once('disconnect', (_origin, _targets, error) => {
      this.close(error)
    })
  }

  get isOpen(): boolean {
    return !this.#isClosed && !this.#socket.destroyed
  }

  send(request: TransportRequest): void {
    const { method, body } = request.outgoing
    const path = request.target
    this.request = request
    this.since = this.#deps.clock.monotonic()
    this.#isSent = this.isAbandoned = false
    const headers = request.onSend(mayFinish => {
      if (mayFinish) this.isAbandoned = true
      else this.close(unusedError)
    })
    // undici accepts async iterables as bodies, but its types do not say so.
    this.#client.dispatch({ method, path, headers, body } as Dispatcher.DispatchOptions, this)
  }

  close(error: Error): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#events.onClosed(this)
    this.#client.destroy(error).catch(() => undefined)
    this.#socket.destroy()
    const request = this.#detach()
    if (request !== undefined) this.#onLost(request, error)
  }

  onRequestStart(): void {
    this.#isSent = true
  }

  onResponseStart(control: Dispatcher.DispatchController, status: number): void {
    if (status < 200) return
    this.#hasResponded = true
    this.#events.onInput()
    this.request?.head(status, headerStrings(control.rawHeaders), control)
  }

  onResponseData(control: Dispatcher.DispatchController, chunk: Buffer): void {
    this.#events.onInput()
    this.request?.data(chunk, control)
  }

  onResponseEnd(): void {
    this.#detach()?.end()
  }

  onResponseError(_control: Dispatcher.DispatchController, error: Error): void {
    this.close(error)
  }

  #detach(): TransportRequest | undefined {
    const { request } = this
    this.request = undefined
    if (request !== undefined) this.#events.onDone(this, request)
    return request
  }

  #onLost(request: TransportRequest, error: Error): void {
    const { clock, timings, health } = this.#deps
    const isByPeer = !(error instanceof MusterError) && errorCode(error) !== 'UND_ERR_INVALID_ARG'
    // The peer closed an idle connection just before it was used.
    if (isByPeer && this.#hasResponded && !this.#isSent) {
      queueMicrotask(() => {
        request.resend()
      })
      return
    }
    // A peer that rejects this agent closes a new connection without a response, but does not hold a query first.
    const wasHeld = request.outgoing.kind === 'blocking' && clock.monotonic() - this.since >= timings().slowMs
    if (isByPeer && !this.#hasResponded && !wasHeld) health.recordFailure(error)
    else if (isByPeer) health.recordDisconnect()
    request.failed(error, this.#isSent)
  }
}

const headerStrings = (raw: Dispatcher.DispatchController['rawHeaders']): readonly string[] =>
  Array.isArray(raw) ? raw.map(part => (typeof part === 'string' ? part : part.toString('latin1'))) : []
