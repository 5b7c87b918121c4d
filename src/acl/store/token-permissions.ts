import {
  AuthorizerCache,
  bindingDenies,
  missingRules,
  parsePolicySource,
  type Authorizer,
  type DefaultPolicy,
  type MissingPermission,
  type MissingRules,
} from '../../policy/index.js'
import type { Caller } from '../../model/acl/access.js'
import type { Revision } from '../../store/index.js'
import { isLive } from '../../catalog/acl/token-validity.js'
import { invalidAcl, isRootName, unknownSecret } from '../../catalog/acl/names.js'
import { bindingOf, policySourcesOf, policiesOf, type AclReads } from './policy-sources.js'
import { anonymousSecret, type Policy, type Token } from '../../catalog/acl/types.js'

/** A caller with its full token and authorizer. */
export interface CallerPermissions extends Caller {
  /** Undefined for requests without a token, until the built-in tokens exist. */
  readonly token: Token | undefined
  readonly authorizer: Authorizer
}

/** Valid until any policy or role changes. */
interface CachedAuthorizer {
  readonly authorizer: Authorizer
  readonly policies: readonly Policy[]
  readonly policiesAt: Revision
  readonly rolesAt: Revision
}

/** Number of policy changes between two scans for outdated authorizers. */
const changesPerSweep = 16

/**
 * Resolves tokens to permissions from the current catalog. Results are cached until a policy, a role or the token
 * changes.
 */
export class TokenPermissions {
  readonly #state: AclReads
  readonly #datacenter: string
  readonly #defaultPolicy: DefaultPolicy
  readonly #now: () => number
  readonly #authorizers: AuthorizerCache
  readonly #cache = new WeakMap<Token, CachedAuthorizer>()
  #policiesAt: Revision | undefined
  #policyChanges = 0

  /** @param parts `now` returns Unix milliseconds, for token expiry */
  constructor(parts: {
    readonly state: AclReads
    readonly datacenter: string
    readonly defaultPolicy: DefaultPolicy
    readonly now: () => number
  }) {
    this.#state = parts.state
    this.#datacenter = parts.datacenter
    this.#defaultPolicy = parts.defaultPolicy
    this.#now = parts.now
    this.#authorizers = new AuthorizerCache(parts.defaultPolicy)
  }

  /**
   * Resolves a secret, or '' for a request without a token.
   * @throws MusterError ACL_NOT_FOUND (403) if the token does not exist, has expired or its auth method is gone;
   * ACL_INVALID (500) for a legacy root policy name
   */
  of(secret: string): CallerPermissions {
    if (isRootName(secret)) throw invalidAcl('Cannot resolve root ACL')
    const token = this.#state.tokens.withSecret(secret === '' ? anonymousSecret : secret)
    if (token === undefined && secret === '') return permissionsOf(secret, token, this.#authorizers.get([]))
    if (token === undefined || !isLive(this.#state, token, this.#now())) throw unknownSecret()
    return permissionsOf(secret, token, this.#authorizerOf(token))
  }

  /** Returns the rules that would grant a token the permissions it was denied, where a rule can. */
  missing(token: Token, denied: readonly MissingPermission[]): MissingRules {
    const binding = bindingOf(token, this.#datacenter)
    return missingRules(
      denied.filter(({ resource, access, name }) => !bindingDenies(binding, resource, access, name)),
      policySourcesOf(this.#state, token, this.#datacenter).map(parsePolicySource),
      this.#defaultPolicy,
    )
  }

  /**
   * Returns what another agent needs to make the same decisions for this secret.
   * @throws as {@link TokenPermissions.of}
   */
  describe(secret: string) {
    const { token, authorizer } = this.of(secret)
    return {
      accessor: token?.accessor,
      ...(token?.expirationTime !== undefined && { expires: token.expirationTime }),
      ...(authorizer.binding !== undefined && { binding: authorizer.binding }),
      defaultPolicy: this.#defaultPolicy,
      parts: token === undefined ? [] : policySourcesOf(this.#state, token, this.#datacenter),
    }
  }

  #authorizerOf(token: Token): Authorizer {
    const policiesAt = this.#state.policies.topics.all().index
    const rolesAt = this.#state.roles.topics.all().index
    const known = this.#cache.get(token)
    if (known?.policiesAt === policiesAt && known.rolesAt === rolesAt) return known.authorizer
    const authorizer = this.#authorizers.get(
      policySourcesOf(this.#state, token, this.#datacenter),
      bindingOf(token, this.#datacenter),
    )
    this.#cache.set(token, { authorizer, policies: policiesOf(this.#state, token), policiesAt, rolesAt })
    if (policiesAt !== this.#policiesAt && ++this.#policyChanges % changesPerSweep === 0) this.#dropOutdated()
    this.#policiesAt = policiesAt
    return authorizer
  }

  /** Without this, every idle token would retain the version of each policy that it last used. */
  #dropOutdated(): void {
    const isOutdated = (policy: Policy): boolean => this.#state.policies.get(policy.id) !== policy
    for (const token of this.#state.tokens.all())
      if (this.#cache.get(token)?.policies.some(isOutdated) === true) this.#cache.delete(token)
  }
}

const permissionsOf = (secret: string, token: Token | undefined, authorizer: Authorizer): CallerPermissions => ({
  secret,
  token,
  authorizer,
  unrestricted: false,
})
