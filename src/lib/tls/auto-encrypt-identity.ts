import { X509Certificate, type KeyObject } from 'node:crypto'
import { createSecureContext, type SecureContext } from 'node:tls'
import type { Clock } from '../async/clock.js'
import { MusterError, errorMessage } from '../errors.js'
import { tlsVersions } from '../net/certificates/tls-settings.js'
import type { AgentIdentity } from './agent-identity.js'
import type { ClusterIdentity, TlsPeer } from './cluster-identity.js'
import type { HandshakeOptions } from './certificate-reloader.js'
import { peerError } from './peer-error.js'

/** A certificate that a server issued to a client agent, and the cluster's CAs, in PEM. */
export interface IssuedCertificate {
  readonly cert: string
  readonly key: string
  readonly servers: string
  readonly members: string
}

/** An identity whose certificates derive from an encryption key. */
export type KeyIdentity = Pick<
  ClusterIdentity,
  'verifyIncoming' | 'verifyOutgoing' | 'options' | 'context' | 'verifyPeer'
>
  & Pick<AgentIdentity, 'keyring' | 'prepare' | 'keysChanged'>

/**
 * Renewal delays in milliseconds. `usual` is far below the certificate's lifetime of days. `change` follows a key
 * change, and is long enough for all servers to apply it. `invalid` applies while the certificate is not valid by this
 * machine's clock, as when the clock of the server that issued it was wrong.
 */
const renewAfter = { usual: 3_600_000, change: 5000, invalid: 5000 }

/**
 * The identity of a client agent with neither files nor a key. It fetches a certificate from a server before its first
 * RPC.
 */
export class AutoEncryptIdentity implements KeyIdentity {
  readonly keyring = undefined
  readonly verifyIncoming = false
  readonly verifyOutgoing = true
  readonly #fetch: (address: string) => Promise<IssuedCertificate>
  readonly #clock: Clock
  #options: HandshakeOptions = { requestCert: true, rejectUnauthorized: false, minVersion: tlsVersions.tls13 }
  #context: SecureContext | undefined
  #cas: readonly { readonly kind: TlsPeer['kind']; readonly publicKey: KeyObject }[] = []
  /** Monotonic. */
  #renewAt = 0
  /** `fetchedAt` is monotonic. `from` and `until` are the validity on the wall clock. */
  #current: { readonly fetchedAt: number; readonly from: number; readonly until: number } | undefined
  #fetching: { readonly address: string; readonly done: Promise<void> } | undefined

  /** @param fetch requests a certificate from the server at an address */
  constructor(fetch: (address: string) => Promise<IssuedCertificate>, clock: Clock) {
    this.#fetch = fetch
    this.#clock = clock
  }

  prepare(address: string): Promise<void> | undefined {
    if (!this.#needsRenewal()) return undefined
    this.#fetching ??= {
      address,
      done: this.#renew(address).finally(() => {
        this.#fetching = undefined
      }),
    }
    const { address: issuer, done } = this.#fetching
    // A join contacts all addresses at once, and the first one may be down or not be a server.
    return issuer === address ? done : done.catch(() => this.prepare(address))
  }

  readonly keysChanged = (): void => {
    this.#renewAt = Math.min(this.#renewAt, this.#clock.monotonic() + renewAfter.change)
  }

  options(): HandshakeOptions {
    return this.#options
  }

  context(): SecureContext {
    return (this.#context ??= createSecureContext(this.#options))
  }

  verifyPeer(...[socket, certificate]: Parameters<KeyIdentity['verifyPeer']>): TlsPeer {
    const signer = certificate && this.#cas.find(({ publicKey }) => certificate.verify(publicKey))
    if (socket.authorized && signer !== undefined) return { kind: signer.kind, key: '', proven: true }
    throw peerError(
      'STRANGER',
      'its certificate does not derive from the encryption key of the servers',
      'is it an agent of this cluster?',
    )
  }

  #needsRenewal(): boolean {
    if (this.#current === undefined) return true
    const { fetchedAt, from, until } = this.#current
    const now = this.#clock.now()
    const isValid = now >= from && now < until
    return this.#clock.monotonic() >= (isValid ? this.#renewAt : fetchedAt + renewAfter.invalid)
  }

  async #renew(address: string): Promise<void> {
    try {
      const { cert, key, servers, members } = await this.#fetch(address)
      this.#options = { ...this.#options, cert, key, ca: [servers, members] }
      this.#context = undefined
      this.#cas = [
        { kind: 'server', publicKey: new X509Certificate(servers).publicKey },
        { kind: 'client', publicKey: new X509Certificate(members).publicKey },
      ]
      const { validFrom, validTo } = new X509Certificate(cert)
      const fetchedAt = this.#clock.monotonic()
      this.#current = { fetchedAt, from: Date.parse(validFrom), until: Date.parse(validTo) }
      this.#renewAt = fetchedAt + renewAfter.usual
    } catch (error) {
      // The current certificate is still valid, and another server may issue the next one.
      if (this.#options.cert !== undefined) return
      throw new MusterError('PEER_NO_CERTIFICATE', `it did not issue a certificate: ${errorMessage(error)}`, {
        cause: error,
        hint: 'the peer must be a server with "auto_encrypt.allow_tls", and this agent\'s token needs node:write',
      })
    }
  }
}
