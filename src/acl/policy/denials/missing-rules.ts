import { Authorizer, type DefaultPolicy } from '../authorizer.js'
import { CompiledPolicy } from '../compiled-policy.js'
import type { MissingPermission } from './missing-permission.js'
import type { PolicyRules } from '../merge.js'
import { grants } from '../name-rulings.js'
import { grantingRule } from './rule-for.js'
import { ruleText } from '../rules/rule-text.js'
import type { Level, NamedRule, Rule } from '../rules/types.js'

/** The rules needed to grant a set of denied permissions. */
export interface MissingRules {
  /** The permissions that are still missing. */
  readonly lacked: readonly MissingPermission[]
  /** A minimal set of rules that grants them, in policy syntax, to add to the token's existing policies. */
  readonly rules: readonly string[]
  /** Permissions that a rule explicitly denies, which no other rule can override. */
  readonly denied: readonly { readonly right: MissingPermission; readonly policy: string; readonly rule: string }[]
}

/**
 * Computes the rules to add to `existingPolicies` to grant the missing permissions. Merges rules for the same name and
 * drops redundant ones, using an authorizer to verify that every permission is still granted.
 */
export function missingRules(
  missing: readonly MissingPermission[],
  own: readonly PolicyRules[],
  defaultPolicy: DefaultPolicy,
): MissingRules {
  const compiled = own.map(policy => new CompiledPolicy(policy))
  const withRules = (rules: readonly Rule[]): Authorizer =>
    new Authorizer([...compiled, { policy: 'what is missing', rules }], defaultPolicy)
  const present = withRules([])
  const needed = missing.filter(permission => !isGranted(present, permission))
  const held = own.flatMap(({ rules }) => rules)
  const wanted = (permissions: readonly MissingPermission[]): readonly Rule[] => {
    const granting = permissions.map(grantingRule)
    return joined([...granting, ...permissions.flatMap(permission => lifted(permission, [...held, ...granting]))])
  }
  const full = withRules(wanted(needed))
  const possible = needed.filter(permission => isGranted(full, permission))
  const mayAllBeLeftOut = defaultPolicy === 'allow' || possible.some(({ isPrefix }) => isPrefix)
  return {
    lacked: needed,
    rules: fewest(wanted(possible), mayAllBeLeftOut, rules => {
      const authorizer = withRules(rules)
      return possible.every(permission => isGranted(authorizer, permission))
    }).map(ruleText),
    denied: needed.flatMap(right => {
      const reason = isGranted(full, right) ? undefined : full.explain(right.resource, right.access, right.name)
      return reason === undefined || !('rule' in reason)
        ? []
        : [{ right, policy: reason.policy, rule: ruleText(reason.rule) }]
    }),
  }
}

function isGranted(authorizer: Authorizer, { resource, access, name, isPrefix }: MissingPermission): boolean {
  switch (resource) {
    case 'acl':
    case 'keyring':
    case 'mesh':
    case 'operator':
      return authorizer.allows(resource, access)
    default:
      return isPrefix ? authorizer.allowsAll(resource, access, name) : authorizer.allows(resource, access, name)
  }
}

/** For a permission on a prefix, raises the level of weaker rules under that prefix. */
function lifted({ resource, access, name = '', isPrefix }: MissingPermission, rules: readonly Rule[]): readonly Rule[] {
  if (!isPrefix) return []
  const isLess = (rule: Rule): rule is NamedRule =>
    rule.match !== 'whole'
    && rule.resource === resource
    && rule.name.startsWith(name)
    && rule.level !== 'deny'
    && !grants(rule.level, access)
  return rules.filter(isLess).map(rule => ({ ...rule, level: access }))
}

/** Merges rules for the same name, keeping the highest level. */
function joined(rules: readonly Rule[]): readonly Rule[] {
  const byPlace = new Map<string, Rule>()
  for (const rule of rules) {
    const key = JSON.stringify([rule.resource, rule.match, rule.match === 'whole' ? '' : rule.name])
    const standing = byPlace.get(key)
    byPlace.set(key, standing === undefined ? rule : more(standing, rule))
  }
  return [...byPlace.values()]
}

function more(a: Rule, b: Rule): Rule {
  const level = greater(a.level, b.level)
  if (a.match === 'whole' || b.match === 'whole') return { ...a, level }
  const intentions = a.intentions === undefined ? b.intentions : greater(a.intentions, b.intentions ?? a.intentions)
  return { ...a, level, ...(intentions !== undefined && { intentions }) }
}

const greater = (a: Level, b: Level): Level => (b !== 'deny' && !grants(a, b) ? b : a)

/**
 * Removes redundant rules one at a time.
 * @param tryEveryRule also try rules that no broader rule covers: the default policy may be allow, or the token may
 * lack only a few names under a prefix
 */
function fewest(
  rules: readonly Rule[],
  mayAllBeLeftOut: boolean,
  isEnough: (rules: readonly Rule[]) => boolean,
): readonly Rule[] {
  let left = rules
  let before: number
  // Removing one rule can make another redundant.
  do {
    before = left.length
    for (const rule of left) {
      if (!mayAllBeLeftOut && !left.some(other => other !== rule && includes(other, rule))) continue
      const without = left.filter(other => other !== rule)
      if (isEnough(without)) left = without
    }
  } while (left.length < before)
  return left
}

const includes = (wide: Rule, narrow: Rule): boolean =>
  wide.match === 'prefix'
  && narrow.match !== 'whole'
  && wide.resource === narrow.resource
  && narrow.name.startsWith(wide.name)
