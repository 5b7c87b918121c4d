import type { IncomingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import type { Client, Dispatcher } from 'undici'
import { pinnedId, unpinned } from './pinned-address.js'
import { headers } from './protocol.js'
import { ignoreResponse, type OutgoingRequest, type ResponseListener } from './outgoing-request.js'

/** An idle connection is closed after this many milliseconds. */
const idleMs = 30_000

/** What a connection reports to its pool. */
export interface ConnectionEvents {
  /** Bytes have arrived. With the head of a response, `retryAfterMs` is what it reports about the peer's load. */
  onContact(retryAfterMs?: number): void
  /** The peer has not run the request, and tells this agent to use another server. */
  onRedirect(): void
  /** The peer has not run the request, because it has this other cluster ID, or is a server that has none yet. */
  onOtherCluster(connection: Connection, id: string | undefined): void
  /** The response is complete. `isDeferred` means that the peer was too busy and has not run the request. */
  onDone(connection: Connection, isDeferred: boolean): void
  /** Called once. `error` is the reason, if a request was in progress. */
  onClosed(connection: Connection, error: Error): void
}

/** One open connection to another agent. It carries one request at a time, and never reconnects. */
export class Connection implements Dispatcher.DispatchHandler {
  /** Receives the response to the current request. */
  listener: ResponseListener = ignoreResponse
  /** How far the current request has come. */
  progress: 'unsent' | 'sent' | 'responding' = 'unsent'
  hasResponded = false
  readonly #socket: Socket
  readonly #client: Client
  readonly #events: ConnectionEvents
  readonly #pinnedId: string | undefined
  #isDeferred = false
  #isClosed = false

  constructor(HttpClient: typeof Client, address: string, socket: Socket, events: ConnectionEvents) {
    this.#socket = socket
    this.#events = events
    this.#pinnedId = pinnedId(address)
    this.#client = new HttpClient(`http://${unpinned(address)}`, {
      keepAliveTimeout: idleMs,
      keepAliveMaxTimeout: idleMs,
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

  send(
    request: OutgoingRequest,
    isDeferrable: boolean,
    clusterId: string | undefined,
    listener: ResponseListener,
  ): void {
    const { method, path, body } = request
    this.listener = listener
    this.progress = 'unsent'
    const all = [...request.headers]
    if (isDeferrable) all.push(headers.deferrable, '1')
    if (clusterId !== undefined && request.anyCluster !== true) all.push(headers.cluster, clusterId)
    if (this.#pinnedId !== undefined) all.push(headers.wanCluster, this.#pinnedId)
    // undici accepts async iterables as bodies, but its types do not say so.
    this.#client.dispatch({ method, path, headers: all, body } as Dispatcher.DispatchOptions, this)
  }

  close(error: Error): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.listener = ignoreResponse
    this.#events.onClosed(this, error)
    this.#client.destroy(error).catch(() => undefined)
    this.#socket.destroy()
  }

  onRequestStart(): void {
    this.progress = 'sent'
  }

  onResponseStart(control: Dispatcher.DispatchController, status: number, head: IncomingHttpHeaders): void {
    if (status < 200) return
    if (head[headers.otherCluster] !== undefined) {
      this.progress = 'unsent'
      this.#events.onOtherCluster(this, head[headers.cluster]?.toString())
      return
    }
    this.hasResponded = true
    this.#isDeferred = head[headers.deferred] !== undefined
    this.#events.onContact(Number(head[headers.busy] ?? 0))
    if (head[headers.elsewhere] !== undefined) this.#events.onRedirect()
    if (this.#isDeferred) return
    this.progress = 'responding'
    this.listener.head?.(status, headerStrings(control.rawHeaders), control)
  }

  onResponseData(control: Dispatcher.DispatchController, chunk: Buffer): void {
    this.#events.onContact()
    if (!this.#isDeferred) this.listener.data(chunk, control)
  }

  onResponseEnd(): void {
    if (this.#isClosed) return
    const { listener } = this
    this.listener = ignoreResponse
    this.#events.onDone(this, this.#isDeferred)
    if (!this.#isDeferred) listener.end()
  }

  onResponseError(_control: Dispatcher.DispatchController, error: Error): void {
    this.close(error)
  }
}

const headerStrings = (raw: Dispatcher.DispatchController['rawHeaders']): readonly string[] =>
  Array.isArray(raw) ? raw.map(part => (typeof part === 'string' ? part : part.toString('latin1'))) : []
