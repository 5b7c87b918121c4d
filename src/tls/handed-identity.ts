import { X509Certificate, type KeyObject } from 'node:crypto'
import { createSecureContext, type SecureContext } from 'node:tls'
import { MusterError, errorMessage } from '../common/errors.js'
import { tlsVersions } from '../common/tls-settings.js'
import type { AgentIdentity } from './agent-identity.js'
import type { ClusterIdentity, Peer } from './cluster-identity.js'
import type { HandshakeOptions } from './kept-certificates.js'
import { refusal } from './peer-refusal.js'

/** A certificate that a server gave a client agent, and the authorities that its cluster's agents are known by. PEM. */
export interface HandedCertificate {
  readonly cert: string
  readonly key: string
  readonly servers: string
  readonly members: string
}

/** What an agent can prove, and judge, by certificates that come from an encryption key. */
export type KeyIdentity = Pick<ClusterIdentity, 'verifyIncoming' | 'verifyOutgoing' | 'options' | 'context' | 'judge'>
  & Pick<AgentIdentity, 'keyring' | 'prepare' | 'keysChanged'>

/**
 * Milliseconds after which there should be another certificate, which is good for days, and the same after the servers
 * have changed their keys: by then all of them have.
 */
const renewAfter = { usual: 3_600_000, change: 5000 }

/** How a client agent proves itself that has neither files nor a key: servers hand it a certificate before it calls. */
export class HandedIdentity implements KeyIdentity {
  readonly keyring = undefined
  readonly verifyIncoming = false
  readonly verifyOutgoing = true
  readonly #fetch: (address: string) => Promise<HandedCertificate>
  readonly #now: () => number
  #options: HandshakeOptions = { requestCert: true, rejectUnauthorized: false, minVersion: tlsVersions.tls13 }
  #context: SecureContext | undefined
  #authorities: readonly { readonly kind: Peer['kind']; readonly publicKey: KeyObject }[] = []
  #renewAt = 0
  #fetching: Promise<void> | undefined

  /**
   * @param fetch asks the server at an address for a certificate
   * @param now monotonic milliseconds
   */
  constructor(fetch: (address: string) => Promise<HandedCertificate>, now: () => number) {
    this.#fetch = fetch
    this.#now = now
  }

  prepare(address: string): Promise<void> | undefined {
    if (this.#options.cert !== undefined && this.#now() < this.#renewAt) return undefined
    this.#fetching ??= this.#renew(address).finally(() => {
      this.#fetching = undefined
    })
    return this.#fetching
  }

  readonly keysChanged = (): void => {
    this.#renewAt = Math.min(this.#renewAt, this.#now() + renewAfter.change)
  }

  options(): HandshakeOptions {
    return this.#options
  }

  context(): SecureContext {
    return (this.#context ??= createSecureContext(this.#options))
  }

  judge(...[socket, certificate]: Parameters<KeyIdentity['judge']>): Peer {
    const signer = certificate && this.#authorities.find(({ publicKey }) => certificate.verify(publicKey))
    if (socket.authorized && signer !== undefined) return { kind: signer.kind, key: '', proven: true }
    throw refusal('STRANGER', 'its certificate does not derive from the encryption key of the servers', 'is it an agent of this cluster?')
  }

  async #renew(address: string): Promise<void> {
    try {
      const { cert, key, servers, members } = await this.#fetch(address)
      this.#options = { ...this.#options, cert, key, ca: [servers, members] }
      this.#context = undefined
      this.#authorities = [
        { kind: 'server', publicKey: new X509Certificate(servers).publicKey },
        { kind: 'client', publicKey: new X509Certificate(members).publicKey },
      ]
      this.#renewAt = this.#now() + renewAfter.usual
    } catch (error) {
      // The one that it has is good for longer, and another server may hand out the next.
      if (this.#options.cert !== undefined) return
      throw new MusterError('PEER_NO_CERTIFICATE', `it did not issue a certificate: ${errorMessage(error)}`, {
        cause: error,
        hint: 'it has to be a server with "auto_encrypt.allow_tls", and the agent\'s token needs node:write',
      })
    }
  }
}
