import { nodeOfAgentToken } from '../../model/acl/agent-token-names.js'
import type { StoreChange } from '../../store/index.js'
import { decodeToken } from '../acl/acl-codec.js'
import type { Token } from '../acl/types.js'
import { Bucket, Index } from '../bucket.js'
import { aclTokenKey } from '../keys.js'
import type { Topic, Topics, TopicFamily, TouchedTopics } from '../topics.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

/** Includes expired tokens that have not been reaped yet. */
export interface TokenReads {
  /** Sorted by accessor ID. */
  all(): readonly Token[]
  get(accessor: string): Token | undefined
  withSecret(secret: string): Token | undefined
  /** Returns the tokens that are bound to a node of this name, or that `acl agent-tokens` created for it. */
  ofNode(node: string): readonly Token[]
  /** Returns the tokens that have an expiration time, earliest first. */
  expiring(): readonly Token[]
  readonly topics: {
    all(): Topic
    one(accessor: string): Topic
  }
}

/** Tokens, indexed by accessor ID, secret, node and expiration time. */
export class TokenTable implements Table<TokenReads>, TokenReads {
  readonly prefix = 'acl-token'
  readonly reads: TokenReads = this
  readonly topics: TokenReads['topics'] = {
    all: () => this.#registry.table('acl-tokens'),
    one: accessor => this.#registry.of(this.#byAccessorTopics, accessor.toLowerCase()),
  }
  /** Topics `acl-token:<accessor>`. */
  readonly #byAccessorTopics: TopicFamily
  readonly #rows = new RowStore<Token>(decodeToken, token => token.accessor)
  readonly #expiring = new Bucket<Token>()
  readonly #bySecret = new Map<string, Token>()
  readonly #byNode = new Index<Token>()
  readonly #registry: Topics

  constructor(registry: Topics) {
    this.#registry = registry
    this.#byAccessorTopics = registry.family('acl-token', accessor => this.get(accessor) !== undefined)
  }

  all(): readonly Token[] {
    return this.#rows.all()
  }
  get(accessor: string): Token | undefined {
    return this.#rows.get(aclTokenKey(accessor))
  }
  /** The Map's hash seed is secret, so lookup time reveals nothing about existing secrets. */
  withSecret(secret: string): Token | undefined {
    return this.#bySecret.get(secret)
  }
  ofNode(node: string): readonly Token[] {
    return this.#byNode.values(node.toLowerCase())
  }
  expiring(): readonly Token[] {
    return this.#expiring.values()
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, ({ before, after }) => {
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
      this.#byNode.replace({ before, after }, nodeOf)
      touched.add(this.#registry.tables, 'acl-tokens')
      for (const row of [before, after])
        if (row !== undefined) touched.add(this.#byAccessorTopics, row.value.accessor.toLowerCase())
    })
  }
}

const nodeOf = ({ boundNode, description }: Token): string | undefined =>
  (boundNode ?? nodeOfAgentToken(description))?.toLowerCase()
