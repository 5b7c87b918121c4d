import { sameData } from '../../lib/data/plain-data.js'
import {
  commonRules,
  declaredAclKinds,
  readStoredRules,
  type DeclaredPolicy,
  type DefaultPolicy,
} from '../../policy/index.js'
import type { Dissent } from '../kind.js'
import {
  contentOf,
  keyOf,
  linkPermission,
  permission,
  permissionsOf,
  scopedName,
  scopedPermissions,
  type AclObject,
  type Holder,
  type Scoped,
  type TokenWithSecret,
} from './acl-permissions.js'

export interface RevocationFacts extends Pick<Dissent, 'isConflict' | 'isUnconfirmed'> {
  /** The declared objects in the catalog, by {@link keyOf}. */
  readonly stored: ReadonlyMap<string, AclObject>
  /** Whether the catalog has had a permission, and does not have it now. */
  readonly isRevoked: (permission: bigint) => boolean
  /** Whether this server's files declare, or earlier declared, the content that the object has in the catalog. */
  readonly hasDeclared: (stored: AclObject) => boolean
  /** Returns the rules of any policy in the catalog. */
  readonly rulesOf: (name: string) => string | undefined
  readonly defaultPolicy: DefaultPolicy
}

/**
 * Returns what the catalog should contain while other servers have other files: the leader's declarations without the
 * permissions that were revoked. A declared object without such permissions is returned unchanged. A stored object that
 * must stay is also returned unchanged.
 * @param declared in dependency order
 */
export function withoutRevoked(declared: readonly AclObject[], facts: RevocationFacts): readonly AclObject[] {
  const reduction = new Reduction(facts)
  const keys = new Set(declared.map(keyOf))
  const undeclared = [...facts.stored.values()].filter(stored => !keys.has(keyOf(stored)))
  for (const kind of declaredAclKinds) {
    for (const object of declared) if (object.kind === kind) reduction.add(object)
    for (const stored of undeclared) if (stored.kind === kind) reduction.remove(stored)
  }
  return reduction.objects
}

class Reduction {
  readonly #facts: RevocationFacts
  /** Undefined for an object that must be absent. */
  readonly #results = new Map<string, AclObject | undefined>()
  /** Auth methods that are stored with a config which the leader's files have replaced. */
  readonly #suspended = new Set<string>()

  constructor(facts: RevocationFacts) {
    this.#facts = facts
  }

