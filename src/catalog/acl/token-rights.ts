import {
  AuthorizerCache,
  missingRules,
  readPart,
  type Authorizer,
  type DefaultPolicy,
  type LackedRight,
  type MissingRules,
} from '../../acl/index.js'
import type { Caller } from '../../common/access.js'
import type { Revision } from '../../store/index.js'
import { isLive } from './live.js'
import { invalidAcl, isRootName, unknownSecret } from './names.js'
import { partsOf, policiesOf, type AclReads } from './parts.js'
import { anonymousSecret, type Policy, type Token } from './types.js'

/** Whose request it is, and what they may do, with all that the catalog knows of it. */
export interface Rights extends Caller {
  /** Undefined for requests without a token, until the builtin tokens exist. */
  readonly token: Token | undefined
  readonly authorizer: Authorizer
}

/** What is known of a token as long as no policy and no role has changed. */
interface Known {
  readonly authorizer: Authorizer
  readonly policies: readonly Policy[]
  readonly policiesAt: Revision
  readonly rolesAt: Revision
}

/** Number of policy changes between two scans for outdated authorizers. */
const changesPerSweep = 16

/**
 * What the holders of tokens may do, by what the catalog holds at the moment. To ask again costs two look-ups until a
 * policy, a role or the token changes.
 */
export class TokenRights {
  readonly #state: AclReads
  readonly #datacenter: string
  readonly #defaultPolicy: DefaultPolicy
  readonly #now: () => number
  readonly #authorizers: AuthorizerCache
  readonly #known = new WeakMap<Token, Known>()
  #policiesAt: Revision | undefined
  #policyChanges = 0

  /** @param parts `now` in ms since 1970, by which tokens expire */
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
   * The rights of a request with this secret; '' for a request without a token.
   * @throws MusterError ACL_NOT_FOUND (403) for a token that is not there, has expired, or whose auth method is gone;
   *   ACL_INVALID (500) for a name that cannot be a token's
   */
  of(secret: string): Rights {
    if (isRootName(secret)) throw invalidAcl('Cannot resolve root ACL')
    const token = this.#state.tokens.withSecret(secret === '' ? anonymousSecret : secret)
    if (token === undefined && secret === '') return rightsOf(secret, token, this.#authorizers.get([]))
    if (token === undefined || !isLive(this.#state, token, this.#now())) throw unknownSecret()
    return rightsOf(secret, token, this.#authorizerOf(token))
  }

  /** Which rules would give a token the rights that it lacked. */
  missing(token: Token, lacked: readonly LackedRight[]): MissingRules {
    return missingRules(lacked, partsOf(this.#state, token, this.#datacenter).map(readPart), this.#defaultPolicy)
  }

  /**
   * What makes up the rights of a request with this secret, for another agent to decide as this one does.
   * @throws as {@link TokenRights.of}
   */
  describe(secret: string) {
    const { token } = this.of(secret)
    return {
      accessor: token?.accessor,
      ...(token?.expirationTime !== undefined && { expires: token.expirationTime }),
      defaultPolicy: this.#defaultPolicy,
      parts: token === undefined ? [] : partsOf(this.#state, token, this.#datacenter),
    }
  }

  #authorizerOf(token: Token): Authorizer {
    const policiesAt = this.#state.policies.topics.all().index
    const rolesAt = this.#state.roles.topics.all().index
    const known = this.#known.get(token)
    if (known?.policiesAt === policiesAt && known.rolesAt === rolesAt) return known.authorizer
    const authorizer = this.#authorizers.get(partsOf(this.#state, token, this.#datacenter))
    this.#known.set(token, { authorizer, policies: policiesOf(this.#state, token), policiesAt, rolesAt })
    if (policiesAt !== this.#policiesAt && ++this.#policyChanges % changesPerSweep === 0) this.#dropOutdated()
    this.#policiesAt = policiesAt
    return authorizer
  }

  /** Without this, every idle token would retain the version of each policy that it last used. */
  #dropOutdated(): void {
    const isOutdated = (policy: Policy): boolean => this.#state.policies.get(policy.id) !== policy
    for (const token of this.#state.tokens.all())
      if (this.#known.get(token)?.policies.some(isOutdated) === true) this.#known.delete(token)
  }
}

const rightsOf = (secret: string, token: Token | undefined, authorizer: Authorizer): Rights => ({
  secret,
  token,
  authorizer,
  unrestricted: false,
})
