import { createHash } from 'node:crypto'
import { WeakCache } from '../lib/data/weak-cache.js'
import type { NodeBinding } from '../model/acl/node-binding.js'
import { Authorizer, type DefaultPolicy } from './authorizer.js'
import { CompiledPolicy } from './compiled-policy.js'
import type { PolicyRules } from './merge.js'
import { readStoredRules } from './rules/read-rules.js'

/** One source of a token's permissions: a policy, an identity or a templated policy. */
export interface PolicySource {
  /** Cache key. Changes whenever the rules change. */
  readonly id: string
  /** The policy name to show when explaining a decision. */
  readonly policy: string
  readonly rules: string
  readonly language: 'current' | 'legacy'
}

/**
 * Compiles each policy source once, and returns one authorizer for all tokens with the same sources and binding.
 * Entries live as long as a caller holds the authorizer.
 */
export class AuthorizerCache {
  readonly #defaultPolicy: DefaultPolicy
  readonly #authorizers = new WeakCache<Authorizer>()
  readonly #policies = new WeakCache<CompiledPolicy>()

  constructor(defaultPolicy: DefaultPolicy) {
    this.#defaultPolicy = defaultPolicy
  }

  /**
   * Returns the authorizer for a set of policy sources, in any order.
   * @throws MusterError ACL_RULES_INVALID if the rules of a source cannot be parsed
   */
  get(sources: readonly PolicySource[], binding?: NodeBinding): Authorizer {
    const distinct = new Map(sources.map(source => [source.id, source]))
    // Hashed, because a token may have hundreds of sources and the key is stored for each token.
    const key = createHash('sha256')
      .update([JSON.stringify(binding), ...[...distinct.keys()].sort()].join('\n'))
      .digest('base64url')
    return this.#authorizers.get(key, () => {
      const policies = [...distinct.values()].map(source =>
        this.#policies.get(source.id, () => new CompiledPolicy(parsePolicySource(source))),
      )
      return new Authorizer(policies, this.#defaultPolicy, binding)
    })
  }
}

/** @throws MusterError ACL_RULES_INVALID */
export const parsePolicySource = ({ policy, rules, language }: PolicySource): PolicyRules => ({
  policy,
  rules: readStoredRules(rules, language),
})