  get objects(): readonly AclObject[] {
    return [...this.#results.values()].flatMap(object => object ?? [])
  }

  add(object: AclObject): void {
    const reduced = this.#reduce(object, this.#facts.stored.get(keyOf(object)))
    this.#results.set(nameKey(object.kind, object.name), sameData(reduced, object) ? object : reduced)
  }

  /**
   * Handles a stored object that is no longer declared. During a conflict, an object that only denies access stays,
   * because deleting it would restore permissions.
   */
  remove(stored: AclObject): void {
    const key = nameKey(stored.kind, stored.name)
    if (!this.#results.has(key))
      this.#results.set(key, this.#facts.isConflict && this.#onlyDenies(stored) ? stored : undefined)
  }

  #reduce(object: AclObject, stored: AclObject | undefined): AclObject | undefined {
    const { isRevoked, hasDeclared } = this.#facts
    if (object.kind === 'policy') return this.#policy(object, stored?.kind === 'policy' ? stored : undefined)
    if (isRevoked(permission(object)) && !this.#onlyDenies(object)) return undefined
    if (object.kind === 'role') return this.#holder(object, stored?.kind === 'role' ? stored : undefined)
    if (object.kind === 'token') return this.#token(object, stored?.kind === 'token' ? stored : undefined)
    if (object.kind === 'binding-rule') {
      const { authMethod } = object
      if (this.#isAbsent('auth-method', authMethod) || this.#suspended.has(authMethod.toLowerCase())) return undefined
    }
    if (!isRevoked(contentOf(object))) return object
    if (stored === undefined || !hasDeclared(stored)) return stored
    if (object.kind === 'binding-rule' || object.kind === 'join-token') return undefined
    // Deleting the method would delete its tokens for good. Without binding rules, it accepts no login.
    this.#suspended.add(object.name.toLowerCase())
    return stored
  }

  #policy(policy: DeclaredPolicy, stored: DeclaredPolicy | undefined): DeclaredPolicy | undefined {
    const { isRevoked, defaultPolicy } = this.#facts
    if (!permissionsOf(policy).some(isRevoked)) return policy
    const datacenters = commonDatacenters(policy.datacenters, (stored ?? policy).datacenters)
    const rules = commonRules(stored?.rules ?? '', datacenters === undefined ? '' : policy.rules, defaultPolicy)
    if (stored === undefined && rules === '') return undefined
    return { ...policy, rules, datacenters: datacenters ?? stored?.datacenters ?? [] }
  }

  #token(token: TokenWithSecret, stored: TokenWithSecret | undefined): TokenWithSecret | undefined {
    const { isRevoked, hasDeclared, isUnconfirmed } = this.#facts
    const isInUse = (): boolean => [...this.#facts.stored.values()].some(one => contentOf(one) === contentOf(token))
    // The history lacks the secrets that were revoked under an earlier release, so an unconfirmed server does not
    // create a token with a secret that is not in use.
    if (stored === undefined && isUnconfirmed && !isInUse()) return undefined
    const isSecretRevoked = isRevoked(contentOf(token))
    // If the declared secret was revoked, the token must be absent. The exception is a stored token whose secret these
    // files never declared: it stays, with the stored secret.
    if (isSecretRevoked && (stored === undefined || hasDeclared(stored))) return undefined
    return {
      ...this.#holder(token, stored),
      secret: (isSecretRevoked ? stored?.secret : undefined) ?? token.secret,
      roles: this.#links(token, 'role', token.roles, stored?.roles),
      local: token.local || isRevoked(permission(token, 'global')),
    }
  }

  #holder<Some extends Holder>(holder: Some, stored: Some | undefined): Some {
    const { isRevoked } = this.#facts
    const scoped = <One extends Scoped>(declared: readonly One[], present: readonly One[] = []): readonly One[] =>
      declared.flatMap(one => {
        if (!scopedPermissions(holder, one).some(isRevoked)) return one
        const twin = present.find(other => scopedName(other) === scopedName(one))
        const datacenters = twin && commonDatacenters(one.datacenters, twin.datacenters)
        return datacenters === undefined ? [] : { ...one, datacenters }
      })
    return {
      ...holder,
      policies: this.#links(holder, 'policy', holder.policies, stored?.policies),
      serviceIdentities: scoped(holder.serviceIdentities, stored?.serviceIdentities),
      templatedPolicies: scoped(holder.templatedPolicies, stored?.templatedPolicies),
      nodeIdentities: holder.nodeIdentities.filter(
        ({ node, datacenter }) => !isRevoked(permission(holder, 'node', node, datacenter)),
      ),
    }
  }

  /**
   * Returns the links that a token or role may have. For a policy or role that only denies access, the rule is
   * reversed: adding the link revokes permissions, and removing the link restores them.
   */
  #links(
    holder: Holder,
    kind: 'policy' | 'role',
    declared: readonly string[],
    stored: readonly string[] = [],
  ): readonly string[] {
    const { isRevoked, isConflict } = this.#facts
    const names = new Set(declared.map(name => name.toLowerCase()))
    const isAllowed = (name: string): boolean =>
      !this.#isAbsent(kind, name) && (!isRevoked(linkPermission(holder, kind, name)) || this.#linkDenies(kind, name))
    const isRetained = (name: string): boolean =>
      isConflict && !names.has(name.toLowerCase()) && this.#linkDenies(kind, name)
    return [...declared.filter(isAllowed), ...stored.filter(isRetained)]
  }

  #isAbsent(kind: AclObject['kind'], name: string): boolean {
    return this.#results.has(nameKey(kind, name)) && this.#results.get(nameKey(kind, name)) === undefined
  }

  #linkDenies(kind: 'policy' | 'role', name: string): boolean {
    const target = this.#results.get(nameKey(kind, name))
    if (target !== undefined) return this.#onlyDenies(target)
    return kind === 'policy' && !this.#isAbsent(kind, name) && this.#rulesDeny(this.#facts.rulesOf(name) ?? '')
  }

  #onlyDenies(object: AclObject): boolean {
    if (object.kind === 'policy') return this.#rulesDeny(object.rules)
    if (object.kind !== 'role') return false
    const { policies, serviceIdentities, nodeIdentities, templatedPolicies } = object
    const identities = serviceIdentities.length + nodeIdentities.length + templatedPolicies.length
    return identities === 0 && policies.length > 0 && policies.every(name => this.#linkDenies('policy', name))
  }

  #rulesDeny(rules: string): boolean {
    return readStoredRules(rules).length > 0 && commonRules('', rules, this.#facts.defaultPolicy) === rules
  }
}

const nameKey = (kind: AclObject['kind'], name: string): string => `${kind}/${name.toLowerCase()}`

/** An empty list means all datacenters. Returns undefined if the lists have none in common. */
function commonDatacenters(a: readonly string[], b: readonly string[]): readonly string[] | undefined {
  if (a.length === 0 || b.length === 0) return a.length === 0 ? b : a
  const common = a.filter(datacenter => b.includes(datacenter))
  return common.length === 0 ? undefined : common
}
