import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock } from '../../lib/async/clock.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'
import { isRejected } from '../../lib/http/reject-connection.js'
import { peerAddress } from '../../lib/net/listen.js'
import { isWaitingRequest } from '../limits/waiting-requests.js'
import { writeComplete } from './send.js'

/** How long a connection must have been unused before it is closed to make room for another. */
const minIdleMs = 1000
/** An address may have this many times its limit in spare connections. */
const spareFactor = 50
/** While an address has more spare connections than its limit, each may have sent this much. Headers can take 1 MiB. */
const maxSpareBytes = 16 * 1024
const spareCheckMs = 50
/** Waiting requests are rejected while the connections take more than this percentage of the file descriptors. */
const maxWaitingPercent = 75
/**
 * A rejection is delayed by this much for each spare connection of its address, up to the maximum for its kind. Watches
 * that reconnect at once would otherwise fill the kernel's accept queue, in which heartbeats wait too.
 */
const rejectionDelayMs = { perConnection: 5, waiting: 10_000, read: 1000, write: 0 }

/**
 * What a connection counts as: the kind of its last request, or `spare` if it has sent none, was rejected or has given
 * up its room. Reads and writes are apart because a watch starts with a read, and repeats that read after an error.
 */
type Use = 'waiting' | 'read' | 'write' | 'spare'

const useOf = ({ method = '', url = '' }: ServedRequest): Exclude<Use, 'spare'> =>
  isWaitingRequest(method, url) ? 'waiting' : method === 'GET' ? 'read' : 'write'

class Connection {
  /** Empty for a Unix socket. */
  readonly address: string
  /** With HTTPS, the TLS socket as soon as the handshake is complete. */
  socket: Socket
  /** False during the TLS handshake. */
  speaksHttp = false
  use: Use = 'spare'
  /** Set while the response to a rejected request is delayed. */
  rejectionTimer: NodeJS.Timeout | undefined
  readonly #clock: Clock
  #openResponses = 0
  #usedAt = 0
  #bytesRead = 0

  constructor(socket: Socket, clock: Clock) {
    this.address = peerAddress(socket) ?? ''
    this.socket = socket
    this.#clock = clock
  }

  /** In monotonic ms; Infinity during a response. Part of a request counts as having arrived just now. */
  idleSince(): number {
    if (this.#openResponses > 0) return Infinity
    if (this.socket.bytesRead !== this.#bytesRead) this.#recordUse()
    return this.#usedAt
  }

  track(response: ServerResponse): void {
    this.#openResponses++
    if (response.writableFinished) this.#onResponseClosed()
    else response.on('close', this.#onResponseClosed)
  }

  #recordUse(): void {
    this.#usedAt = this.#clock.monotonic()
    this.#bytesRead = this.socket.bytesRead
  }

  readonly #onResponseClosed = (): void => {
    this.#openResponses--
    this.#recordUse()
  }
}

export interface ClientConnectionsDeps {
  /** Maximum connections of one address for each kind of request; 0 or less means unlimited. */
  readonly limit: () => number
  /** The number of files that the process may open. */
  readonly maxOpenFiles: number
  readonly clock: Clock
  readonly onRejected: (client: string, hint: string) => void
}

const hints = {
  limit: 'raise limits.http_max_conns_per_client',
  files: "raise the agent's limit of open files, with LimitNOFILE or ulimit -n",
}

/**
 * Limits the connections of each client address, separately for each {@link Use}. Every new connection is accepted,
 * because only its request shows whether there is room for it. Unix sockets have no address, so only the file
 * descriptors limit them; their file mode controls who may connect.
 */
export class ClientConnections {
  readonly #deps: ClientConnectionsDeps
  /** By {@link groupKey}, each in the order of arrival. */
  readonly #groups = new Map<string, Set<Connection>>()
  /** By {@link endsOf}. */
  readonly #inHandshake = new Map<string, Connection>()
  readonly #bySocket = new WeakMap<Socket, Connection>()
  /** The addresses whose spare connections are about to be checked. */
  readonly #checked = new Set<string>()
  #open = 0

  constructor(deps: ClientConnectionsDeps) {
    this.#deps = deps
  }

  /** Number of open connections. */
  get open(): number {
    return this.#open
  }

