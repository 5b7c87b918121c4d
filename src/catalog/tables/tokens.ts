import { nodeOfAgentToken } from '../../model/acl/agent-token-names.js'
import { decodeToken } from '../acl/acl-codec.js'
import type { Token } from '../acl/types.js'
import { Bucket, type Replaced } from '../bucket.js'
import { aclTokenKey } from '../keys.js'
import type { Topics, TouchedTopics } from '../topics.js'
import { IdTable } from './id-table.js'

/** Tokens, indexed by accessor ID, secret, node and expiration time. Includes expired tokens until they are reaped. */
export class TokenTable extends IdTable<Token> {
  readonly #expiring = new Bucket<Token>()
  readonly #bySecret = new Map<string, Token>()
  readonly #byNode = this.index(({ boundNode, description }) => {
    const node = boundNode ?? nodeOfAgentToken(description)
    return node === undefined ? [] : [node.toLowerCase()]
  })

  constructor(registry: Topics) {
    super(registry, {
      prefix: 'acl-token',
      topic: 'acl-tokens',
      keyOf: aclTokenKey,
      decode: decodeToken,
      idOf: ({ accessor }) => accessor,
    })
  }

  /** The Map's hash seed is secret, so lookup time reveals nothing about existing secrets. */
  withSecret(secret: string): Token | undefined {
    return this.#bySecret.get(secret)
  }
  /** Returns the tokens that are bound to a node of this name, or that `acl agent-tokens` created for it. */
  ofNode(node: string): readonly Token[] {
    return this.#byNode.values(node.toLowerCase())
  }
  /** Returns the tokens that have an expiration time, earliest first. */
  expiring(): readonly Token[] {
    return this.#expiring.values()
  }

  protected override onReplaced(replaced: Replaced<Token>, touched: TouchedTopics): void {
    super.onReplaced(replaced, touched)
    const { before, after } = replaced
    if (before !== undefined) {
      this.#expiring.delete(before.key)
      if (this.#bySecret.get(before.value.secret) === before.value) this.#bySecret.delete(before.value.secret)
    }
    if (after !== undefined) {
      const { expirationTime } = after.value
      if (expirationTime !== undefined)
        this.#expiring.set({ key: after.key, value: after.value, order: String(expirationTime).padStart(16, '0') })
      this.#bySecret.set(after.value.secret, after.value)
    }
  }
}
