import { X509Certificate, type KeyObject } from 'node:crypto'
import { createSecureContext, type SecureContext, type TLSSocket } from 'node:tls'
import { MusterError } from '../common/errors.js'
import { printable } from '../common/printable.js'
import { tlsVersions } from '../common/tls-settings.js'
import { createAgentCertificate, type AgentCertificate, type AgentNames } from './agent-certificate.js'
import type { EncryptionKey } from './encryption-key.js'
import type { HandshakeOptions } from './kept-certificates.js'
import type { Keyring, Keys } from './keyring.js'
import { refusal } from './peer-refusal.js'

/** What an agent shows that it is. */
export type AgentKind = 'server' | 'client'

/** Whose certificates are taken: those of this datacenter's servers alone, of servers anywhere, or of all agents. */
export type Trusted = 'servers' | 'remote-servers' | 'agents'

/** What an agent showed in a handshake. An applicant showed nothing: it may ask for a certificate, and nothing else. */
export interface Peer {
  readonly kind: AgentKind | 'applicant'
  /** {@link EncryptionKey.id} of the key that its certificate comes from; '' for one from files. */
  readonly key: string
  /** Whether that is certain: without `verify_server_hostname` every certificate from files passes for a server's. */
  readonly proven: boolean
}

/** What an agent is known by to the others of its cluster. */
export interface ClusterIdentityParts {
  readonly keyring: Keyring
  /** Whether it shows that it is a server, which takes a full key. */
  readonly kind: AgentKind
  readonly names: AgentNames
  /** Whether connections in the clear are refused. */
  readonly verifyIncoming: boolean
  /** Whether calls are made over TLS. */
  readonly verifyOutgoing: boolean
  /** Wall-clock milliseconds. */
  readonly now: () => number
}

/**
 * How an agent proves itself to the others of its cluster, and they to it. Whoever begins a handshake asks for
 * {@link options} or {@link context}, which renew the agent's certificate in time.
 */
export class ClusterIdentity {
  readonly #parts: ClusterIdentityParts
  #own: AgentCertificate | undefined
  readonly #options = new Map<Trusted, HandshakeOptions>()
  readonly #contexts = new Map<Trusted, SecureContext>()
  #authorities: readonly { readonly key: string; readonly kind: AgentKind; readonly publicKey: KeyObject }[]

  constructor(parts: ClusterIdentityParts) {
    this.#parts = parts
    this.#authorities = authoritiesOf(parts.keyring.keys)
    parts.keyring.onChange(() => {
      this.#authorities = authoritiesOf(parts.keyring.keys)
      this.#renew()
    })
  }

  /** Its keys, which may be changed while it runs. */
  get keyring(): Keyring {
    return this.#parts.keyring
  }

  get keys(): Keys {
    return this.#parts.keyring.keys
  }

  get verifyIncoming(): boolean {
    return this.#parts.verifyIncoming
  }

  get verifyOutgoing(): boolean {
    return this.#parts.verifyOutgoing
  }

  /**
   * What a handshake is done with: the same object until there is another. It lets every handshake come to its end:
   * {@link peerOf} has to be asked before anything is read or written.
   */
  options(trusted: Trusted): HandshakeOptions {
    if (this.#own === undefined || this.#parts.now() >= this.#own.renewAt) this.#renew()
    const known = this.#options.get(trusted)
    if (known !== undefined) return known
    const { cert, key } = this.#own ?? {}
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

  /** The same, ready for calls. */
  context(trusted: Trusted): SecureContext {
    const options = this.options(trusted)
    const known = this.#contexts.get(trusted)
    if (known !== undefined) return known
    const context = createSecureContext(options)
    this.#contexts.set(trusted, context)
    return context
  }

  /**
   * Who is at the other end of a connection whose handshake is done.
   * @throws MusterError PEER_... that says why it is not taken; the connection has to be closed then
   */
  peerOf(socket: TLSSocket): Peer {
    return this.judge(socket, socket.getPeerX509Certificate())
  }

  /**
   * The same of a certificate that was taken from the connection before: of a called agent Node.js gives it once.
   * @throws MusterError PEER_...
   */
  judge(socket: Pick<TLSSocket, 'authorized' | 'authorizationError'>, certificate: X509Certificate | undefined): Peer {
    // The authority may have signed others that sign: what they sign is nobody's.
    const signer = certificate && this.#authorities.find(({ publicKey }) => certificate.verify(publicKey))
    if (socket.authorized && signer !== undefined) return { kind: signer.kind, key: signer.key, proven: true }
    throw this.#refusal(
      certificate,
      String(socket.authorizationError ?? 'it is not signed directly by a CA of this cluster'),
    )
  }

  #renew(): void {
    const { keyring, kind, names, now } = this.#parts
    const [{ servers, members }] = keyring.keys
    const issuer = kind === 'server' ? servers.issuer : members.issuer
    if (issuer === undefined) throw new MusterError('ENCRYPT_KEY', 'a server cannot use a join key')
    this.#own = createAgentCertificate(issuer, names, now())
    this.#options.clear()
    this.#contexts.clear()
  }

  #refusal(certificate: X509Certificate | undefined, fault: string): MusterError {
    const ids = this.keys.map(({ id }) => id)
    if (certificate === undefined)
      return refusal('NO_CERTIFICATE', 'it showed no certificate', 'configure it with the same "encrypt" key as this agent')
    const { validFrom, validTo, issuer } = certificate
    const [, whose, id] = /^CN=muster (servers|members) ([0-9a-f]{8})$/.exec(issuer) ?? []
    if (id === undefined) {
      const who = printable(issuer.slice(0, 100))
      return refusal('STRANGER', `its certificate has an unknown issuer: ${who}`, 'is it an agent of this cluster?')
    }
    if (!ids.includes(id))
      return refusal(
        'OTHER_KEY',
        `it has another encryption key (${id}, this agent has ${ids.join(', ')})`,
        'configure both agents with the same "encrypt" key; if one was offline during a key rotation, also remove serf/local.keyring from its data directory',
      )
    const clocks = 'agents renew their certificates daily; check the clocks of both machines'
    if (fault === 'CERT_HAS_EXPIRED') return refusal('EXPIRED', `its certificate expired at ${validTo}`, clocks)
    if (fault === 'CERT_NOT_YET_VALID')
      return refusal('NOT_YET_VALID', `its certificate is not valid before ${validFrom}`, clocks)
    if (whose === 'members')
      return refusal('CLIENT', 'it is a client agent, but only servers are accepted here', 'specify a server instead')
    return refusal('STRANGER', `its certificate cannot be verified: ${fault}`, 'is it an agent of this cluster?')
  }
}

const authoritiesOf = (keys: readonly EncryptionKey[]) =>
  keys.flatMap(
    ({ id, servers, members }) =>
      [
        { key: id, kind: 'server', publicKey: new X509Certificate(servers.certificate).publicKey },
        { key: id, kind: 'client', publicKey: new X509Certificate(members.certificate).publicKey },
      ] as const,
  )
