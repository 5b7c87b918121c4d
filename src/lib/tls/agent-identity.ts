import type { SecureContext, TLSSocket } from 'node:tls'
import type { TlsPeer, Trusted } from './cluster-identity.js'
import type { HandshakeOptions } from './certificate-reloader.js'
import type { Keyring } from './keyring.js'

/**
 * Mutual authentication between agents. Call {@link options} or {@link context} for every handshake, since that is what
 * renews certificates.
 */
export interface AgentIdentity {
  /** The encryption keys, which can change at runtime; undefined if there are none. */
  readonly keyring: Keyring | undefined
  /** Whether plaintext connections are rejected. */
  readonly verifyIncoming: boolean
  /** Whether outgoing RPCs use TLS. */
  readonly verifyOutgoing: boolean
  /** The SNI name to send, if the peer uses it to select a certificate. */
  readonly serverName?: string | undefined
  /** Called when the servers change their keys, on an agent that has no keys and gets its certificate from them. */
  readonly keysChanged?: (() => void) | undefined
  /**
   * Called before connecting to an address. The connection must wait for the result, since the agent may need to fetch
   * a certificate first.
   */
  readonly prepare?: (address: string) => Promise<void> | undefined
  /**
   * Returns the TLS options for incoming connections; the same object until they change. They let every handshake
   * complete, so call {@link peerOf} before reading or writing.
   */
  options(trusted: Trusted): HandshakeOptions
  /** Returns the TLS context for outgoing connections. These also require {@link peerOf}. */
  context(trusted: Trusted): SecureContext
  /**
   * Verifies the peer after the handshake. Returns undefined for a caller without a certificate if plaintext callers
   * are accepted too.
   * @throws MusterError PEER_... with the reason for rejection; the connection must then be closed
   */
  peerOf(socket: TLSSocket, trusted: Trusted, side: 'caller' | 'called'): TlsPeer | undefined
}
