import assert from 'node:assert/strict'
import t from 'tap'
import { AuthorizerCache } from '../../../src/policy/authorizer-cache.js'
import type { PolicySource } from '../../../src/policy/authorizer-cache.js'
import {
  mergeNodeIdentities,
  mergeServiceIdentities,
  nodeIdentityError,
  nodeRules,
  serviceIdentityError,
  serviceRules,
} from '../../../src/policy/identities/identities.js'
import { readRules } from '../../../src/policy/rules/read-rules.js'
import {
  mergeTemplatedPolicies,
  policyTemplates,
  templatedPolicyError,
  templateRules,
} from '../../../src/policy/identities/templated-policies.js'

const source = (id: string, rules: string): PolicySource => ({ id, policy: id, rules, language: 'current' })

t.test('a service identity grants registering the service and discovering others', async () => {
  const permissions = new AuthorizerCache('deny').get([
    source('web', serviceRules('web')),
    source('strict', 'service_prefix "" { policy = "deny" } node "db1" { policy = "deny" }'),
  ])
  assert.ok(permissions.allows('service', 'write', 'web'))
  assert.ok(permissions.allows('service', 'write', 'web-sidecar-proxy'))
  assert.ok(!permissions.allows('service', 'read', 'db'), "deny overrides the identity's read rule")
  assert.ok(permissions.allows('node', 'read', 'n1'))
  assert.ok(!permissions.allows('node', 'read', 'db1'))
})

t.test('a node identity grants registering the node and discovering services', async () => {
  const permissions = new AuthorizerCache('deny').get([source('n1', nodeRules('n1'))])
  assert.ok(permissions.allows('node', 'write', 'n1'))
  assert.ok(permissions.allows('service', 'read', 'db'))
  assert.ok(!permissions.allows('node', 'read', 'n2'))
})

t.test('invalid ACL service or node identities and templated policies are rejected with the reason', async () => {
  const cases = [
    [
      serviceIdentityError({ service: 'Web', datacenters: [] }, 'token', false),
      'Service identity "Web" has an invalid',
    ],
    [serviceIdentityError({ service: 'web-', datacenters: [] }, 'token', false), 'Service identity "web-" has an inva'],
    [serviceIdentityError({ service: 'w'.repeat(257), datacenters: [] }, 'token', false), 'Service identity "www'],
    [
      serviceIdentityError({ service: '', datacenters: [] }, 'role', false),
      'Service identity is missing the service name field on this role',
    ],
    [
      serviceIdentityError({ service: 'web', datacenters: ['dc1'] }, 'token', true),
      'Service identity "web" cannot specify a list of datacenters on a local token',
    ],
    [
      nodeIdentityError({ node: 'n', datacenter: '' }, 'role'),
      'Node identity is missing the datacenter field on this role',
    ],
    [
      nodeIdentityError({ node: '', datacenter: 'dc1' }, 'token'),
      'Node identity is missing the node name field on this token',
    ],
    [
      nodeIdentityError({ node: 'N!', datacenter: 'dc1' }, 'token'),
      "Node identity has an invalid name. Only alphanumeric characters, '-' and '_' are allowed",
    ],
    [
      templatedPolicyError({ template: 'mine', name: '', datacenters: [] }, 'token', false),
      'no such ACL templated policy with Name "mine"',
    ],
    [templatedPolicyError({ template: 'builtin/node', name: '', datacenters: [] }, 'token', false), 'validation error'],
    [templatedPolicyError({ template: 'builtin/dns', name: 'x', datacenters: [] }, 'token', false), 'validation error'],
    [
      templatedPolicyError({ template: 'builtin/service', name: 'a" {}', datacenters: [] }, 'token', false),
      'validation error',
    ],
  ] as const
  for (const [message, prefix] of cases) assert.ok(message?.startsWith(prefix), `${message}: ${prefix}`)
  assert.equal(serviceIdentityError({ service: 'w'.repeat(256), datacenters: ['dc1'] }, 'token', false), undefined)
  assert.equal(nodeIdentityError({ node: 'a_b-1', datacenter: 'dc1' }, 'token'), undefined)
})

t.test('service and node identities are deduplicated and retain their order', async () => {
  const web = (...datacenters: readonly string[]) => ({ service: 'web', datacenters })
  assert.deepEqual(mergeServiceIdentities([web('dc2'), { service: 'api', datacenters: [] }, web('dc1')]), [
    { service: 'web', datacenters: ['dc2', 'dc1'] },
    { service: 'api', datacenters: [] },
  ])
  assert.deepEqual(mergeServiceIdentities([web('dc2'), web(), web('dc1')]), [web()])
  const node = (name: string) => ({ node: name, datacenter: 'dc1' })
  assert.deepEqual(mergeNodeIdentities([node('n9'), node('n8'), node('n9')]), [node('n9'), node('n8')])
  const use = (...datacenters: readonly string[]) => ({ template: 'builtin/service', name: 'a', datacenters })
  assert.deepEqual(mergeTemplatedPolicies([use('b'), use('a')]), [use('b', 'a')])
})

t.test('every built-in ACL templated policy renders valid rules', async () => {
  for (const { name, isNamed } of policyTemplates.values()) {
    const text = templateRules({ template: name, name: isNamed ? 'web' : '', datacenters: [] })
    assert.ok(readRules(text).length > 0, name)
    assert.ok(!text.includes('{{'), name)
  }
  const gateway = new AuthorizerCache('deny').get([
    source('gateway', templateRules({ template: 'builtin/api-gateway', name: 'web', datacenters: [] })),
  ])
  assert.ok(gateway.allows('mesh', 'read') && gateway.allows('service', 'write', 'web'))
  assert.ok(!gateway.allows('service', 'write', 'api') && !gateway.allows('operator', 'read'))
})

t.test('tokens with the same set of policies share one cached authorizer', async () => {
  const cache = new AuthorizerCache('deny')
  const a = source('a', 'acl = "read"')
  const b = source('b', 'operator = "read"')
  assert.equal(cache.get([a, b]), cache.get([b, a, b]))
  assert.notEqual(cache.get([a]), cache.get([a, b]))
  const changed = cache.get([{ ...a, id: 'a2', rules: 'acl = "write"' }])
  assert.ok(changed.allows('acl', 'write'))
})

t.test('an ACL policy is compiled once, however many authorizers use it', async () => {
  const cache = new AuthorizerCache('deny')
  let reads = 0
  const counted = (id: string) => ({
    ...source(id, ''),
    get rules() {
      reads++
      return 'acl = "read"'
    },
  })
  const policies = Array.from({ length: 1500 }, (_, i) => counted(`policy ${i}`))
  const tokens = ['a', 'b'].flatMap(own => policies.map(policy => [policy, source(own, serviceRules(own))]))
  const first = tokens.map(sources => cache.get(sources))
  assert.equal(reads, policies.length)
  assert.ok(tokens.every((sources, i) => cache.get(sources) === first[i]))
})
