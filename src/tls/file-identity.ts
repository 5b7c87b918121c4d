import type { X509Certificate } from 'node:crypto'
import { createSecureContext, type SecureContext, type TLSSocket } from 'node:tls'
import type { MusterError } from '../common/errors.js'
import { printable } from '../common/printable.js'
import type { AgentTls } from '../common/tls-settings.js'
import { trustFault } from '../common/trust-fault.js'
import type { AgentIdentity } from './agent-identity.js'
import type { Peer, Trusted } from './cluster-identity.js'
import type { KeyIdentity } from './handed-identity.js'
import type { HandshakeOptions, KeptCertificates } from './kept-certificates.js'
import type { Keyring } from './keyring.js'
import { refusal } from './peer-refusal.js'

export interface FileIdentityParts {
  readonly files: Pick<KeptCertificates, 'options'>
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
export class FileIdentity implements AgentIdentity {
  readonly #parts: FileIdentityParts
  readonly #listening = new Map<Trusted, Made<HandshakeOptions>>()
  readonly #calling = new Map<Trusted, Made<SecureContext>>()

  constructor(parts: FileIdentityParts) {
    this.#parts = parts
  }

  get keyring(): Keyring | undefined {
    return this.#parts.byKey?.keyring
  }

  get verifyIncoming(): boolean {
    const { rules, byKey } = this.#parts
    return rules.verifyIncoming || byKey?.verifyIncoming === true
  }

  get verifyOutgoing(): boolean {
    return this.#callsByFiles || this.#parts.byKey?.verifyOutgoing === true
  }

  /** An agent that also has a key presents its key-derived certificate to callers that send no SNI name. */
  get callsFor(): string | undefined {
    const { datacenter, domain } = this.#parts
    return this.#callsByFiles ? `server.${datacenter}.${domain}` : undefined
  }

  get keysChanged(): (() => void) | undefined {
    return this.#parts.byKey?.keysChanged
  }

  readonly prepare = (address: string): Promise<void> | undefined => this.#parts.byKey?.prepare?.(address)

  options(trusted: Trusted): HandshakeOptions {
    const { files, byKey } = this.#parts
    const sources = { files: files.options, byKey: byKey?.options(trusted) }
    return remembered(this.#listening, trusted, sources, () => this.#listenWith(sources))
  }

  context(trusted: Trusted): SecureContext {
    const { files, byKey } = this.#parts
    if (!this.#callsByFiles && byKey !== undefined) return byKey.context(trusted)
    const sources = { files: files.options, byKey: byKey?.options(trusted) }
    return remembered(this.#calling, trusted, sources, () =>
      createSecureContext({
        ...this.#own(sources),
        // An encryption key does not prove a server here, since client agents may have it too.
        ca: [...authorities(sources.files), ...(trusted === 'agents' ? authorities(sources.byKey) : [])],
      }),
    )
  }

  peerOf(socket: TLSSocket, trusted: Trusted, end: 'caller' | 'called'): Peer | undefined {
    const { rules, byKey, autoEncrypt } = this.#parts
    const certificate = socket.getPeerX509Certificate()
    if (certificate === undefined) {
      if (!this.verifyIncoming) return undefined
      if (autoEncrypt.allowTls && end === 'caller' && trusted === 'agents')
        return { kind: 'applicant', key: '', proven: true }
      throw refusal('NO_CERTIFICATE', 'it showed no certificate', 'configure it with "cert_file" and "key_file"')
    }
    if (byKey !== undefined && isOfKey(certificate))
      return this.#peerByKey(trusted, end, () => byKey.judge(socket, certificate))
    if (!socket.authorized) throw untrusted(certificate, String(socket.authorizationError))
    const judged = rules.verifyServerHostname && (end === 'called' || rules.verifyIncoming)
    const proven = rules.verifyServerHostname && this.#isServer(certificate, trusted)
    if (!judged || proven) return { kind: 'server', key: '', proven }
    if (trusted === 'agents') return { kind: 'client', key: '', proven: true }
    throw refusal(
      'CLIENT',
      `its certificate is not for ${this.#serverName(trusted)}, as that of a server has to be: ${namesOf(certificate)}`,
      'specify a server instead, or configure it with a certificate from "muster tls cert create -server"',
    )
  }

  get #callsByFiles(): boolean {
    const { rules, autoEncrypt } = this.#parts
    return rules.verifyOutgoing || rules.verifyServerHostname || autoEncrypt.tls
  }

  #listenWith(sources: Sources): HandshakeOptions {
    const { files, byKey } = sources
    const byFiles: HandshakeOptions = {
      ...this.#own(sources),
      ca: [...authorities(files), ...authorities(byKey)],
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
  #own({ files, byKey }: Sources): HandshakeOptions {
    const isByKey = byKey !== undefined && (files.cert === undefined || this.#parts.autoEncrypt.tls)
    return isByKey ? { ...files, cert: byKey.cert, key: byKey.key } : files
  }

  /** Verifies a peer that presented a key-derived certificate. */
  #peerByKey(trusted: Trusted, end: 'caller' | 'called', judge: () => Peer): Peer {
    const { rules, autoEncrypt } = this.#parts
    const demandsFiles = end === 'called' ? this.#callsByFiles : rules.verifyIncoming
    if (!demandsFiles) return judge()
    const takesKeys = end === 'called' || autoEncrypt.allowTls || autoEncrypt.tls
    if (trusted === 'agents' && takesKeys) return { ...judge(), kind: 'client' }
    throw keyAlone()
  }

  /** Whether the certificate has a server name. */
  #isServer(certificate: X509Certificate, trusted: Trusted): boolean {
    const { datacenter, domain } = this.#parts
    const datacenters = trusted === 'remote-servers' ? datacentersIn(certificate, domain) : [datacenter]
    return datacenters.some(
      name => certificate.checkHost(`server.${name}.${domain}`, { subject: 'never' }) !== undefined,
    )
  }

