import { X509Certificate } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { removeFileSync, replaceFileSync } from '../common/durable-files.js'
import { errorMessage } from '../common/errors.js'
import { readSmallFile } from '../common/small-files.js'
import { createAgentCertificate, type EncryptionKey } from '../tls/index.js'
import type { EtcdProcessOptions } from './options.js'
import { inClear, isTrustFile, ownFile, securityOf, trustFileOf, type PeerSecurity } from './peer-security.js'

/** What a call to another member's peer port takes where that is encrypted. */
export interface PeerCallTls {
  readonly cert: string
  readonly key: string
  readonly ca: string
}

/** What {@link PeerCredentials} asks for. */
export interface PeerCredentialParts {
  readonly options: Pick<
    EtcdProcessOptions,
    'directory' | 'identity' | 'name' | 'bindAddress' | 'advertiseAddress' | 'clock' | 'log'
  >
  /** The peer URLs that the cluster has, and had, for this member, the newest first; empty before it was one. */
  readonly ownUrls: () => readonly string[]
}

/** The own certificate: the key that it is of, and from when until when it is good, in wall-clock milliseconds. */
interface OwnCertificate {
  readonly proves: string
  readonly from: number
  readonly until: number
}

/**
 * Shares of a certificate's life: it is renewed after half of it, and also when it seems to have hardly begun, for the
 * clock was set back then.
 */
const life = { begun: 1 / 8, half: 1 / 2 } as const

/** Milliseconds after which a certificate is tried again that could not be written. */
const retryMs = 60_000

/**
 * What an etcd member proves itself with and whom it trusts, as files in its directory. A member goes on as its
 * cluster knows it, over restarts too: what its keys call for beyond that is done step by step, when the others are
 * ready for it.
 */
export class PeerCredentials {
  readonly #parts: PeerCredentialParts
  /** What the etcd that runs was started with; undefined while none was. */
  #started: Omit<PeerSecurity, 'proves'> | undefined
  /** What the next start is to change. */
  #planned: Omit<PeerSecurity, 'proves'> | undefined
  #own: OwnCertificate | undefined
  #failedAt = -Infinity

  constructor(parts: PeerCredentialParts) {
    this.#parts = parts
  }