  /** Registers a new connection. If its client has too many spare connections, closes the oldest of them. */
  add(socket: Socket, isPlaintext: boolean): void {
    const connection = new Connection(socket, this.#deps.clock)
    const ends = isPlaintext || connection.address === '' ? undefined : endsOf(socket)
    this.#trimSpare(connection.address)
    this.#move(connection, 'spare')
    this.#checkSpareSoon(connection.address)
    this.#open++
    if (isPlaintext) this.#attach(connection, socket)
    if (ends !== undefined) this.#inHandshake.set(ends, connection)
    socket.once('close', () => {
      this.#open--
      clearTimeout(connection.rejectionTimer)
      this.#remove(connection)
      if (ends !== undefined && this.#inHandshake.get(ends) === connection) this.#inHandshake.delete(ends)
    })
  }

  /** Names the TLS socket on which the requests of a connection arrive. */
  secured(socket: Socket): void {
    const connection = this.#inHandshake.get(endsOf(socket))
    if (connection !== undefined) this.#attach(connection, socket)
  }

  /**
   * Call it when the earlier responses of the connection are complete. Returns false if the request is rejected,
   * and must not be processed.
   */
  admit(request: ServedRequest, response: ServedResponse): boolean {
    const { socket } = request
    if (isRejected(socket)) return false
    const connection = this.#bySocket.get(socket)
    if (connection === undefined) return true
    const use = useOf(request)
    if (use === connection.use) return true
    // A closed connection would never leave its group.
    if (socket.destroyed) return false
    const lacksFiles = use === 'waiting' && this.#open > (this.#deps.maxOpenFiles * maxWaitingPercent) / 100
    const hasRoom = !lacksFiles && this.#makeRoom(connection.address, use)
    this.#move(connection, hasRoom ? use : 'spare')
    if (hasRoom) return true
    this.#deps.onRejected(connection.address, lacksFiles ? hints.files : hints.limit)
    this.#reject(connection, response, rejectionDelayMs[use])
    return false
  }

  /** Call it for each request, after its handler has returned. */
  track(socket: Socket, response: ServerResponse): void {
    this.#bySocket.get(socket)?.track(response)
  }

  /** Sends the delayed rejections now, so that they do not hold up a shutdown. */
  flushRejections(): void {
    for (const group of this.#groups.values())
      for (const connection of group) if (connection.rejectionTimer !== undefined) this.#evict(connection, hints.limit)
  }

  /** At the limit, removes the connection that has been idle longest. Returns false if none can give up its room. */
  #makeRoom(address: string, use: Use): boolean {
    const group = this.#groups.get(groupKey(address, use))
    if (group === undefined || group.size < this.#limitOf(address)) return true
    let oldest: Connection | undefined
    for (const connection of group) if (connection.idleSince() < (oldest?.idleSince() ?? Infinity)) oldest = connection
    if (oldest === undefined) return false
    if (this.#deps.clock.monotonic() - oldest.idleSince() > minIdleMs) this.#close(oldest)
    // A watch retains its room between two queries.
    else if (use === 'waiting') return false
    else this.#move(oldest, 'spare')
    return true
  }

  /** The spare connections of an address take at most as many file descriptors as remain free. */
  #trimSpare(address: string): void {
    const spare = this.#spareOf(address)
    const [oldest] = spare
    if (oldest === undefined) return
    if (spare.size >= this.#deps.maxOpenFiles - this.#open) this.#evict(oldest, hints.files)
    else if (spare.size >= spareFactor * this.#limitOf(address)) this.#evict(oldest, hints.limit)
  }

  /** Polls, because Node.js has no event for part of a request's headers. */
  #checkSpareSoon(address: string): void {
    if (this.#spareOf(address).size <= this.#limitOf(address) || this.#checked.has(address)) return
    this.#checked.add(address)
    setTimeout(() => {
      this.#checked.delete(address)
      for (const connection of this.#spareOf(address))
        if (connection.socket.bytesRead > maxSpareBytes) this.#evict(connection, hints.limit)
      this.#checkSpareSoon(address)
    }, spareCheckMs).unref()
  }

  #reject(connection: Connection, response: ServedResponse, maxDelayMs: number): void {
    const delayMs = Math.min(this.#spareOf(connection.address).size * rejectionDelayMs.perConnection, maxDelayMs)
    // A TLS connection stays open, so that a retry needs no handshake.
    const headers = 'encrypted' in connection.socket ? rejectionHeaders : [...rejectionHeaders, 'Connection', 'close']
    connection.rejectionTimer = setTimeout(() => {
      connection.rejectionTimer = undefined
      writeComplete(response, 429, headers, Buffer.from(message))
    }, delayMs)
  }

  #evict(connection: Connection, hint: string): void {
    const { address, socket, speaksHttp, rejectionTimer } = connection
    if (rejectionTimer === undefined) this.#deps.onRejected(address, hint)
    if (speaksHttp && socket.writable) socket.write(tooManyConnectionsResponse)
    this.#close(connection)
  }

  #spareOf(address: string): ReadonlySet<Connection> {
    return this.#groups.get(groupKey(address, 'spare')) ?? new Set()
  }

  #limitOf(address: string): number {
    const limit = this.#deps.limit()
    return limit > 0 && address !== '' ? limit : Infinity
  }

  #attach(connection: Connection, socket: Socket): void {
    connection.socket = socket
    connection.speaksHttp = true
    this.#bySocket.set(socket, connection)
  }

  #move(connection: Connection, use: Use): void {
    this.#remove(connection)
    connection.use = use
    const key = groupKey(connection.address, use)
    this.#groups.set(key, (this.#groups.get(key) ?? new Set<Connection>()).add(connection))
  }

  #close(connection: Connection): void {
    this.#remove(connection)
    connection.socket.destroy()
  }

  #remove(connection: Connection): void {
    const key = groupKey(connection.address, connection.use)
    const group = this.#groups.get(key)
    group?.delete(connection)
    if (group?.size === 0) this.#groups.delete(key)
  }
}

const groupKey = (address: string, use: Use): string => `${use} ${address}`

/** Identifies a connection, for its TCP socket and its TLS socket alike. */
const endsOf = (socket: Socket): string =>
  [peerAddress(socket), socket.remotePort, socket.localAddress, socket.localPort].join()

const message = 'Your IP is issuing too many concurrent connections, please rate limit your calls\n'
const rejectionHeaders = ['Content-Type', 'text/plain', 'Content-Length', String(message.length), 'Retry-After', '1']
const tooManyConnectionsResponse = `HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain\r\nContent-Length: ${message.length}\r\nRetry-After: 1\r\nConnection: close\r\n\r\n${message}`
