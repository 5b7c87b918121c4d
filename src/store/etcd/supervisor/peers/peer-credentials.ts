import { X509Certificate } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { removeFileSync, replaceFileSync } from '../../../../lib/fs/durable-files.js'
import { errorMessage, unlessThrows } from '../../../../lib/errors.js'
import { readSmallFile } from '../../../../lib/fs/small-files.js'
import { bareHost } from '../../../../lib/http/http-url.js'
import { isWildcard } from '../../../../lib/net/listen.js'
import { createAgentCertificate, type EncryptionKey } from '../../../../lib/tls/index.js'
import type { EtcdProcessOptions } from '../options.js'
import {
  plaintextSecurity,
  isTrustFile,
  memberCertFile,
  securityOf,
  trustFileOf,
  type PeerSecurity,
} from './peer-security.js'
import { tryListFolder } from '../../../../lib/fs/folder.js'

/** TLS options for requests to an encrypted peer port. */
export interface PeerClientTls {
  readonly cert: string
  readonly key: string
  readonly ca: string
}

export interface PeerCredentialDeps {
  readonly options: Pick<
    EtcdProcessOptions,
    'directory' | 'identity' | 'name' | 'bindAddress' | 'advertiseAddress' | 'clock' | 'log'
  >
  /** This member's current and previous peer URLs as known to the cluster, newest first; empty before it joined. */
  readonly localUrls: () => readonly string[]
}

/** This member's certificate. `from` and `until` are its validity in epoch milliseconds. */
interface MemberCertificate {
  readonly signerKeyId: string
  readonly from: number
  readonly until: number
}

/**
 * A certificate's acceptable age, as fractions of its lifetime. It is renewed above `max`, and also below `min`: a new
 * certificate is backdated, so such an age means that the clock was set back.
 */
const validAge = { min: 1 / 8, max: 1 / 2 } as const

/** Retry delay after a certificate could not be written. */
const retryMs = 60_000

/**
 * An etcd member's certificate and trusted CAs, stored as files in its directory. Each key in the agent's encryption
 * keyring yields one CA, so CAs are identified by key ID. Across restarts a member keeps the settings that its cluster
 * knows. Changes required by the keyring are applied step by step, as the other members become ready.
 */
export class PeerCredentials {
  readonly #deps: PeerCredentialDeps
  /** The settings of the running etcd; undefined if none is running. */
  #running: Omit<PeerSecurity, 'signingKey'> | undefined
  /** The settings planned for the next start. */
  #planned: Omit<PeerSecurity, 'signingKey'> | undefined
  #certificate: MemberCertificate | undefined
  #failedAt = -Infinity

  constructor(deps: PeerCredentialDeps) {
    this.#deps = deps
    // Without the certificate of the previous run, the leader would request a new one while the disk still fails.
    // `prepare` reports an unreadable certificate.
    this.#certificate = unlessThrows(() => this.#readCertificate())
  }

