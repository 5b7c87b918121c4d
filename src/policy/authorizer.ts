import { createHash } from 'node:crypto'
import type { Access, AclAuthorizer, NamedResource, Resource, WholeResource } from '../model/acl/access.js'
import type { NodeBinding } from '../model/acl/node-binding.js'
import { bindingDenies } from './binding.js'
import { CompiledPolicy } from './compiled-policy.js'
import { LayeredRuleTable } from './layered-rule-table.js'
import { mergeRules, type PolicyRules, type EffectiveRule } from './merge.js'
import { grants } from './rule-table.js'
import type { Level, Rule } from './rules/types.js'
import { readableHash } from './read-fingerprint.js'

/** Applies when no rule matches. */
export type DefaultPolicy = 'allow' | 'deny'

/** The reason for a decision: the matching rule and its policy, the default policy, or the token's binding. */
export type Reason =
  | { readonly allowed: boolean; readonly policy: string; readonly rule: Rule }
  | { readonly allowed: boolean; readonly byDefault: DefaultPolicy }
  | { readonly allowed: false; readonly binding: NodeBinding }

/**
 * Decides what the holder of some policies may do, as if their rules were merged. It references the compiled policies
 * and copies no rules. Names are case-sensitive.
 */
export class Authorizer implements AclAuthorizer {
  readonly binding: NodeBinding | undefined
  readonly #defaultPolicy: DefaultPolicy
  readonly #policies: readonly CompiledPolicy[]
  /** Filled on first use. */
  readonly #named: Partial<Record<NamedResource, LayeredRuleTable>> = {}
  readonly #views = new Map<string, string>()
  #fingerprint: string | undefined

  constructor(
    policies: readonly (CompiledPolicy | PolicyRules)[],
    defaultPolicy: DefaultPolicy,
    binding?: NodeBinding,
  ) {
    this.binding = binding
    this.#defaultPolicy = defaultPolicy
    this.#policies = policies.map(policy => (policy instanceof CompiledPolicy ? policy : new CompiledPolicy(policy)))
  }

