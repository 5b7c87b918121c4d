import type { AuthMethodType, NodeIdentity, ServiceIdentity } from '../policy/index.js'
import { bindName } from '../policy/index.js'
import type { BindingRule } from '../../catalog/index.js'
import type { Identity } from './identity.js'
import { loginFailed } from './errors.js'
import { selects } from './selectors.js'

/** The roles and identities that a login grants. */
export interface Bindings {
  /** Role names. The roles may not exist. */
  readonly roles: readonly string[]
  readonly serviceIdentities: readonly ServiceIdentity[]
  readonly nodeIdentities: readonly NodeIdentity[]
}

/**
 * Applies every binding rule whose selector matches the identity.
 * @param datacenter the datacenter for node identities
 * @throws MusterError ACL_LOGIN_FAILED if a bind name cannot be computed or is invalid
 */
export function bindingsFor(
  identity: Identity,
  type: AuthMethodType,
  rules: readonly BindingRule[],
  datacenter: string,
): Bindings {
  const bound = rules
    .filter(({ selector }) => selects(selector, type, identity))
    .map(rule => ({ type: rule.bindType, name: boundName(rule, identity) }))
  const named = (wanted: BindingRule['bindType']): readonly string[] => [
    ...new Set(bound.flatMap(({ type: bindType, name }) => (bindType === wanted ? [name] : []))),
  ]
  return {
    roles: named('role'),
    serviceIdentities: named('service').map(service => ({ service, datacenters: [] })),
    nodeIdentities: named('node').map(node => ({ node, datacenter })),
  }
}

function boundName(rule: BindingRule, { variables }: Identity): string {
  const what = JSON.stringify(rule.bindType)
  const bound = bindName(rule, variables)
  if (!bound.ok) throw loginFailed(`cannot compute ${what} bind name for bind target: ${bound.problem}`)
  if (!bound.isValid)
    throw loginFailed(`computed ${what} bind name for bind target is invalid: ${JSON.stringify(bound.name)}`)
  return bound.name
}
