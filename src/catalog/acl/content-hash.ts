import { createHash } from 'node:crypto'
import type { Grants, PolicyData, RoleData, TokenData } from './types.js'

/**
 * Hashes the content of a policy, role or token, excluding its own IDs, revisions and timestamps. Returns 32 bytes in
 * base64.
 */
export function contentHash(data: PolicyData | RoleData | TokenData): string {
  const content =
    'accessor' in data
      ? [data.description, data.local, data.type, data.rules, data.roles, grantsOf(data), ...bindingOf(data)]
      : 'rules' in data
        ? [data.name, data.description, data.rules, data.datacenters]
        : [data.name, data.description, grantsOf(data)]
  return createHash('sha256').update(JSON.stringify(content)).digest('base64')
}

const bindingOf = ({ boundNode, boundDatacenter }: TokenData): readonly unknown[] =>
  boundNode === undefined ? [] : [boundNode, boundDatacenter]

const grantsOf = ({ policies, serviceIdentities, nodeIdentities, templatedPolicies }: Grants): readonly unknown[] => [
  policies,
  serviceIdentities.map(({ service, datacenters }) => [service, datacenters]),
  nodeIdentities.map(({ node, datacenter }) => [node, datacenter]),
  templatedPolicies.map(({ template, name, datacenters }) => [template, name, datacenters]),
]
