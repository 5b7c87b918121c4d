import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { TlsAcceptor, type AgentIdentity, type TlsPeer, type Trusted } from '../../lib/tls/index.js'
import { peerAddress } from '../../lib/net/listen.js'
import { enrollmentProtocol, serveEnrollment } from './enrollment-channel.js'
import type { EnrollmentHandler } from './types.js'
import { multiplexProtocol } from './protocol.js'

/*
 * TLS termination on the cluster ports. A key here is an encryption key of the keyring, from which agents derive their
 * certificates.
 */

export interface PeerAcceptorDeps {
  readonly identity: AgentIdentity
  /** Which peers may connect. */
  readonly trusted: Trusted
  /** Timeout for the first byte, and again for the handshake, in milliseconds. */
  readonly handshakeMs: number
  /** Runs first for each connection and resets it if it exceeds the limit. */
  readonly admit: (socket: Socket) => void
  /** Receives the authenticated connections that carry frames instead of HTTP/1.1. */
  readonly onMultiplexed: (socket: Socket) => void
  /** Called for each connection that fails authentication. */
  readonly onRejected: (reason: MusterError, caller: string) => void
  /** Serves machines that enroll, which are not authenticated. Without one, their connections are closed. */
  readonly enrollmentHandler: () => EnrollmentHandler | undefined
  /** Called with an exception that a listener of a TLS connection threw. */
  readonly onException: (error: string) => void
  readonly clock: Clock
}

/**
 * Grace period for connections whose key was removed, in milliseconds. It lets in-flight requests finish, and callers,
 * whose keys change at the same time, open new connections.
 */
export const removedKeyGraceMs = 10_000

/**
 * Passes a connection to the server only after the peer authenticates as a member of this cluster. Also accepts
 * plaintext while a cluster migrates to encryption.
 */
export class PeerAcceptor {
  readonly #deps: PeerAcceptorDeps
  /** The peer of each connection, and the local key that the connection uses. */
  readonly #peers = new Map<Socket, { readonly peer: TlsPeer; readonly localKey: string | undefined }>()
  readonly #tlsAcceptor: TlsAcceptor
  /** All connections, including those still in the handshake. */
  readonly #open = new Set<Socket>()
  readonly #serve: (socket: Socket) => void

  /** Takes over connection handling for a server that is not listening yet. */
  constructor(server: Server, deps: PeerAcceptorDeps) {
    this.#deps = deps
    const { identity, trusted, handshakeMs, admit, onRejected, clock } = deps
    // Give the server's own listener, which parses requests, the accepted sockets instead of the raw ones.
    const listeners = server.listeners('connection')
    server.removeAllListeners('connection')
    this.#serve = socket => {
      for (const listener of listeners) listener.call(server, socket)
    }
    this.#tlsAcceptor = new TlsAcceptor({
      certificates: {
        get options() {
          return identity.options(trusted)
        },
      },
      handshakeMs,
      onException: deps.onException,
      protocols: [multiplexProtocol, enrollmentProtocol],
      onConnection: socket => {
        if (socket.alpnProtocol === enrollmentProtocol) this.#acceptEnrollment(socket)
        else this.#acceptTls(socket)
      },
      onPlaintext: socket => {
        this.#acceptPlaintext(socket)
      },
      onHandshakeError: (reason, caller) => {
        onRejected(new MusterError('PEER_HANDSHAKE', `the handshake failed: ${reason}`), caller)
      },
    })
    identity.keyring?.onChange(change => {
      if (change === 'remove')
        clock.after(removedKeyGraceMs, () => {
          this.#closeUntrusted()
        })
    })
    server.on('connection', (socket: Socket) => {
      admit(socket)
      if (socket.destroyed) return
      this.#open.add(socket)
      socket.once('close', () => this.#open.delete(socket))
      this.#tlsAcceptor.accept(socket)
    })
  }

  /** Returns the connection's peer; undefined if it presented no credentials or uses plaintext. */
  peerOf(socket: Socket): TlsPeer | undefined {
    return this.#peers.get(socket)?.peer
  }

  /** Closes the connections that have not sent anything yet. */
  close(): void {
    this.#tlsAcceptor.close()
  }

  destroyAll(): void {
    for (const socket of this.#open) socket.destroy()
  }

  #acceptEnrollment(socket: Socket): void {
    const handler = this.#deps.enrollmentHandler()
    if (handler === undefined) socket.end(() => socket.destroy())
    else void serveEnrollment(socket, handler, this.#deps.clock)
  }

  /** Closes connections that use a removed key, so their peers must authenticate again. */
  #closeUntrusted(): void {
    const keyIds = this.#deps.identity.keyring?.keys.map(({ id }) => id) ?? []
    const isRemoved = (key = ''): boolean => key !== '' && !keyIds.includes(key)
    // The `key` of a peer with a file-based certificate is '', and no key removal affects it.
    for (const [socket, { peer, localKey }] of this.#peers)
      if (peer.key !== '' && (isRemoved(peer.key) || isRemoved(localKey))) socket.destroy()
  }

  #acceptTls(socket: TLSSocket): void {
    const { identity, trusted, onRejected } = this.#deps
    try {
      const peer = identity.peerOf(socket, trusted, 'caller')
      if (peer !== undefined) {
        this.#peers.set(socket, { peer, localKey: identity.keyring?.keys[0].id })
        socket.once('close', () => this.#peers.delete(socket))
      }
    } catch (error) {
      if (error instanceof MusterError) onRejected(error, peerAddress(socket) ?? '')
      socket.destroy()
      return
    }
    if (socket.alpnProtocol === multiplexProtocol) this.#deps.onMultiplexed(socket)
    else this.#serve(socket)
  }

  #acceptPlaintext(socket: Socket): void {
    const { identity, onRejected } = this.#deps
    if (!identity.verifyIncoming) {
      this.#serve(socket)
      return
    }
    const hint =
      'if it is an agent of this cluster, configure it with the same "encrypt" key, or with certificates and "verify_outgoing"'
    onRejected(new MusterError('PEER_CLEAR_TEXT', 'it does not encrypt', { hint }), peerAddress(socket) ?? '')
    socket.destroy()
  }
}
