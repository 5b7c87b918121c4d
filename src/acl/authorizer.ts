import { createHash } from 'node:crypto'
import type { Access, NamedResource, Resource, WholeResource } from '../common/access.js'
import { CompiledPolicy } from './compiled-policy.js'
import { LayeredRulings } from './layered-rulings.js'
import { mergeRulings, type PolicyRules, type Ruling } from './merge.js'
import { grants } from './name-rulings.js'
import type { Level, Rule } from './rules/types.js'
import { readableHash } from './view.js'

/** What holds where no rule says anything. */
export type DefaultPolicy = 'allow' | 'deny'

/** Why something is allowed or not: the rule that says so and the policy it stands in, or none. */
export type Reason =
  | { readonly allowed: boolean; readonly policy: string; readonly rule: Rule }
  | { readonly allowed: boolean; readonly byDefault: DefaultPolicy }

/**
 * Decides what the holder of some policies may do, as if their rules were merged. It references the compiled policies
 * and copies no rules. Names are case-sensitive.
 */
export class Authorizer {
  readonly #defaultPolicy: DefaultPolicy
  readonly #policies: readonly CompiledPolicy[]
  /** Filled on first use. */
  readonly #named: Partial<Record<NamedResource, LayeredRulings>> = {}
  readonly #views = new Map<string, string>()
  #fingerprint: string | undefined

  constructor(policies: readonly (CompiledPolicy | PolicyRules)[], defaultPolicy: DefaultPolicy) {
    this.#defaultPolicy = defaultPolicy
    this.#policies = policies.map(policy => (policy instanceof CompiledPolicy ? policy : new CompiledPolicy(policy)))
  }

  /** Equal for authorizers whose policies have the same rules, in any order. */
  get fingerprint(): string {
    return (this.#fingerprint ??= createHash('sha256')
      .update([this.#defaultPolicy, ...[...new Set(this.#policies.map(({ digest }) => digest))].sort()].join())
      .digest('base64url'))
  }

  /**
   * Whether an access to a resource is allowed.
   * @param name of what is asked about; left out for whole resources, and '' for what has no name
   */
  allows(resource: Resource, access: Access, name = ''): boolean {
    if (resource === 'intention' && name === '*') return this.#allowsIntentions(access)
    return this.#grants(resource, this.#ruling(resource, name), access)
  }

  /** Whether an access is allowed to anything of a resource at all, e.g. to at least one service. */
  allowsSome(resource: NamedResource | 'intention', access: Access): boolean {
    if (this.#allowsBeginning(resource, access, '')) return true
    for (const ruling of this.#rulings(resource).below('')) if (this.#grants(resource, ruling, access)) return true
    return false
  }

  /**
   * Whether an access is allowed to all names that begin with `prefix`, whatever they are: the ruling on that beginning
   * grants it, and none on a longer one or on a name below takes it away. This is what a recursive deletion of keys
   * needs; with '' it is asked of everything.
   */
  allowsAll(resource: NamedResource | 'intention', access: Access, prefix = ''): boolean {
    if (!this.#allowsBeginning(resource, access, prefix)) return false
    for (const ruling of this.#rulings(resource).below(prefix))
      if (!this.#grants(resource, ruling, access)) return false
    return true
  }

  /**
   * The same for all who may read the same things of some resources, whatever else they may: an answer that holds
   * nothing but these, filtered for one of them, is right for the others.
   */
  view(...resources: readonly NamedResource[]): string {
    const key = resources.join()
    const known = this.#views.get(key)
    if (known !== undefined) return known
    const view = readableHash(
      resources.map(resource => [resource, this.#rulings(resource)]),
      this.#defaultPolicy === 'allow',
    )
    this.#views.set(key, view)
    return view
  }

  /** What {@link allows} answers, and why. */
  explain(resource: Resource, access: Access, name = ''): Reason {
    const allowed = this.allows(resource, access, name)
    const ruling = this.#ruling(resource, name)
    return ruling === undefined
      ? { allowed, byDefault: this.#defaultPolicy }
      : { allowed, policy: ruling.policy, rule: ruling.rule }
  }

  #allowsBeginning(resource: NamedResource | 'intention', access: Access, prefix: string): boolean {
    return this.#grants(resource, this.#rulings(resource).longestPrefix(prefix), access)
  }

  #grants(resource: Resource, ruling: Ruling | undefined, access: Access): boolean {
    if (ruling === undefined) return this.#byDefault(resource)
    return grants(resource === 'intention' ? intentionLevel(ruling) : ruling.level, access)
  }

  /** Rights on all intentions at once, which `*` stands for: to read some is enough to see that there are any. */
  #allowsIntentions(access: Access): boolean {
    return access === 'write' ? this.allowsAll('intention', access) : this.allowsSome('intention', access)
  }

  /** Where nothing is said of the mesh, what is said of operators counts. */
  #ruling(resource: Resource, name: string): Ruling | undefined {
    switch (resource) {
      case 'acl':
      case 'keyring':
      case 'operator':
        return this.#whole(resource)
      case 'mesh':
        return this.#whole('mesh') ?? this.#whole('operator')
      default:
        return this.#rulings(resource).of(name)
    }
  }

  #whole(resource: WholeResource): Ruling | undefined {
    let merged: Ruling | undefined
    for (const policy of this.#policies) {
      const ruling = policy.whole(resource)
      if (ruling !== undefined) merged = mergeRulings(merged, ruling)
    }
    return merged
  }

  /** Service rules also decide on intentions. */
  #rulings(about: NamedResource | 'intention'): LayeredRulings {
    const resource = about === 'intention' ? 'service' : about
    return (this.#named[resource] ??= layersOf(this.#policies, resource))
  }

  /** Access rules themselves, and snapshots, are never open to everybody. */
  #byDefault(resource: Resource): boolean {
    return this.#defaultPolicy === 'allow' && resource !== 'acl'
  }
}

/** Who may see a service may see its intentions, unless it is said otherwise. */
const intentionLevel = ({ level, intentions }: Ruling): Level => intentions ?? (level === 'deny' ? 'deny' : 'read')

const noRulings = new LayeredRulings([])

function layersOf(policies: readonly CompiledPolicy[], resource: NamedResource): LayeredRulings {
  const tables = policies.flatMap(policy => policy.named(resource) ?? [])
  return tables.length === 0 ? noRulings : new LayeredRulings(tables)
}