  /** Equal for authorizers with the same binding, whose policies have the same rules in any order. */
  get fingerprint(): string {
    return (this.#fingerprint ??= createHash('sha256')
      .update([this.#defaultPolicy, ...[...new Set(this.#policies.map(({ digest }) => digest))].sort()].join())
      .update(this.binding === undefined ? '' : JSON.stringify(this.binding))
      .digest('base64url'))
  }

  /**
   * Whether the access is allowed.
   * @param name omitted for whole resources, and '' for an object without a name
   */
  allows(resource: Resource, access: Access, name = ''): boolean {
    if (this.#bindingDenies(resource, access, name)) return false
    if (resource === 'intention' && name === '*') return this.#allowsIntentions(access)
    return this.#grants(resource, this.#ruleFor(resource, name), access)
  }

  /** Whether the rules allow the access for at least one name, such as any one service. */
  allowsSome(resource: NamedResource | 'intention', access: Access): boolean {
    if (this.#allowsPrefix(resource, access, '')) return true
    for (const effective of this.#tableFor(resource).below(''))
      if (this.#grants(resource, effective, access)) return true
    return false
  }

  /**
   * Whether the access is allowed for every possible name that starts with `prefix`: the rule that covers the prefix
   * grants it, and no more specific rule revokes it. Used for recursive KV deletes. An empty prefix covers all names.
   */
  allowsAll(resource: NamedResource | 'intention', access: Access, prefix = ''): boolean {
    if (this.#bindingDenies(resource, access, '') || !this.#allowsPrefix(resource, access, prefix)) return false
    for (const effective of this.#tableFor(resource).below(prefix))
      if (!this.#grants(resource, effective, access)) return false
    return true
  }

  /** Returns the rules for `prefix` and the names below it that do not grant the access. */
  rulesDenyingBelow(resource: NamedResource, access: Access, prefix: string): readonly Rule[] {
    return [...this.#tableFor(resource).below(prefix)].flatMap(({ level, rule }) => (grants(level, access) ? [] : rule))
  }

  allowsSpelling(name: string, spelling: string): boolean {
    if (this.allows('service', 'write', spelling)) return true
    const isNamed = this.#ruleFor('service', name)?.rule.match === 'exact' && this.allows('service', 'write', name)
    return isNamed && this.#ruleFor('service', spelling)?.level !== 'deny'
  }

  /**
   * Returns a fingerprint of the read permissions on the given resources. Authorizers with the same fingerprint can
   * share a filtered response that contains only those resources.
   */
  view(...resources: readonly NamedResource[]): string {
    const key = resources.join()
    const known = this.#views.get(key)
    if (known !== undefined) return known
    const view = readableHash(
      resources.map(resource => [resource, this.#tableFor(resource)]),
      this.#defaultPolicy === 'allow',
    )
    this.#views.set(key, view)
    return view
  }

  /** Returns the result of {@link allows} with its reason. */
  explain(resource: Resource, access: Access, name = ''): Reason {
    if (this.binding !== undefined && this.#bindingDenies(resource, access, name))
      return { allowed: false, binding: this.binding }
    const allowed = this.allows(resource, access, name)
    const effective = this.#ruleFor(resource, name)
    return effective === undefined
      ? { allowed, byDefault: this.#defaultPolicy }
      : { allowed, policy: effective.policy, rule: effective.rule }
  }

  #bindingDenies(resource: Resource, access: Access, name: string): boolean {
    if (!bindingDenies(this.binding, resource, access, name)) return false
    // A server joins client agents and other datacenters with its agent token. It retains what a default policy of
    // allow grants to anyone.
    const isForJoins = resource === 'agent' || resource === 'operator'
    return !(isForJoins && this.#defaultPolicy === 'allow' && this.#ruleFor(resource, name) === undefined)
  }

  #allowsPrefix(resource: NamedResource | 'intention', access: Access, prefix: string): boolean {
    return this.#grants(resource, this.#tableFor(resource).longestPrefix(prefix), access)
  }

  #grants(resource: Resource, effective: EffectiveRule | undefined, access: Access): boolean {
    if (effective === undefined) return this.#byDefault(resource)
    return grants(resource === 'intention' ? intentionLevel(effective) : effective.level, access)
  }

  /** Authorizes the `*` wildcard: writing requires access to all intentions, reading to at least one. */
  #allowsIntentions(access: Access): boolean {
    return access === 'write' ? this.allowsAll('intention', access) : this.allowsSome('intention', access)
  }

  /** `mesh` falls back to the `operator` rule. */
  #ruleFor(resource: Resource, name: string): EffectiveRule | undefined {
    switch (resource) {
      case 'acl':
      case 'keyring':
      case 'operator':
        return this.#whole(resource)
      case 'mesh':
        return this.#whole('mesh') ?? this.#whole('operator')
      default:
        return this.#tableFor(resource).of(name)
    }
  }

  #whole(resource: WholeResource): EffectiveRule | undefined {
    let merged: EffectiveRule | undefined
    for (const policy of this.#policies) {
      const effective = policy.whole(resource)
      if (effective !== undefined) merged = mergeRules(merged, effective)
    }
    return merged
  }

  /** Service rules also govern intentions. */
  #tableFor(requested: NamedResource | 'intention'): LayeredRuleTable {
    const resource = requested === 'intention' ? 'service' : requested
    return (this.#named[resource] ??= layersOf(this.#policies, resource))
  }

  /** A default policy of allow never grants access to ACLs or snapshots. */
  #byDefault(resource: Resource): boolean {
    return this.#defaultPolicy === 'allow' && resource !== 'acl'
  }
}

/** Read access to a service implies read access to its intentions, unless a rule sets `intentions`. */
const intentionLevel = ({ level, intentions }: EffectiveRule): Level =>
  intentions ?? (level === 'deny' ? 'deny' : 'read')

const emptyTable = new LayeredRuleTable([])

function layersOf(policies: readonly CompiledPolicy[], resource: NamedResource): LayeredRuleTable {
  const tables = policies.flatMap(policy => policy.named(resource) ?? [])
  return tables.length === 0 ? emptyTable : new LayeredRuleTable(tables)
}