  /** The settings that etcd runs with, or will start with. */
  get current(): PeerSecurity {
    return { ...(this.#running ?? this.#initialSettings()), signingKey: this.#certificate?.signerKeyId ?? '' }
  }

  /** The settings that this server's keyring calls for. */
  get target(): PeerSecurity {
    const [first] = this.#keys
    if (first === undefined) return plaintextSecurity
    return {
      encrypted: this.#deps.options.identity?.keyring.verifyOutgoing === true,
      trustedKeys: this.#keys.map(({ id }) => id),
      signingKey: first.id,
    }
  }

  /** Whether the advertised peer URL should be https. */
  get advertisesHttps(): boolean {
    return (this.#planned ?? this.#running ?? this.#initialSettings()).encrypted
  }

  /** TLS options for requests to peer ports; undefined without a key. */
  get clientTls(): PeerClientTls | undefined {
    const trustedKeys = this.#running?.trustedKeys ?? []
    const memberCert = this.#read(memberCertFile)
    const ca = trustedKeys.length === 0 ? undefined : this.#read(trustFileOf(trustedKeys))
    return memberCert === undefined || ca === undefined ? undefined : { cert: memberCert, key: memberCert, ca }
  }

  /**
   * Writes the files for a start and returns the settings to start with.
   * @throws the system error
   */
  prepare(): PeerSecurity {
    const next = this.#planned ?? this.#running ?? this.#initialSettings()
    this.#planned = undefined
    const { directory } = this.#deps.options
    if (next.trustedKeys.length > 0) {
      replaceFileSync(join(directory, trustFileOf(next.trustedKeys)), this.#caCertificates(next.trustedKeys))
      this.#certificate = this.#readCertificate()
      const signer = this.#signer
      if (signer !== undefined) this.#issueCertificate(signer)
    }
    const needed = next.trustedKeys.length === 0 ? [] : [memberCertFile, trustFileOf(next.trustedKeys)]
    for (const name of readdirSync(directory))
      if ((name === memberCertFile || isTrustFile(name)) && !needed.includes(name))
        removeFileSync(join(directory, name))
    this.#running = next
    if (next.trustedKeys.length === 0) this.#certificate = undefined
    return this.current
  }

  /** Takes over the settings of an etcd that a previous agent started. */
  adopt(args: readonly string[]): void {
    this.#running = securityOf(args)
    this.#certificate = this.#readCertificate()
  }

  /** Called once no etcd is running. */
  release(): void {
    this.#running = undefined
    this.#planned = undefined
  }

  /** Plans these settings for the next start. */
  plan({ encrypted, trustedKeys }: Omit<PeerSecurity, 'signingKey'>): void {
    this.#planned = { encrypted, trustedKeys }
  }

  /** Keeps the current settings for the next start. */
  cancelPlan(): void {
    this.#planned = undefined
  }

  /** Uses a certificate signed by the given key for new connections. Does nothing if the key is not in the keyring. */
  switchSigner(id: string): void {
    const key = this.#keys.find(one => one.id === id)
    if (key !== undefined) this.#issueCertificate(key)
  }

  /** Renews the certificate when due. etcd rereads it on each handshake. Never throws. */
  renew(): void {
    const { clock, log } = this.#deps.options
    const signer = this.#signer
    if (this.#certificate === undefined || signer === undefined) return
    const { from, until } = this.#certificate
    const age = (clock.now() - from) / (until - from)
    if ((age > validAge.min && age < validAge.max) || clock.monotonic() - this.#failedAt < retryMs) return
    try {
      this.#issueCertificate(signer)
    } catch (error) {
      this.#failedAt = clock.monotonic()
      log.warn('failed to renew the etcd certificate; retrying', {
        expires: new Date(until).toISOString(),
        reason: errorMessage(error),
      })
    }
  }

  /** The key that signs the next certificate: the current signer, while it is in the keyring. */
  get #signer(): EncryptionKey | undefined {
    return this.#keys.find(({ id }) => id === this.#certificate?.signerKeyId) ?? this.#keys[0]
  }

  /** The keyring's keys that can sign server certificates. The kind of key that client agents are given cannot. */
  get #keys(): readonly EncryptionKey[] {
    return (this.#deps.options.identity?.keyring.keys ?? []).filter(({ servers }) => servers.issuer !== undefined)
  }

  /**
   * Returns the settings for a first start: the scheme of the URL that the cluster knows, since peers dial that, and
   * the current keys. If no keys remain, the last run's files are used until the cluster has switched over.
   */
  #initialSettings(): Omit<PeerSecurity, 'signingKey'> {
    const { target } = this
    const [known] = this.#deps.localUrls()
    const encrypted = known === undefined ? target.encrypted : known.startsWith('https:')
    const trustedKeys = encrypted && target.trustedKeys.length === 0 ? this.#lastTrusted() : target.trustedKeys
    return { encrypted: encrypted && trustedKeys.length > 0, trustedKeys }
  }

  /** Returns the key IDs in the last run's trust file; empty if those files are unusable. */
  #lastTrusted(): readonly string[] {
    const file = tryListFolder(this.#deps.options.directory).find(isTrustFile)
    const memberCert = this.#readCertificate()
    if (file === undefined || memberCert === undefined || memberCert.until < this.#deps.options.clock.now()) return []
    return securityOf([`--peer-trusted-ca-file=${file}`]).trustedKeys
  }

  /** Returns the CA certificates for the key IDs, from the keyring or else from the last run's files. */
  #caCertificates(trustedKeys: readonly string[]): string {
    const previous = tryListFolder(this.#deps.options.directory)
      .filter(isTrustFile)
      .flatMap(name => this.#read(name)?.match(/-----BEGIN [^-]+-----[^-]+-----END [^-]+-----\n/g) ?? [])
    return trustedKeys
      .map(
        id =>
          this.#keys.find(key => key.id === id)?.servers.certificate
          ?? previous.find(certificate => new X509Certificate(certificate).subject.endsWith(` ${id}`))
          ?? '',
      )
      .join('')
  }

  #readCertificate(): MemberCertificate | undefined {
    const memberCert = this.#read(memberCertFile)
    if (memberCert === undefined) return undefined
    const { issuer, validFrom, validTo } = new X509Certificate(memberCert)
    return { signerKeyId: issuer.split(' ').at(-1) ?? '', from: Date.parse(validFrom), until: Date.parse(validTo) }
  }

  #issueCertificate({ servers: { issuer } }: EncryptionKey): void {
    const { directory, identity, name, clock } = this.#deps.options
    if (issuer === undefined || identity === undefined) return
    const { node, datacenter } = identity
    const names = { node, nodeId: name, datacenter, addresses: this.#addresses() }
    const { cert, key } = createAgentCertificate(issuer, names, clock.now())
    replaceFileSync(join(directory, memberCertFile), cert + key)
    this.#certificate = this.#readCertificate()
  }

  /**
   * Returns every address that peers may dial, since Go verifies the dialed one. Includes previous addresses, until
   * peers learn the new one.
   */
  #addresses(): readonly string[] {
    const { bindAddress, advertiseAddress } = this.#deps.options
    const previous = this.#deps.localUrls().map(url => bareHost(new URL(url)))
    return [...new Set([advertiseAddress, bindAddress, ...previous])].filter(one => !isWildcard(one))
  }

  #read(name: string): string | undefined {
    return readSmallFile(join(this.#deps.options.directory, name))
  }
}