  /** As etcd has it, or will have it when it starts. */
  get now(): PeerSecurity {
    return { ...(this.#started ?? this.#atStart()), proves: this.#own?.proves ?? '' }
  }

  /** As this server's keys would have it. */
  get wanted(): PeerSecurity {
    const [first] = this.#keys
    if (first === undefined) return inClear
    return {
      encrypted: this.#parts.options.identity?.keyring.verifyOutgoing === true,
      trusts: this.#keys.map(({ id }) => id),
      proves: first.id,
    }
  }

  /** Whether the others are to know its address as an encrypted one. */
  get isReachedEncrypted(): boolean {
    return (this.#planned ?? this.#started ?? this.#atStart()).encrypted
  }

  /** What calls to peer ports take; undefined where there is no key. */
  get forCalls(): PeerCallTls | undefined {
    const trusts = this.#started?.trusts ?? []
    const own = this.#read(ownFile)
    const ca = trusts.length === 0 ? undefined : this.#read(trustFileOf(trusts))
    return own === undefined || ca === undefined ? undefined : { cert: own, key: own, ca }
  }

  /** Writes the files for a start and says what it is to be started with. @throws the system's error */
  prepare(): PeerSecurity {
    const next = this.#planned ?? this.#started ?? this.#atStart()
    this.#planned = undefined
    const { directory } = this.#parts.options
    if (next.trusts.length > 0) {
      replaceFileSync(join(directory, trustFileOf(next.trusts)), this.#authorities(next.trusts))
      this.#own = this.#readOwn()
      const signer = this.#signer
      if (signer !== undefined) this.#prove(signer)
    }
    const kept = next.trusts.length === 0 ? [] : [ownFile, trustFileOf(next.trusts)]
    for (const name of readdirSync(directory))
      if ((name === ownFile || isTrustFile(name)) && !kept.includes(name)) removeFileSync(join(directory, name))
    this.#started = next
    if (next.trusts.length === 0) this.#own = undefined
    return this.now
  }

  /** Goes on with an etcd that an agent before has started. */
  adopt(args: readonly string[]): void {
    this.#started = securityOf(args)
    this.#own = this.#readOwn()
  }

  /** No etcd runs any more. */
  release(): void {
    this.#started = undefined
    this.#planned = undefined
  }

  /** The next start is to have this. */
  plan({ encrypted, trusts }: Omit<PeerSecurity, 'proves'>): void {
    this.#planned = { encrypted, trusts }
  }

  /** The next start is to have what this one has. */
  cancelPlan(): void {
    this.#planned = undefined
  }

  /** Proves itself by another key from the next connection on. Does nothing where it does not have that key. */
  proveBy(id: string): void {
    const key = this.#keys.find(one => one.id === id)
    if (key !== undefined) this.#prove(key)
  }

  /** Makes another certificate when it is time. etcd reads it at each handshake. Never throws. */
  renew(): void {
    const { clock, log } = this.#parts.options
    const signer = this.#signer
    if (this.#own === undefined || signer === undefined) return
    const { from, until } = this.#own
    const lived = (clock.now() - from) / (until - from)
    if ((lived > life.begun && lived < life.half) || clock.monotonic() - this.#failedAt < retryMs) return
    try {
      this.#prove(signer)
    } catch (error) {
      this.#failedAt = clock.monotonic()
      log.warn('failed to renew the etcd certificate; retrying', {
        expires: new Date(until).toISOString(),
        reason: errorMessage(error),
      })
    }
  }

  /** The key that the next certificate is of: the same as that of this one, as long as it is there. */
  get #signer(): EncryptionKey | undefined {
    return this.#keys.find(({ id }) => id === this.#own?.proves) ?? this.#keys[0]
  }

  /** Keys that certificates can be made with: a client agent's key cannot. */
  get #keys(): readonly EncryptionKey[] {
    return (this.#parts.options.identity?.keyring.keys ?? []).filter(({ servers }) => servers.issuer !== undefined)
  }

  /**
   * What a first start has: the address as the cluster knows it, since the others call that, and the keys of now. With
   * no key left, the files of the last run serve until the cluster has changed over.
   */
  #atStart(): Omit<PeerSecurity, 'proves'> {
    const { wanted } = this
    const [known] = this.#parts.ownUrls()
    const encrypted = known === undefined ? wanted.encrypted : known.startsWith('https:')
    const trusts = encrypted && wanted.trusts.length === 0 ? this.#lastTrusted() : wanted.trusts
    return { encrypted: encrypted && trusts.length > 0, trusts }
  }

  /** The keys that the files of the last run are of; none where they are not of use any more. */
  #lastTrusted(): readonly string[] {
    const file = list(this.#parts.options.directory).find(isTrustFile)
    const own = this.#readOwn()
    if (file === undefined || own === undefined || own.until < this.#parts.options.clock.now()) return []
    return securityOf([`--peer-trusted-ca-file=${file}`]).trusts
  }

  /** The certificates of authorities: of the keys that there are, and else as the last run had them. */
  #authorities(trusts: readonly string[]): string {
    const former = list(this.#parts.options.directory)
      .filter(isTrustFile)
      .flatMap(name => this.#read(name)?.match(/-----BEGIN [^-]+-----[^-]+-----END [^-]+-----\n/g) ?? [])
    return trusts
      .map(
        id =>
          this.#keys.find(key => key.id === id)?.servers.certificate
          ?? former.find(certificate => new X509Certificate(certificate).subject.endsWith(` ${id}`))
          ?? '',
      )
      .join('')
  }

  #readOwn(): OwnCertificate | undefined {
    const own = this.#read(ownFile)
    if (own === undefined) return undefined
    const { issuer, validFrom, validTo } = new X509Certificate(own)
    return { proves: issuer.split(' ').at(-1) ?? '', from: Date.parse(validFrom), until: Date.parse(validTo) }
  }

  #prove({ servers: { issuer } }: EncryptionKey): void {
    const { directory, identity, name, clock } = this.#parts.options
    if (issuer === undefined || identity === undefined) return
    const { node, datacenter } = identity
    const names = { node, nodeId: name, datacenter, addresses: this.#addresses() }
    const { cert, key } = createAgentCertificate(issuer, names, clock.now())
    replaceFileSync(join(directory, ownFile), cert + key)
    this.#own = this.#readOwn()
  }

  /** Wherever others may dial it, which is what Go compares: former addresses too, until they know the new one. */
  #addresses(): readonly string[] {
    const { bindAddress, advertiseAddress } = this.#parts.options
    const former = this.#parts.ownUrls().map(url => new URL(url).hostname.replace(/^\[|\]$/g, ''))
    return [...new Set([advertiseAddress, bindAddress, ...former])].filter(one => one !== '0.0.0.0' && one !== '::')
  }

  #read(name: string): string | undefined {
    return readSmallFile(join(this.#parts.options.directory, name))
  }
}

function list(directory: string): readonly string[] {
  try {
    return readdirSync(directory)
  } catch {
    return []
  }
}
