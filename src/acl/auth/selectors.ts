import type { AuthMethodType } from '../../policy/index.js'
import { MusterError } from '../../lib/errors.js'
import { compileFilter, InvalidFilter, Meter } from '../../lib/filter/index.js'
import { selectableFields, type VerifiedIdentity } from './identity.js'
import { invalidLoginConfig } from './errors.js'

/**
 * Validates a binding rule's selector against its auth method type.
 * @throws MusterError ACL_INVALID if it does not parse or uses a field that the type lacks
 */
export function assertSelector(selector: string, { type }: { readonly type: AuthMethodType }): void {
  try {
    compileFilter(selector, selectableFields[type], new Meter())
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    const reason = error instanceof InvalidFilter ? error.reason : error.message
    throw invalidLoginConfig(`invalid Binding Rule: Selector is invalid: ${reason}`, { hint: error.hint })
  }
}

/**
 * Whether a selector matches an identity. An empty selector matches all. An invalid one, which only an older version
 * could have stored, matches none.
 * @throws MusterError FILTER_TOO_COSTLY
 */
export function selects(selector: string, type: AuthMethodType, identity: VerifiedIdentity): boolean {
  if (selector === '') return true
  const meter = new Meter()
  try {
    return compileFilter(selector, selectableFields[type], meter)(identity.selectable)
  } catch (error) {
    if (error instanceof InvalidFilter) return false
    throw error
  }
}
