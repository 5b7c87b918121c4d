import http, { type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { MusterError } from '../../lib/errors.js'
import { containExceptions } from '../../lib/net/contain-exceptions.js'
import { listenTcp, peerAddress } from '../../lib/net/listen.js'
import { networks } from '../../lib/net/networks.js'
import type { TlsPeer } from '../../lib/tls/index.js'
import { cannotListen } from './cannot-listen.js'
import { ConnectionLimit } from './connection-limit.js'
import { IncomingConnection, type IncomingConnectionDeps } from './multiplex/incoming-connection.js'
import { acceptUpgrade } from './multiplex/upgrade.js'
import { PeerAcceptor, type PeerAcceptorDeps } from './peer-acceptor.js'
import { noCertificateError } from './peer-access.js'
import { headers, notMusterError, outdatedError, protocolRange, serverTimeoutMs } from './protocol.js'
import { respondFailure } from './respond.js'
import type { RpcPort } from './types.js'

/**
 * Listen settings for the LAN or WAN port. Port 0 picks a free port and -1 disables it. `allowed` lists CIDRs; empty
 * allows all.
 */
export interface RpcListen {
  readonly bind: string
  readonly port: number
  readonly allowed: readonly string[]
}

export interface ClusterPortDeps extends IncomingConnectionDeps, Pick<PeerAcceptorDeps, 'enrollmentHandler'> {
  /** TLS identity and settings; absent if all RPCs are plaintext. */
  readonly secured: Pick<PeerAcceptorDeps, 'identity' | 'handshakeMs'> | undefined
  readonly connectionsPerClient: () => number
  readonly onAccepted: () => void
  readonly onRejected: (reason: MusterError, caller: string) => void
}

/** In ms: how often Node.js checks the timeouts, and how long the requests in flight can delay closing. */
const timingMs = { check: 2000, close: 2000 }

/** The LAN or WAN port: accepts and authenticates connections. HTTP/1.1 serves only to upgrade a plaintext one. */
export class ClusterPort {
  readonly name: RpcPort
  readonly #listen: RpcListen
  readonly #deps: ClusterPortDeps
  readonly #server: http.Server
  readonly #acceptor: PeerAcceptor | undefined
  readonly #multiplexed = new Map<Socket, IncomingConnection>()

  constructor(name: RpcPort, listen: RpcListen, deps: ClusterPortDeps) {
    this.name = name
    this.#listen = listen
    this.#deps = deps
    const server = (this.#server = http.createServer(
      {
        headersTimeout: serverTimeoutMs.headers,
        connectionsCheckingInterval: timingMs.check,
        noDelay: true,
        keepAlive: true,
      },
      (request, response) => {
        this.#rejectHttp(request, response)
      },
    ))
    containExceptions(server, deps.onException)
    const { admit } = new ConnectionLimit(networks(listen.allowed), deps.connectionsPerClient, deps.onRejected)
    // Only servers communicate across datacenters.
    const trusted = name === 'wan' ? 'remote-servers' : 'agents'
    this.#acceptor =
      deps.secured
      && new PeerAcceptor(server, { ...deps, ...deps.secured, trusted, admit, onMultiplexed: this.#multiplex })
    if (this.#acceptor === undefined) server.on('connection', admit)
    server.on('connection', deps.onAccepted).on('upgrade', (request: IncomingMessage, stream) => {
      // For a request with a body, which no agent sends, Node.js 26 passes a wrapper that emits errors of its own.
      if (stream !== request.socket) stream.destroy()
      else if (acceptUpgrade(request)) this.#multiplex(request.socket)
    })
    server.on('clientError', (_error, socket) => socket.destroy())
  }

  /**
   * Resolves to the bound port.
   * @throws MusterError CLUSTER_LISTEN
   */
  async listen(): Promise<number> {
    const { bind, port } = this.#listen
    // Keep the default backlog: in a longer one, callers time out before an overloaded server accepts them.
    await listenTcp(this.#server, bind, port).catch((error: unknown) => {
      throw cannotListen(this.name, bind, port, error)
    })
    return (this.#server.address() as AddressInfo).port
  }

  /** Returns undefined if the peer presented no credentials or uses plaintext. */
  peerOf(socket: Socket): TlsPeer | undefined {
    return this.#acceptor?.peerOf(socket)
  }

  /** Rejects an agent without a certificate. `auto_encrypt` lets it connect, but only to request one. */
  requireCertificate(socket: Socket): void {
    if (this.peerOf(socket)?.kind !== 'no-certificate') return
    const reason = noCertificateError()
    this.#deps.onRejected(reason, peerAddress(socket) ?? '')
    throw reason
  }

  async close(): Promise<void> {
    const forceClose = this.#deps.clock.after(timingMs.close, () => {
      this.#server.closeAllConnections()
      this.#acceptor?.destroyAll()
      for (const socket of this.#multiplexed.keys()) socket.destroy()
    })
    const closed = new Promise(resolve => this.#server.close(resolve))
    this.#server.closeIdleConnections()
    this.#acceptor?.close()
    for (const connection of this.#multiplexed.values()) connection.closeWhenIdle()
    await closed
    forceClose.cancel()
  }

  #rejectHttp(request: IncomingMessage, response: ServerResponse): void {
    const caller = peerAddress(request.socket) ?? ''
    const isAgent = request.headers[headers.protocol] !== undefined
    const reason = (isAgent ? outdatedError : notMusterError)(`the caller at ${caller}`)
    if (isAgent) this.#deps.onRejected(reason, caller)
    respondFailure(response.setHeader(headers.protocol, protocolRange).setHeader('connection', 'close'), reason)
  }

  readonly #multiplex = (socket: Socket): void => {
    const connection = new IncomingConnection(socket, this.#deps)
    this.#multiplexed.set(socket, connection)
    socket.once('close', () => this.#multiplexed.delete(socket))
    if (!this.#server.listening) connection.closeWhenIdle()
  }
}
