import { isIdentityName } from '../../model/identity-names.js'
import { isAclName } from '../object-names.js'

/** The target of a binding rule: a type, and a name that may contain variables. */
export interface BoundPattern {
  readonly bindType: 'service' | 'node' | 'role'
  readonly bindName: string
}

/** The interpolated name, or the reason interpolation failed. */
export type BoundName =
  | { readonly ok: true; readonly name: string; readonly isValid: boolean }
  | { readonly ok: false; readonly problem: string }

/**
 * Interpolates lowercased variable values into a binding rule's name, such as `web-${value.team}`.
 * @param variables values by name, e.g. `value.team`
 */
export function bindName(
  { bindType, bindName: pattern }: BoundPattern,
  variables: ReadonlyMap<string, string>,
): BoundName {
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
  return { ok: true, name, isValid: bindType === 'role' ? isAclName('Role', name) : isIdentityName(name) }
}
