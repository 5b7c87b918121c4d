import { isIdentityName } from '../../model/acl/identity-names.js'
import { isAclName } from '../object-names.js'
import { templatedPolicyError } from './templated-policies.js'

export const bindTypes = ['service', 'node', 'role', 'policy', 'templated-policy'] as const

/** The target of a binding rule: a type, and a name that may contain variables. */
export interface BoundPattern {
  readonly bindType: (typeof bindTypes)[number]
  /** For a templated policy, the name of the template. */
  readonly bindName: string
  /** The variables of a templated policy. */
  readonly bindVars?: { readonly name: string }
}

/** The interpolated name, or the reason interpolation failed. */
export type BoundName =
  | { readonly ok: true; readonly name: string; readonly isValid: boolean }
  | { readonly ok: false; readonly problem: string }

/**
 * Interpolates lowercased variable values into a binding rule's name, such as `web-${value.team}`. For a templated
 * policy, that is the template's name variable.
 * @param variables values by name, e.g. `value.team`
 */
export function bindName(rule: BoundPattern, variables: ReadonlyMap<string, string>): BoundName {
  const isTemplated = rule.bindType === 'templated-policy'
  if (!isTemplated && rule.bindVars !== undefined)
    return { ok: false, problem: 'BindVars cannot be set when bind type is not templated-policy' }
  const pattern = isTemplated ? (rule.bindVars?.name ?? '') : rule.bindName
  let name = ''
  let at = 0
  for (let open = pattern.indexOf('${'); open >= 0; open = pattern.indexOf('${', at)) {
    const close = pattern.indexOf('}', open)
    if (close < 0) return { ok: false, problem: `1:${open + 1}: expected "}" but found end of string` }
    const variable = pattern.slice(open + 2, close).trim()
    const value = variables.get(variable)
    if (value === undefined) return { ok: false, problem: `1:${open + 3}: unknown variable accessed: ${variable}` }
    name += pattern.slice(at, open) + value.toLowerCase()
    at = close + 1
  }
  name += pattern.slice(at)
  if (!isTemplated) return { ok: true, name, isValid: isValidName(rule.bindType, name) }
  const problem = templatedPolicyError({ template: rule.bindName, name, datacenters: [] }, 'token', false)
  return problem === undefined ? { ok: true, name, isValid: true } : { ok: false, problem }
}

const isValidName = (type: BoundPattern['bindType'], name: string): boolean =>
  type === 'role' ? isAclName('Role', name) : type === 'policy' ? isAclName('Policy', name) : isIdentityName(name)
