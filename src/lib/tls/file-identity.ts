import type { X509Certificate } from 'node:crypto'
import { createSecureContext, type SecureContext, type TLSSocket } from 'node:tls'
import type { MusterError } from '../errors.js'
import { printable } from '../text/printable.js'
import type { AgentTls } from '../net/certificates/tls-settings.js'
import { certificateError } from '../net/certificates/certificate-errors.js'
import type { AgentIdentity } from './agent-identity.js'
import type { TlsPeer, Trusted } from './cluster-identity.js'
import type { KeyIdentity } from './auto-encrypt-identity.js'
import type { HandshakeOptions, CertificateReloader } from './certificate-reloader.js'
import type { Keyring } from './keyring.js'
import { peerError } from './peer-error.js'

export interface CertificateFileIdentityDeps {
  readonly files: Pick<CertificateReloader, 'options'>
  /** The identity derived from this agent's or the servers' encryption key, if any. */
  readonly byKey: KeyIdentity | undefined
  readonly rules: Pick<AgentTls, 'verifyIncoming' | 'verifyOutgoing' | 'verifyServerHostname'>
  /**
   * With `tls`, the agent presents its key-derived certificate regardless of its files. Either flag lets other client
   * agents do the same where a client certificate is required.
   */
  readonly autoEncrypt: { readonly tls: boolean; readonly allowTls: boolean }
  readonly datacenter: string
  readonly domain: string
}

/**
 * Mutual authentication with operator-provided certificates. Also accepts agents that authenticate with an encryption
 * key, where the rules allow it.
 */
export class CertificateFileIdentity implements AgentIdentity {
  readonly #deps: CertificateFileIdentityDeps
  readonly #incoming = new Map<Trusted, Cached<HandshakeOptions>>()
  readonly #outgoing = new Map<Trusted, Cached<SecureContext>>()

  constructor(deps: CertificateFileIdentityDeps) {
    this.#deps = deps
  }

  get keyring(): Keyring | undefined {
    return this.#deps.byKey?.keyring
  }

  get verifyIncoming(): boolean {
    const { rules, byKey } = this.#deps
    return rules.verifyIncoming || byKey?.verifyIncoming === true
  }

  get verifyOutgoing(): boolean {
    return this.#usesFilesOutgoing || this.#deps.byKey?.verifyOutgoing === true
  }

  /** An agent that also has a key presents its key-derived certificate to callers that send no SNI name. */
  get serverName(): string | undefined {
    const { datacenter, domain } = this.#deps
    return this.#usesFilesOutgoing ? `server.${datacenter}.${domain}` : undefined
  }

  get keysChanged(): (() => void) | undefined {
    return this.#deps.byKey?.keysChanged
  }

  readonly prepare = (address: string): Promise<void> | undefined => this.#deps.byKey?.prepare?.(address)

  options(trusted: Trusted): HandshakeOptions {
    const { files, byKey } = this.#deps
    const sources = { files: files.options, byKey: byKey?.options(trusted) }
    return getOrCreate(this.#incoming, trusted, sources, () => this.#listenWith(sources))
  }

  context(trusted: Trusted): SecureContext {
    const { files, byKey } = this.#deps
    if (!this.#usesFilesOutgoing && byKey !== undefined) return byKey.context(trusted)
    const sources = { files: files.options, byKey: byKey?.options(trusted) }
    return getOrCreate(this.#outgoing, trusted, sources, () =>
      createSecureContext({
        ...this.#ownCertificate(sources),
        // An encryption key does not prove a server here, since client agents may have it too.
        ca: [...caList(sources.files), ...(trusted === 'agents' ? caList(sources.byKey) : [])],
      }),
    )
  }

  peerOf(socket: TLSSocket, trusted: Trusted, side: 'caller' | 'called'): TlsPeer | undefined {
    const { rules, byKey, autoEncrypt } = this.#deps
    const certificate = socket.getPeerX509Certificate()
    if (certificate === undefined) {
      if (!this.verifyIncoming) return undefined
      if (autoEncrypt.allowTls && side === 'caller' && trusted === 'agents')
        return { kind: 'no-certificate', key: '', proven: true }
      throw peerError('NO_CERTIFICATE', 'it presented no certificate', 'configure it with "cert_file" and "key_file"')
    }
    if (byKey !== undefined && isKeyDerived(certificate))
      return this.#peerByKey(trusted, side, () => byKey.verifyPeer(socket, certificate))
    if (!socket.authorized) throw untrusted(certificate, String(socket.authorizationError))
    const checksHostname = rules.verifyServerHostname && (side === 'called' || rules.verifyIncoming)
    const proven = rules.verifyServerHostname && this.#isServer(certificate, trusted)
    if (!checksHostname || proven) return { kind: 'server', key: '', proven }
    if (trusted === 'agents') return { kind: 'client', key: '', proven: true }
    throw peerError(
      'CLIENT',
      `its certificate is not for ${this.#serverName(trusted)}, the name that a server must have: ${namesOf(certificate)}`,
      'specify a server instead, or configure it with a certificate from "muster tls cert create -server"',
    )
  }

  get #usesFilesOutgoing(): boolean {
    const { rules, autoEncrypt } = this.#deps
    return rules.verifyOutgoing || rules.verifyServerHostname || autoEncrypt.tls
  }

  #listenWith(sources: CertificateSources): HandshakeOptions {
    const { files, byKey } = sources
    const byFiles: HandshakeOptions = {
      ...this.#ownCertificate(sources),
      ca: [...caList(files), ...caList(byKey)],
      requestCert: true,
      rejectUnauthorized: false,
    }
    if (byKey === undefined) return byFiles
    const context = createSecureContext(byFiles)
    return {
      ...byFiles,
      cert: byKey.cert,
      key: byKey.key,
      SNICallback: (_name, done) => {
        done(null, context)
      },
    }
  }

