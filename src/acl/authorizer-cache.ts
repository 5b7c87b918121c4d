import { createHash } from 'node:crypto'
import { WeakCache } from '../common/weak-cache.js'
import { Authorizer, type DefaultPolicy } from './authorizer.js'
import { CompiledPolicy } from './compiled-policy.js'
import type { PolicyRules } from './merge.js'
import { readStoredRules } from './rules/read-rules.js'

/** A policy, or an identity or template that acts as one, as part of a token's rights. */
export interface Part {
  /** Differs from the ids of all parts with other rules: when the rules of a policy change, so does the id. */
  readonly id: string
  /** What to call it when a decision is explained. */
  readonly policy: string
  readonly rules: string
  readonly language: 'current' | 'legacy'
}

/**
 * Compiles each part once, and returns one authorizer for all tokens with the same parts. Entries live as long as a
 * caller holds the authorizer.
 */
export class AuthorizerCache {
  readonly #defaultPolicy: DefaultPolicy
  readonly #authorizers = new WeakCache<Authorizer>()
  readonly #policies = new WeakCache<CompiledPolicy>()

  constructor(defaultPolicy: DefaultPolicy) {
    this.#defaultPolicy = defaultPolicy
  }

  /**
   * The authorizer of some parts, in any order.
   * @throws MusterError ACL_RULES_INVALID when the rules of a part cannot be read
   */
  get(parts: readonly Part[]): Authorizer {
    const distinct = new Map(parts.map(part => [part.id, part]))
    // Hashed, because a token may have hundreds of parts and the key is stored for each token.
    const key = createHash('sha256')
      .update([...distinct.keys()].sort().join('\n'))
      .digest('base64url')
    return this.#authorizers.get(key, () => {
      const policies = [...distinct.values()].map(part =>
        this.#policies.get(part.id, () => new CompiledPolicy(readPart(part))),
      )
      return new Authorizer(policies, this.#defaultPolicy)
    })
  }
}

/** The rules of a part. @throws MusterError ACL_RULES_INVALID */
export const readPart = ({ policy, rules, language }: Part): PolicyRules => ({
  policy,
  rules: readStoredRules(rules, language),
})
