import { X509Certificate, type KeyObject } from 'node:crypto'
import { createSecureContext, type SecureContext, type TLSSocket } from 'node:tls'
import { MusterError } from '../errors.js'
import { printable } from '../text/printable.js'
import { tlsVersions } from '../net/certificates/tls-settings.js'
import { createAgentCertificate, needsRenewal, type AgentCertificate, type AgentNames } from './agent-certificate.js'
import type { EncryptionKey } from './encryption-key.js'
import type { HandshakeOptions } from './certificate-reloader.js'
import type { Keyring, KeyringKeys } from './keyring.js'
import { peerError } from './peer-error.js'

export type AgentKind = 'server' | 'client'

/** Whose certificates to accept: this datacenter's servers, servers of any datacenter, or all agents. */
export type Trusted = 'servers' | 'remote-servers' | 'agents'

/** A peer's identity from the handshake. A `no-certificate` peer may only request a certificate. */
export interface TlsPeer {
  readonly kind: AgentKind | 'no-certificate'
  /** The {@link EncryptionKey.id} that its certificate derives from; '' for a file-based certificate. */
  readonly key: string
  /** Whether `kind` is verified. Without `verify_server_hostname`, any file-based certificate passes as a server's. */
  readonly proven: boolean
}

export interface ClusterIdentityDeps {
  readonly keyring: Keyring
  /** Authenticating as a server requires a full key. */
  readonly kind: AgentKind
  readonly names: AgentNames
  /** Whether plaintext connections are rejected. */
  readonly verifyIncoming: boolean
  /** Whether outgoing RPCs use TLS. */
  readonly verifyOutgoing: boolean
  /** Wall-clock milliseconds. */
  readonly now: () => number
}

/**
 * Mutual authentication between agents, based on the encryption key. Call {@link options} or {@link context} for every
 * handshake; they renew the agent's certificate when it is due.
 */
export class ClusterIdentity {
  readonly #deps: ClusterIdentityDeps
  #certificate: AgentCertificate | undefined
  readonly #options = new Map<Trusted, HandshakeOptions>()
  readonly #contexts = new Map<Trusted, SecureContext>()
  #cas: readonly { readonly key: string; readonly kind: AgentKind; readonly publicKey: KeyObject }[]

  constructor(deps: ClusterIdentityDeps) {
    this.#deps = deps
    this.#cas = casOf(deps.keyring.keys)
    deps.keyring.onChange(() => {
      this.#cas = casOf(deps.keyring.keys)
      this.#renew()
    })
  }

  /** The keys can change at runtime. */
  get keyring(): Keyring {
    return this.#deps.keyring
  }

  get keys(): KeyringKeys {
    return this.#deps.keyring.keys
  }

  get verifyIncoming(): boolean {
    return this.#deps.verifyIncoming
  }

  get verifyOutgoing(): boolean {
    return this.#deps.verifyOutgoing
  }

  /**
   * Returns the TLS options; the same object until they change. They let every handshake complete, so call
   * {@link peerOf} before reading or writing.
   */
  options(trusted: Trusted): HandshakeOptions {
    if (this.#certificate === undefined || needsRenewal(this.#certificate, this.#deps.now())) this.#renew()
    const known = this.#options.get(trusted)
    if (known !== undefined) return known
    const { cert, key } = this.#certificate ?? {}
    const options: HandshakeOptions = {
      ...(cert !== undefined && { cert }),
      ...(key !== undefined && { key }),
      ca: this.keys.flatMap(({ servers, members }) => [
        servers.certificate,
        ...(trusted === 'agents' ? [members.certificate] : []),
      ]),
      minVersion: tlsVersions.tls13,
      requestCert: true,
      rejectUnauthorized: false,
    }
    this.#options.set(trusted, options)
    return options
  }

  /** Like {@link options}, as a context for outgoing connections. */
  context(trusted: Trusted): SecureContext {
    const options = this.options(trusted)
    const known = this.#contexts.get(trusted)
    if (known !== undefined) return known
    const context = createSecureContext(options)
    this.#contexts.set(trusted, context)
    return context
  }

  /**
   * Verifies the peer after the handshake.
   * @throws MusterError PEER_... with the reason for rejection; the connection must then be closed
   */
  peerOf(socket: TLSSocket): TlsPeer {
    return this.verifyPeer(socket, socket.getPeerX509Certificate())
  }

  /**
   * Like {@link peerOf}, for a certificate that was already retrieved. On outgoing connections Node.js returns it only
   * once.
   * @throws MusterError PEER_...
   */
  verifyPeer(
    socket: Pick<TLSSocket, 'authorized' | 'authorizationError'>,
    certificate: X509Certificate | undefined,
  ): TlsPeer {
    // Require a direct signature by the CA; certificates from intermediate CAs are not accepted.
    const signer = certificate && this.#cas.find(({ publicKey }) => certificate.verify(publicKey))
    if (socket.authorized && signer !== undefined) return { kind: signer.kind, key: signer.key, proven: true }
    throw this.#rejection(
      certificate,
      String(socket.authorizationError ?? 'it is not signed directly by a CA of this cluster'),
    )
  }

  #renew(): void {
    const { keyring, kind, names, now } = this.#deps
    const [{ servers, members }] = keyring.keys
    const issuer = kind === 'server' ? servers.issuer : members.issuer
    if (issuer === undefined) throw new MusterError('ENCRYPT_KEY', 'a server cannot use a join key')
    this.#certificate = createAgentCertificate(issuer, names, now())
    this.#options.clear()
    this.#contexts.clear()
  }

  #rejection(certificate: X509Certificate | undefined, reason: string): MusterError {
    const ids = this.keys.map(({ id }) => id)
    if (certificate === undefined)
      return peerError(
        'NO_CERTIFICATE',
        'it presented no certificate',
        'configure it with the same "encrypt" key as this agent',
      )
    const { validFrom, validTo, issuer } = certificate
    const [, caName, id] = /^CN=muster (servers|members) ([0-9a-f]{8})$/.exec(issuer) ?? []
    if (id === undefined) {
      const issuerName = printable(issuer.slice(0, 100))
      return peerError(
        'STRANGER',
        `its certificate has an unknown issuer: ${issuerName}`,
        'is it an agent of this cluster?',
      )
    }
    if (!ids.includes(id))
      return peerError(
        'OTHER_KEY',
        `it has another encryption key (${id}, this agent has ${ids.join(', ')})`,
        'configure both agents with the same "encrypt" key; if one was offline during a key rotation, also remove serf/local.keyring from its data directory',
      )
    const clocks = 'agents renew their certificates daily; check the clocks of both machines'
    if (reason === 'CERT_HAS_EXPIRED') return peerError('EXPIRED', `its certificate expired at ${validTo}`, clocks)
    if (reason === 'CERT_NOT_YET_VALID')
      return peerError('NOT_YET_VALID', `its certificate is not valid before ${validFrom}`, clocks)
    if (caName === 'members')
      return peerError('CLIENT', 'it is a client agent, but only servers are accepted here', 'specify a server instead')
    return peerError('STRANGER', `its certificate cannot be verified: ${reason}`, 'is it an agent of this cluster?')
  }
}

const casOf = (keys: readonly EncryptionKey[]) =>
  keys.flatMap(
    ({ id, servers, members }) =>
      [
        { key: id, kind: 'server', publicKey: new X509Certificate(servers.certificate).publicKey },
        { key: id, kind: 'client', publicKey: new X509Certificate(members.certificate).publicKey },
      ] as const,
  )