  /** Returns the certificate and TLS options to use with peers that have file-based certificates. */
  #ownCertificate({ files, byKey }: CertificateSources): HandshakeOptions {
    const isByKey = byKey !== undefined && (files.cert === undefined || this.#deps.autoEncrypt.tls)
    return isByKey ? { ...files, cert: byKey.cert, key: byKey.key } : files
  }

  /** Verifies a peer that presented a key-derived certificate. */
  #peerByKey(trusted: Trusted, side: 'caller' | 'called', verify: () => TlsPeer): TlsPeer {
    const { rules, autoEncrypt } = this.#deps
    const requiresFiles = side === 'called' ? this.#usesFilesOutgoing : rules.verifyIncoming
    if (!requiresFiles) return verify()
    const acceptsKeys = side === 'called' || autoEncrypt.allowTls || autoEncrypt.tls
    if (trusted === 'agents' && acceptsKeys) return { ...verify(), kind: 'client' }
    throw keyOnlyError()
  }

  /** Whether the certificate has a server name. */
  #isServer(certificate: X509Certificate, trusted: Trusted): boolean {
    const { datacenter, domain } = this.#deps
    const datacenters = trusted === 'remote-servers' ? datacentersIn(certificate, domain) : [datacenter]
    return datacenters.some(
      name => certificate.checkHost(`server.${name}.${domain}`, { subject: 'never' }) !== undefined,
    )
  }

  #serverName(trusted: Trusted): string {
    const { datacenter, domain } = this.#deps
    return `server.${trusted === 'remote-servers' ? '<datacenter>' : datacenter}.${domain}`
  }
}

interface CertificateSources {
  readonly files: HandshakeOptions
  readonly byKey: HandshakeOptions | undefined
}

/** A cached value, valid while its source certificates are unchanged. */
interface Cached<T> {
  readonly from: CertificateSources
  readonly value: T
}

function getOrCreate<T>(cache: Map<Trusted, Cached<T>>, trusted: Trusted, from: CertificateSources, make: () => T): T {
  const known = cache.get(trusted)
  if (known?.from.files === from.files && known.from.byKey === from.byKey) return known.value
  const value = make()
  cache.set(trusted, { from, value })
  return value
}

/**
 * Returns only the configured CAs. Never falls back to the system's, which would trust any publicly issued certificate.
 */
const caList = (options: HandshakeOptions | undefined): readonly string[] => options?.ca ?? []

const isKeyDerived = ({ issuer }: X509Certificate): boolean =>
  /^CN=muster (?:servers|members) [0-9a-f]{8}$/.test(issuer)

/** Returns the candidate datacenters in a certificate's names. The caller must still verify the server name. */
const datacentersIn = ({ subjectAltName = '' }: X509Certificate, domain: string): readonly string[] =>
  [...subjectAltName.matchAll(/DNS:[^.,]+\.([^.,]+)\.([^,]+)/g)]
    .filter(([, , rest]) => rest?.toLowerCase() === domain)
    .map(([, datacenter = '']) => datacenter)

const namesOf = ({ subjectAltName, subject }: X509Certificate): string =>
  printable((subjectAltName ?? subject).slice(0, 200))

function untrusted(certificate: X509Certificate, code: string): MusterError {
  if (isKeyDerived(certificate)) return keyOnlyError()
  const { validFrom, validTo, issuer } = certificate
  if (code === 'CERT_HAS_EXPIRED' && Date.parse(validTo) < Date.now())
    return peerError(
      'EXPIRED',
      `its certificate expired at ${validTo}`,
      'replace its "cert_file" with a renewed certificate',
    )
  if (code === 'CERT_NOT_YET_VALID')
    return peerError(
      'NOT_YET_VALID',
      `its certificate is not valid before ${validFrom}`,
      'check the clocks of both machines',
    )
  const reason = certificateError(code) ?? code
  return peerError(
    'STRANGER',
    `its certificate, signed by ${printable(issuer.slice(0, 100))}, is not trusted: ${reason}`,
    'add its CA to "ca_file"',
  )
}

const keyOnlyError = (): MusterError =>
  peerError(
    'KEY_ALONE',
    'it authenticated by an encryption key alone, but a certificate signed by "ca_file" is required',
    'configure it with "cert_file", "key_file" and "verify_outgoing"; for client agents, "auto_encrypt" on both sides also works',
  )