  #serverName(trusted: Trusted): string {
    const { datacenter, domain } = this.#parts
    return `server.${trusted === 'remote-servers' ? '<datacenter>' : datacenter}.${domain}`
  }
}

interface Sources {
  readonly files: HandshakeOptions
  readonly byKey: HandshakeOptions | undefined
}

/** A cached value, valid while its source certificates are unchanged. */
interface Made<T> {
  readonly from: Sources
  readonly value: T
}

function remembered<T>(made: Map<Trusted, Made<T>>, trusted: Trusted, from: Sources, make: () => T): T {
  const known = made.get(trusted)
  if (known?.from.files === from.files && known.from.byKey === from.byKey) return known.value
  const value = make()
  made.set(trusted, { from, value })
  return value
}

/**
 * Returns only the configured CAs. Never falls back to the system's, which would trust any publicly issued certificate.
 */
const authorities = (options: HandshakeOptions | undefined): readonly string[] => [options?.ca ?? []].flat().map(String)

const isOfKey = ({ issuer }: X509Certificate): boolean => /^CN=muster (?:servers|members) [0-9a-f]{8}$/.test(issuer)

/** Returns the candidate datacenters in a certificate's names. The caller must still verify the server name. */
const datacentersIn = ({ subjectAltName = '' }: X509Certificate, domain: string): readonly string[] =>
  [...subjectAltName.matchAll(/DNS:[^.,]+\.([^.,]+)\.([^,]+)/g)]
    .filter(([, , rest]) => rest?.toLowerCase() === domain)
    .map(([, datacenter = '']) => datacenter)

const namesOf = ({ subjectAltName, subject }: X509Certificate): string =>
  printable((subjectAltName ?? subject).slice(0, 200))

function untrusted(certificate: X509Certificate, fault: string): MusterError {
  if (isOfKey(certificate)) return keyAlone()
  const { validFrom, validTo, issuer } = certificate
  if (fault === 'CERT_HAS_EXPIRED' && Date.parse(validTo) < Date.now())
    return refusal('EXPIRED', `its certificate expired at ${validTo}`, 'replace its "cert_file" with a renewed certificate')
  if (fault === 'CERT_NOT_YET_VALID')
    return refusal(
      'NOT_YET_VALID',
      `its certificate is not valid before ${validFrom}`,
      'check the clocks of both machines',
    )
  const why = trustFault(fault) ?? fault
  return refusal(
    'STRANGER',
    `its certificate, signed by ${printable(issuer.slice(0, 100))}, is not trusted: ${why}`,
    'add its CA to "ca_file"',
  )
}

const keyAlone = (): MusterError =>
  refusal(
    'KEY_ALONE',
    'it authenticated by an encryption key alone, but a certificate signed by "ca_file" is required',
    'configure it with "cert_file", "key_file" and "verify_outgoing"; for client agents, "auto_encrypt" on both sides also works',
  )
