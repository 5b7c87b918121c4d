import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock } from '../../lib/async/clock.js'
import { isRejected, rejectConnection } from '../../lib/http/reject-connection.js'
import { peerAddress } from '../../lib/net/listen.js'

/** How long a connection must have been unused before a new one may take its place. */
const minIdleMs = 1000

class Connection {
  /** With HTTPS, the TLS socket as soon as the handshake is complete. */
  socket: Socket
  readonly #clock: Clock
  #openResponses = 0
  #usedAt = 0
  #bytesRead = 0

  constructor(socket: Socket, clock: Clock) {
    this.socket = socket
    this.#clock = clock
  }

  /** In monotonic ms; Infinity during a response. Part of a request counts as having arrived just now. */
  idleSince(): number {
    if (this.#openResponses > 0) return Infinity
    if (this.socket.bytesRead !== this.#bytesRead) this.recordUse()
    return this.#usedAt
  }

  track(response: ServerResponse): void {
    this.#openResponses++
    if (response.writableFinished) this.#onResponseClosed()
    else response.on('close', this.#onResponseClosed)
  }

  recordUse(): void {
    this.#usedAt = this.#clock.monotonic()
    this.#bytesRead = this.socket.bytesRead
  }

  readonly #onResponseClosed = (): void => {
    this.#openResponses--
    this.recordUse()
  }
}

/**
 * Limits the connections of each client address. At the limit, a new connection replaces the one that has been idle
 * longest, or is rejected. Unix sockets have no address and are not limited; their file mode controls who may connect.
 */
export class ClientConnections {
  readonly #limit: () => number
  readonly #clock: Clock
  /** By address, and then by {@link endsOf}. */
  readonly #clients = new Map<string, Map<string, Connection>>()
  readonly #bySocket = new WeakMap<Socket, Connection>()
  #open = 0

  /** @param limit maximum connections per address; 0 or less means unlimited */
  constructor(limit: () => number, clock: Clock) {
    this.#limit = limit
    this.#clock = clock
  }

  /** Number of open connections, excluding rejected ones. */
  get open(): number {
    return this.#open
  }

  /** Registers a new connection. Returns false if its client has too many, and none of them is idle. */
  admit(socket: Socket): boolean {
    const address = peerAddress(socket) ?? ''
    const ends = endsOf(socket)
    const limit = this.#limit()
    const connections = this.#clients.get(address) ?? new Map<string, Connection>()
    if (limit > 0 && connections.size >= limit && !this.#closeIdle(connections)) return false
    const connection = new Connection(socket, this.#clock)
    this.#open++
    if (address !== '') this.#clients.set(address, connections.set(ends, connection))
    this.attach(socket)
    socket.once('close', () => {
      this.#open--
      if (connections.get(ends) !== connection) return
      connections.delete(ends)
      if (connections.size === 0) this.#clients.delete(address)
    })
    return true
  }

  /** Names the socket on which the requests of an admitted connection arrive. */
  attach(socket: Socket): void {
    const connection = this.#clients.get(peerAddress(socket) ?? '')?.get(endsOf(socket))
    if (connection === undefined) return
    connection.socket = socket
    connection.recordUse()
    this.#bySocket.set(socket, connection)
  }

  /** Call it for each request, after its handler has returned. */
  track(socket: Socket, response: ServerResponse): void {
    this.#bySocket.get(socket)?.track(response)
  }

  #closeIdle(connections: Map<string, Connection>): boolean {
    let oldest: string | undefined
    let earliest = this.#clock.monotonic() - minIdleMs
    for (const [ends, connection] of connections) {
      const since = connection.idleSince()
      if (since < earliest) [oldest, earliest] = [ends, since]
    }
    if (oldest === undefined) return false
    connections.get(oldest)?.socket.destroy()
    return connections.delete(oldest)
  }

  /** Responds with 429 to a connection that was not admitted. */
  reject(socket: Socket): void {
    rejectConnection(socket, tooManyConnectionsResponse)
  }

  /** Whether the connection was rejected, so its requests must be ignored. */
  wasRejected(socket: Socket): boolean {
    return isRejected(socket)
  }
}

/** Identifies a connection among those of one address, for its TCP socket and its TLS socket alike. */
const endsOf = ({ remotePort, localAddress, localPort }: Socket): string => [remotePort, localAddress, localPort].join()

const message = 'Your IP is issuing too many concurrent connections, please rate limit your calls\n'
const tooManyConnectionsResponse = `HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain\r\nContent-Length: ${message.length}\r\nRetry-After: 1\r\nConnection: close\r\n\r\n${message}`
