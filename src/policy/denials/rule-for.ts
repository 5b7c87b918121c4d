import type { MissingPermission } from './missing-permission.js'
import { ruleText } from '../rules/rule-text.js'
import type { Rule } from '../rules/types.js'

/** Returns the narrowest rule that grants a permission. An undefined name or `list` access yields a prefix rule. */
export function grantingRule(permission: MissingPermission): Rule {
  const { resource, access, name = '', isPrefix } = permission
  switch (resource) {
    case 'acl':
    case 'keyring':
    case 'mesh':
    case 'operator':
      return { match: 'whole', resource, level: access }
    case 'intention':
      return name === '*'
        ? { match: 'prefix', resource: 'service', name: '', level: 'read', intentions: access }
        : { match: 'exact', resource: 'service', name, level: 'read', intentions: access }
    default:
      return {
        match: isPrefix || permission.name === undefined || access === 'list' ? 'prefix' : 'exact',
        resource,
        name,
        level: access,
      }
  }
}

export const ruleFor = (missing: MissingPermission): string => ruleText(grantingRule(missing))
