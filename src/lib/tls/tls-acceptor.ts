import type { Socket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { containExceptions } from '../net/contain-exceptions.js'
import type { HandshakeOptions, CertificateReloader } from './certificate-reloader.js'
import { peerAddress } from '../net/listen.js'

export interface TlsAcceptorDeps {
  readonly certificates: Pick<CertificateReloader, 'options'>
  /** Timeout for the first byte, and again for the handshake, in milliseconds. */
  readonly handshakeMs: number
  /** Protocols that a client may select through ALPN. They are preferred to HTTP. */
  readonly protocols?: readonly string[]
  /** Receives each connection after its handshake. */
  readonly onConnection: (socket: TLSSocket) => void
  /** Receives non-TLS connections and their first bytes, which remain readable from the socket. */
  readonly onPlaintext: (socket: Socket, first: Buffer) => void
  /** Called for failed handshakes. `reason` is the code or message from OpenSSL or Node. */
  readonly onHandshakeError: (reason: string, client: string) => void
  /** Called with an exception that a listener of a TLS connection threw. */
  readonly onException: (error: string) => void
}

/** The handshake record type, which is the first byte of every TLS connection. */
const handshakeRecord = 0x16

/**
 * Upgrades accepted connections to TLS. Sniffs the first byte so that plaintext clients can get a useful error, and
 * checks for new certificates on each handshake.
 */
export class TlsAcceptor {
  readonly #deps: TlsAcceptorDeps
  /** Connections that have not sent anything yet. */
  readonly #silent = new Set<Socket>()
  #server: { readonly options: HandshakeOptions; readonly tls: Server } | undefined

  constructor(deps: TlsAcceptorDeps) {
    this.#deps = deps
  }

  /** Handles a newly accepted connection. */
  accept(socket: Socket): void {
    // HTTP servers allow half-open connections. With TLS, one whose client left during the handshake would never close.
    socket.allowHalfOpen = false
    this.#silent.add(socket)
    socket.setTimeout(this.#deps.handshakeMs, () => {
      if (this.#silent.has(socket)) socket.destroy()
    })
    socket.on('error', () => {
      socket.destroy()
    })
    socket.once('close', () => {
      this.#silent.delete(socket)
    })
    socket.once('readable', () => {
      this.#silent.delete(socket)
      const first = socket.read(socket.readableLength) as Buffer | null
      if (first === null) {
        socket.destroy()
        return
      }
      socket.setTimeout(0)
      socket.unshift(first)
      // Emitting this event is the documented way to inject a connection into a server.
      if (first[0] === handshakeRecord) this.#current().emit('connection', socket)
      else this.#deps.onPlaintext(socket, first)
    })
  }

  /** Closes the connections that have not sent anything yet, which would block the server's shutdown. */
  close(): void {
    for (const socket of this.#silent) socket.destroy()
  }

  /**
   * Returns a TLS server with the latest certificates. Sessions of the previous one are not resumed, so clients
   * authenticate again.
   */
  #current(): Server {
    const { certificates, handshakeMs, protocols = [] } = this.#deps
    const { options } = certificates
    if (this.#server?.options === options) return this.#server.tls
    const tls = createServer(
      {
        ...options,
        handshakeTimeout: handshakeMs,
        ALPNProtocols: [...protocols, 'http/1.1'],
      },
      this.#deps.onConnection,
    )
    containExceptions(tls, this.#deps.onException)
    tls.on('tlsClientError', (error: NodeJS.ErrnoException, socket: TLSSocket) => {
      // For a rejected client certificate, the error reports only that the connection closed.
      const reason = socket.authorizationError?.toString() ?? error.code ?? error.message
      this.#deps.onHandshakeError(reason, peerAddress(socket) ?? '')
      // A connection that timed out is still open.
      socket.destroy()
    })
    this.#server = { options, tls }
    return tls
  }
}
