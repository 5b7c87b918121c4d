import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { containExceptions } from '../lib/net/contain-exceptions.js'
import type { Logger } from '../lib/telemetry/index.js'
import { listenTcp, peerAddress } from '../lib/net/listen.js'
import type { Responder } from './responder.js'

export interface TcpLimits {
  /**
   * Maximum connections per listener. A new one closes the oldest, so a client cannot lock others out by holding many.
   */
  readonly connections: number
  /** Idle timeout in milliseconds. */
  readonly idle: number
  /** Maximum pending answers per connection. Further queries are read once they complete. */
  readonly pending: number
  /**
   * Maximum queries answered per event loop turn across all connections, so that other work, especially UDP, is not
   * starved.
   */
  readonly perTurn: number
}

const defaultLimits: TcpLimits = { connections: 1024, idle: 10_000, pending: 64, perTurn: 32 }

/** Serves DNS over TCP, including pipelined queries. Answers are sent in completion order. */
export class TcpListener {
  readonly #server: Server
  readonly #sockets: Set<Socket>

  readonly port: number

  private constructor(server: Server, sockets: Set<Socket>, port: number) {
    this.#server = server
    this.#sockets = sockets

    this.port = port
  }

  /** Rejects with the system error if the address cannot be bound. */
  static async open(
    address: string,
    port: number,
    responder: Responder,
    log: Logger,
    limits = defaultLimits,
  ): Promise<TcpListener> {
    const sockets = new Set<Socket>()
    const scheduler = new RoundRobin(limits.perTurn)
    const server = createServer({ noDelay: true }, socket => {
      for (const oldest of sockets) {
        if (sockets.size < limits.connections) break
        sockets.delete(oldest)
        oldest.destroy()
      }
      sockets.add(socket)
      socket.once('close', () => {
        sockets.delete(socket)
      })
      new TcpConnection(socket, responder, limits, scheduler).start()
    })
    await listenTcp(server, address, port)
    containExceptions(server, reason => {
      log.warn('DNS socket error', { address, port, reason })
    })
    return new TcpListener(server, sockets, (server.address() as AddressInfo).port)
  }

  close(): Promise<void> {
    const closed = new Promise<void>(resolve => {
      this.#server.close(() => {
        resolve()
      })
    })
    for (const socket of this.#sockets) socket.destroy()
    return closed
  }
}

/** Schedules connections round-robin, one query each, with a limit per event loop turn. */
class RoundRobin {
  readonly #perTurn: number
  readonly #waiting = new Set<TcpConnection>()
  #scheduled = false

  constructor(perTurn: number) {
    this.#perTurn = perTurn
  }

  add(connection: TcpConnection): void {
    this.#waiting.add(connection)
    if (this.#scheduled) return
    this.#scheduled = true
    setImmediate(() => {
      this.#scheduled = false
      this.#run()
    })
  }

  #run(): void {
    // A connection with more queries goes to the back of the queue.
    let left = this.#perTurn
    for (const connection of this.#waiting) {
      if (left-- === 0) {
        this.add(connection)
        return
      }
      this.#waiting.delete(connection)
      connection.answerNext()
    }
  }
}

/** One client connection: splits the stream into messages and frames the answers. */
class TcpConnection {
  readonly #socket: Socket
  readonly #responder: Responder
  readonly #limits: TcpLimits
  readonly #scheduler: RoundRobin
  #received: Buffer = Buffer.alloc(0)
  #pending = 0
  readonly #client: string

  constructor(socket: Socket, responder: Responder, limits: TcpLimits, scheduler: RoundRobin) {
    this.#socket = socket
    this.#responder = responder
    this.#limits = limits
    this.#scheduler = scheduler

    this.#client = peerAddress(socket) ?? ''
  }

  start(): void {
    const socket = this.#socket
    socket.setTimeout(this.#limits.idle, () => {
      socket.destroy()
    })
    // Ignore a client that disconnects; 'close' follows.
    socket.on('error', () => {
      socket.destroy()
    })
    socket.on('drain', () => {
      this.#schedule()
    })
    socket.on('data', data => {
      this.#received = this.#received.length === 0 ? data : Buffer.concat([this.#received, data])
      this.#schedule()
    })
  }

  /** Pauses reading until the complete queries received so far are answered. */
  #schedule(): void {
    if (!this.#hasMessage()) {
      this.#socket.resume()
      return
    }
    this.#socket.pause()
    if (this.#mayAnswer()) this.#scheduler.add(this)
  }

  /** Answers one query, unless the socket has backpressure or too many answers are pending. */
  answerNext(): void {
    const message = this.#mayAnswer() ? this.#nextMessage() : undefined
    if (message === undefined) return
    const answer = this.#responder.respond(message, 'tcp', this.#client)
    if (answer === undefined) {
      // Close the connection: a client that sends anything other than queries does not speak DNS.
      this.#socket.destroy()
      return
    }
    if (answer instanceof Promise) this.#wait(answer)
    else this.#send(answer)
    this.#schedule()
  }

  #mayAnswer(): boolean {
    return !this.#socket.destroyed && !this.#socket.writableNeedDrain && this.#pending < this.#limits.pending
  }

  #wait(answer: Promise<Buffer>): void {
    this.#pending++
    void answer.then(packet => {
      this.#pending--
      if (this.#socket.destroyed) return
      this.#send(packet)
      this.#schedule()
    })
  }

  #hasMessage(): boolean {
    return this.#received.length >= 2 && this.#received.length >= 2 + this.#received.readUInt16BE(0)
  }

  #nextMessage(): Buffer | undefined {
    if (!this.#hasMessage()) return undefined
    const end = 2 + this.#received.readUInt16BE(0)
    const message = this.#received.subarray(2, end)
    this.#received = this.#received.subarray(end)
    return message
  }

  #send(answer: Buffer): void {
    // Copy the answer after its length prefix: the stream retains the buffer, and cached answers are reused.
    const framed = Buffer.allocUnsafe(2 + answer.length)
    framed.writeUInt16BE(answer.length)
    answer.copy(framed, 2)
    this.#socket.write(framed)
  }
}
