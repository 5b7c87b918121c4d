import { nodeRules, serviceRules, templateRules, type PolicySource } from '../../policy/index.js'
import type { NodeBinding } from '../../model/acl/node-binding.js'
import { sameName } from '../../lib/text/same-name.js'
import type { CatalogReads } from '../../catalog/api.js'
import type { Grants, Policy, Token } from '../../catalog/acl/types.js'

/** The tables that determine permissions. */
export type AclReads = Pick<CatalogReads, 'tokens' | 'policies' | 'roles' | 'authMethods'>

/**
 * Returns the sources of a token's permissions: its policies, identities and templated policies, and those of its
 * roles. Omits those that were deleted or do not apply in this datacenter.
 */
export function policySourcesOf(state: AclReads, token: Token, datacenter: string): readonly PolicySource[] {
  const roles = token.roles.flatMap(id => state.roles.get(id) ?? [])
  return [
    ...[token, ...roles].flatMap(grants => sourcesOfGrants(state, grants, datacenter)),
    ...(token.rules === '' ? [] : [legacySource(token)]),
  ]
}

/** Returns a token's binding as it applies in a datacenter, or undefined if it has none. */
export function bindingOf(token: Token | undefined, datacenter: string): NodeBinding | undefined {
  if (token?.boundNode === undefined) return undefined
  const { boundNode: node, boundDatacenter = datacenter } = token
  return { node, datacenter: boundDatacenter, isLocal: sameName(boundDatacenter, datacenter) }
}

/** The policies linked to a token, directly or through its roles. */
export const policiesOf = (state: AclReads, token: Token): readonly Policy[] =>
  [token, ...token.roles.flatMap(id => state.roles.get(id) ?? [])].flatMap(({ policies }) =>
    policies.flatMap(id => state.policies.get(id) ?? []),
  )

function sourcesOfGrants(state: AclReads, grants: Grants, datacenter: string): readonly PolicySource[] {
  const appliesHere = (datacenters: readonly string[]): boolean =>
    datacenters.length === 0 || datacenters.includes(datacenter)
  const policies = grants.policies.flatMap(id => state.policies.get(id) ?? [])
  return [
    ...policies
      .filter(({ datacenters }) => appliesHere(datacenters))
      .map(({ id, modified, name, rules }) => policySource(`policy ${id} ${modified}`, name, rules)),
    ...grants.serviceIdentities
      .filter(({ datacenters }) => appliesHere(datacenters))
      .map(({ service }) => policySource(`service ${service}`, `service identity ${service}`, serviceRules(service))),
    ...grants.nodeIdentities
      .filter(identity => identity.datacenter === datacenter)
      .map(({ node }) => policySource(`node ${node}`, `node identity ${node}`, nodeRules(node))),
    ...grants.templatedPolicies
      .filter(({ datacenters }) => appliesHere(datacenters))
      .map(use => {
        const title = `${use.template} ${use.name}`.trimEnd()
        return policySource(`template ${title}`, `templated policy ${title}`, templateRules(use))
      }),
  ]
}

const policySource = (id: string, policy: string, rules: string): PolicySource => ({
  id,
  policy,
  rules,
  language: 'current',
})

const legacySource = ({ accessor, modified, rules }: Token): PolicySource => ({
  id: `legacy ${accessor} ${modified}`,
  policy: 'rules of the token',
  rules,
  language: 'legacy',
})
