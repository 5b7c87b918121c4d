import { createHmac } from 'node:crypto'
import { sameSecret } from '../lib/text/same-secret.js'

/**
 * A secret in the catalog, shared by all servers of a cluster. Servers use it to authenticate RPCs to each other
 * without a token and without revealing it. A proof is an HMAC made with the secret. It is valid for one method and
 * body only, so the recipient cannot reuse it for anything else.
 */
export class ClusterKey {
  #secret: string
  #inCatalog: () => string | undefined = () => undefined
  readonly #onChange: (secret: string) => void

  /**
   * @param secret the last known secret, or '' for none
   * @param onChange called with a new secret so that it can be persisted: a server needs it before its catalog is
   * loaded
   */
  constructor(secret: string, onChange: (secret: string) => void) {
    this.#secret = secret
    this.#onChange = onChange
  }

  get isKnown(): boolean {
    return this.#current() !== ''
  }

  /** @param inCatalog returns the secret in the catalog, or undefined while there is none */
  setSource(inCatalog: () => string | undefined): void {
    this.#inCatalog = inCatalog
  }

  /** Returns the proof that a server makes this RPC, or '' while there is no secret. */
  readonly prove = (method: string, body: unknown): string =>
    this.isKnown
      ? createHmac('sha256', this.#current())
          .update(`${method}\n${body === undefined ? '' : JSON.stringify(body)}`)
          .digest('base64url')
      : ''

  #current(): string {
    const latest = this.#inCatalog()
    if (latest !== undefined && latest !== this.#secret) {
      this.#secret = latest
      this.#onChange(latest)
    }
    return this.#secret
  }

  /** Verifies the proof for an RPC. */
  verify(proof: string, method: string, body: unknown): boolean {
    return proof !== '' && this.isKnown && sameSecret(proof, this.prove(method, body))
  }
}
