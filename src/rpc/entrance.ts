import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Clock } from '../common/clock.js'
import { MusterError } from '../common/errors.js'
import { TlsDoor, type AgentIdentity, type Peer, type Trusted } from '../tls/index.js'

/** What a port is entered through. */
export interface EntranceParts {
  readonly identity: AgentIdentity
  /** Who may enter. */
  readonly trusted: Trusted
  /** Milliseconds that a caller has for its first byte, and again for its handshake. */
  readonly handshakeMs: number
  /** Resets connections of which there are too many, before anything else is done for them. */
  readonly admit: (socket: Socket) => void
  /** Told of each connection that was closed for what its caller showed, and why. */
  readonly refused: (reason: MusterError, caller: string) => void
  readonly clock: Clock
}

/**
 * Milliseconds that connections have left whose key is taken no more: what is under way comes to its end, and callers,
 * whose own keys change in the same moment, have others by then.
 */
export const lastUseMs = 10_000

/**
 * Lets connections to a server only once their callers have proved that they belong to this agent's cluster. While a
 * cluster goes over to encryption, calls in the clear are let in as well.
 */
export class Entrance {
  readonly #parts: EntranceParts
  /** Who is at the other end of each connection, and which key of this agent it was made with. */
  readonly #peers = new Map<Socket, { readonly peer: Peer; readonly own: string | undefined }>()
  readonly #door: TlsDoor
  /** All connections of the port, whether their handshake is done or not. */
  readonly #open = new Set<Socket>()
  readonly #serve: (socket: Socket) => void

  /** Takes over the port of a server that does not listen yet. */
  constructor(server: Server, parts: EntranceParts) {
    this.#parts = parts
    const { identity, trusted, handshakeMs, admit, refused, clock } = parts
    // The server's own listener, which reads requests, is given the connections behind the door in their place.
    const listeners = server.listeners('connection')
    server.removeAllListeners('connection')
    this.#serve = socket => {
      for (const listener of listeners) listener.call(server, socket)
    }
    this.#door = new TlsDoor({
      certificates: {
        get options() {
          return identity.options(trusted)
        },
      },
      handshakeMs,
      enter: socket => {
        this.#enter(socket)
      },
      clearText: socket => {
        this.#enterInTheClear(socket)
      },
      failed: (reason, caller) => {
        refused(new MusterError('PEER_HANDSHAKE', `the handshake failed: ${reason}`), caller)
      },
    })
    identity.keyring?.onChange(change => {
      if (change === 'remove')
        clock.after(lastUseMs, () => {
          this.#cutUntrusted()
        })
    })
    server.on('connection', (socket: Socket) => {
      admit(socket)
      if (socket.destroyed) return
      this.#open.add(socket)
      socket.once('close', () => this.#open.delete(socket))
      this.#door.take(socket)
    })
  }

  /** Who is at the other end of a connection; undefined where it showed nothing, or is in the clear. */
  peerOf(socket: Socket): Peer | undefined {
    return this.#peers.get(socket)?.peer
  }

  /** Ends the connections that have said nothing yet. */
  close(): void {
    this.#door.close()
  }

  /** Ends all. */
  cut(): void {
    for (const socket of this.#open) socket.destroy()
  }

  /** Whoever is still there has to prove itself anew. */
  #cutUntrusted(): void {
    const taken = this.#parts.identity.keyring?.keys.map(({ id }) => id) ?? []
    const isGone = (key = ''): boolean => key !== '' && !taken.includes(key)
    // Whoever showed a certificate from files has not shown a key.
    for (const [socket, { peer, own }] of this.#peers)
      if (peer.key !== '' && (isGone(peer.key) || isGone(own))) socket.destroy()
  }

  #enter(socket: TLSSocket): void {
    const { identity, trusted, refused } = this.#parts
    try {
      const peer = identity.peerOf(socket, trusted, 'caller')
      if (peer !== undefined) {
        this.#peers.set(socket, { peer, own: identity.keyring?.keys[0].id })
        socket.once('close', () => this.#peers.delete(socket))
      }
    } catch (error) {
      if (error instanceof MusterError) refused(error, socket.remoteAddress ?? '')
      socket.destroy()
      return
    }
    this.#serve(socket)
  }

  #enterInTheClear(socket: Socket): void {
    const { identity, refused } = this.#parts
    if (!identity.verifyIncoming) {
      this.#serve(socket)
      return
    }
    const hint =
      'if it is an agent of this cluster, configure it with the same "encrypt" key, or with certificates and "verify_outgoing"'
    refused(new MusterError('PEER_CLEAR_TEXT', 'it does not encrypt', { hint }), socket.remoteAddress ?? '')
    socket.destroy()
  }
}
