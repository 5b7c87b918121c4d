import type { AclAuthorizer } from '../../model/acl/access.js'
import { Authorizer } from '../authorizer.js'
import { ruleText } from '../rules/rule-text.js'
import type { Rule } from '../rules/types.js'
import type { MissingPermission } from './missing-permission.js'
import { grantingRule } from './rule-for.js'

/** The rules to add to a token's policies and to remove from them, in policy syntax. '' stands for none. */
interface RuleChanges {
  readonly add: string
  readonly remove: string
}

/**
 * Returns the changes that grant the permissions. One new rule is not always enough: a rule that denies the same name
 * takes precedence, and so does every rule below a prefix.
 */
export function ruleChanges(
  authorizer: AclAuthorizer | undefined,
  permissions: readonly MissingPermission[],
): RuleChanges {
  const add: Rule[] = []
  const remove: Rule[] = []
  for (const permission of permissions) {
    const rule = grantingRule(permission)
    add.push(rule)
    for (const other of authorizer instanceof Authorizer ? obstacles(authorizer, permission, rule) : []) {
      if (other.level === 'deny') remove.push(other)
      else add.push({ ...other, level: rule.level })
    }
  }
  return { add: textOf(add), remove: textOf(remove) }
}

function obstacles(authorizer: Authorizer, permission: MissingPermission, rule: Rule): readonly Rule[] {
  const { resource, access, name, isPrefix } = permission
  // A list works without the entries that other rules hide, so those rules stay.
  const needsAll = isPrefix && !(resource === 'key' && access === 'read')
  if (needsAll && rule.match === 'prefix') return authorizer.rulesDenyingBelow(rule.resource, access, rule.name)
  const reason = authorizer.explain(resource, access, name)
  if (reason.allowed || !('rule' in reason) || reason.rule.resource !== resource) return []
  const isOverridden = reason.rule.match === 'prefix' && (rule.match !== 'prefix' || rule.name !== reason.rule.name)
  return isOverridden ? [] : [reason.rule]
}

/** A hint travels in a header, which is limited to ASCII. */
const textOf = (rules: readonly Rule[]): string =>
  [...new Set(rules.map(ruleText))].join(' ').replaceAll(/[^\x20-\x7e]/gu, character => {
    const hex = (character.codePointAt(0) ?? 0).toString(16)
    return hex.length > 4 ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`
  })
