import { nodeRules, serviceRules, templateRules, type Part } from '../../acl/index.js'
import type { CatalogReads } from '../api.js'
import type { Grants, Policy, Token } from './types.js'

/** The tables that determine permissions. */
export type AclReads = Pick<CatalogReads, 'tokens' | 'policies' | 'roles' | 'authMethods'>

/**
 * Returns the sources of a token's permissions: its policies, identities and templated policies, and those of its
 * roles. Omits those that were deleted or do not apply in this datacenter.
 */
export function partsOf(state: AclReads, token: Token, datacenter: string): readonly Part[] {
  const roles = token.roles.flatMap(id => state.roles.get(id) ?? [])
  return [
    ...[token, ...roles].flatMap(grants => partsOfGrants(state, grants, datacenter)),
    ...(token.rules === '' ? [] : [legacyPart(token)]),
  ]
}

/** The policies linked to a token, directly or through its roles. */
export const policiesOf = (state: AclReads, token: Token): readonly Policy[] =>
  [token, ...token.roles.flatMap(id => state.roles.get(id) ?? [])].flatMap(({ policies }) =>
    policies.flatMap(id => state.policies.get(id) ?? []),
  )

function partsOfGrants(state: AclReads, grants: Grants, datacenter: string): readonly Part[] {
  const holds = (datacenters: readonly string[]): boolean =>
    datacenters.length === 0 || datacenters.includes(datacenter)
  const policies = grants.policies.flatMap(id => state.policies.get(id) ?? [])
  return [
    ...policies
      .filter(({ datacenters }) => holds(datacenters))
      .map(({ id, modified, name, rules }) => part(`policy ${id} ${modified}`, name, rules)),
    ...grants.serviceIdentities
      .filter(({ datacenters }) => holds(datacenters))
      .map(({ service }) => part(`service ${service}`, `service identity ${service}`, serviceRules(service))),
    ...grants.nodeIdentities
      .filter(identity => identity.datacenter === datacenter)
      .map(({ node }) => part(`node ${node}`, `node identity ${node}`, nodeRules(node))),
    ...grants.templatedPolicies
      .filter(({ datacenters }) => holds(datacenters))
      .map(use => {
        const title = `${use.template} ${use.name}`.trimEnd()
        return part(`template ${title}`, `templated policy ${title}`, templateRules(use))
      }),
  ]
}

const part = (id: string, policy: string, rules: string): Part => ({ id, policy, rules, language: 'current' })

const legacyPart = ({ accessor, modified, rules }: Token): Part => ({
  id: `legacy ${accessor} ${modified}`,
  policy: 'rules of the token',
  rules,
  language: 'legacy',
})
