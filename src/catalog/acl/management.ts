import { managementPolicyId, readOnlyPolicyId, type PolicyData } from './types.js'

const namedResources = ['agent', 'event', 'key', 'node', 'query', 'service', 'session'] as const

const rulesForEverything = (access: 'read' | 'write'): string =>
  [
    ...['acl', 'keyring', 'mesh', 'operator'].map(word => `${word} = "${access}"`),
    ...namedResources.map(
      word =>
        `${word}_prefix "" {\n\tpolicy = "${access}"${word === 'service' ? `\n\tintentions = "${access}"` : ''}\n}`,
    ),
  ].join('\n')

/** The policies that every cluster has. They cannot be deleted, and their rules cannot be changed. */
export const builtinPolicies: readonly PolicyData[] = [
  {
    id: managementPolicyId,
    name: 'global-management',
    description: 'Builtin Policy that grants unlimited access',
    rules: rulesForEverything('write'),
    datacenters: [],
  },
  {
    id: readOnlyPolicyId,
    name: 'builtin/global-read-only',
    description: 'Builtin Policy that grants unlimited read-only access to all components',
    rules: rulesForEverything('read'),
    datacenters: [],
  },
]

export const builtinPolicy = (id: string): PolicyData | undefined =>
  builtinPolicies.find(policy => policy.id === id.toLowerCase())
