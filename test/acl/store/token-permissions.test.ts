import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import t from 'tap'
import { Authorizer, nodeRules, readRules, serviceRules } from '../../../src/policy/index.js'
import type { DefaultPolicy } from '../../../src/policy/index.js'
import {
  deletePolicy,
  deleteRole,
  initializeAcls,
  putLegacyToken,
  TokenPermissions,
  updatePolicy,
  updateRole,
  updateToken,
} from '../../../src/acl/store/index.js'
import type { Catalog } from '../../../src/catalog/index.js'
import { minutes } from '../../../src/lib/time/duration.js'
import fc from '../../support/fast-check.js'
import { openCatalog } from '../../catalog/samples.js'
import { addPolicy, addRole, addToken, byId, now, policyData, roleRequest, run, tokenRequest } from './requests.js'

const permissionsIn = (
  catalog: Catalog,
  given: { datacenter?: string; defaultPolicy?: DefaultPolicy; at?: () => number } = {},
) =>
  new TokenPermissions({
    state: catalog,
    datacenter: given.datacenter ?? 'dc1',
    defaultPolicy: given.defaultPolicy ?? 'deny',
    now: given.at ?? (() => now),
  })

const read = 'key_prefix "" { policy = "read" }'
const write = 'key_prefix "" { policy = "write" }'

void t.test("an ACL token's permissions change with its linked policies and roles", async t => {
  const { catalog } = await openCatalog(t)
  const permissions = permissionsIn(catalog)
  const policy = await addPolicy(catalog, 'kv', read)
  const role = await addRole(catalog, 'readers', { policies: [byId(policy)] })
  const { accessor, secret } = await addToken(catalog, { roles: [byId(role)] })
  const may = (access: 'read' | 'write') => permissions.of(secret).authorizer.allows('key', access, 'a')
  t.strictSame([may('read'), may('write')], [true, false])
  t.equal(permissions.of(secret).authorizer, permissions.of(secret).authorizer)
  await run(catalog, updatePolicy(policyData({ id: policy, name: 'kv', rules: write })))
  t.equal(may('write'), true)
  await run(catalog, updatePolicy(policyData({ id: policy, name: 'kv', rules: write, datacenters: ['dc9'] })))
  t.equal(may('read'), false)
  t.equal(permissionsIn(catalog, { datacenter: 'dc9' }).of(secret).authorizer.allows('key', 'write', 'a'), true)
  await run(catalog, updatePolicy(policyData({ id: policy, name: 'kv', rules: write })))
  await run(catalog, updateRole(roleRequest({ id: role, name: 'readers' })))
  t.equal(may('read'), false)
  await run(catalog, updateToken(tokenRequest({ accessor, policies: [byId(policy)] }), now))
  t.equal(may('write'), true)
  await run(catalog, deletePolicy(policy))
  t.equal(may('read'), false)
})

void t.test('service and node identities and templated policies apply only in their datacenters', async t => {
  const { catalog } = await openCatalog(t)
  const fleet = await addRole(catalog, 'fleet', {
    serviceIdentities: [
      { service: 'api', datacenters: [] },
      { service: 'web', datacenters: ['dc2'] },
    ],
    nodeIdentities: [{ node: 'edge', datacenter: 'dc1' }],
  })
  const { secret } = await addToken(catalog, {
    roles: [byId(fleet)],
    serviceIdentities: [{ service: 'db', datacenters: ['dc1'] }],
    templatedPolicies: [{ template: 'builtin/service', name: 'job', datacenters: ['dc2'] }],
  })
  const services = (datacenter: string) => {
    const { authorizer } = permissionsIn(catalog, { datacenter }).of(secret)
    return ['api', 'web', 'db', 'job'].filter(name => authorizer.allows('service', 'write', name))
  }
  t.strictSame(services('dc1'), ['api', 'db'])
  t.strictSame(services('dc2'), ['api', 'web', 'job'])
  t.equal(permissionsIn(catalog).of(secret).authorizer.allows('node', 'write', 'edge'), true)
  t.equal(permissionsIn(catalog, { datacenter: 'dc2' }).of(secret).authorizer.allows('node', 'write', 'edge'), false)
  t.match(permissionsIn(catalog).of(secret).authorizer.explain('service', 'write', 'db'), {
    policy: 'service identity db',
  })
})

void t.test('an expired or unknown ACL token, or "allow", "deny" or "manage" as a token, does not resolve', async t => {
  const { catalog } = await openCatalog(t)
  let at = now
  const permissions = permissionsIn(catalog, { at: () => at })
  const { secret } = await addToken(catalog, { expirationTtl: minutes(1) })
  t.ok(permissions.of(secret))
  at = now + 60_000
  t.throws(() => permissions.of(secret), { message: 'ACL not found', status: 403 })
  t.throws(() => permissions.of('unknown'), { message: 'ACL not found', status: 403 })
  for (const name of ['allow', 'deny', 'manage'])
    t.throws(() => permissions.of(name), { message: 'Cannot resolve root ACL', status: 500 })
})

void t.test('anonymous requests get the default policy, and management tokens get all permissions', async t => {
  const { catalog } = await openCatalog(t)
  t.equal(permissionsIn(catalog).of('').authorizer.allows('key', 'read', 'a'), false, 'before ACLs are initialized')
  const initial = { accessor: randomUUID(), secret: randomUUID() }
  await run(catalog, initializeAcls({ now, initial }))
  const permissions = permissionsIn(catalog, { defaultPolicy: 'allow' })
  t.equal(permissions.of('').token?.description, 'Anonymous Token')
  t.equal(permissions.of('').authorizer.allows('key', 'write', 'a'), true)
  t.equal(permissions.of('').authorizer.allows('acl', 'read'), false)
  const { authorizer } = permissions.of(initial.secret)
  for (const resource of [
    'acl',
    'keyring',
    'mesh',
    'operator',
    'agent',
    'event',
    'key',
    'node',
    'query',
    'service',
    'session',
    'intention',
  ] as const)
    t.equal(authorizer.allows(resource, 'write', 'x'), true, resource)
  const other = await addToken(catalog, { policies: [byId('00000000-0000-0000-0000-000000000001')] })
  t.equal(permissions.of(other.secret).authorizer, authorizer, 'tokens with the same policies share an authorizer')
})

void t.test('the key rules of a legacy ACL token match by prefix', async t => {
  const { catalog } = await openCatalog(t)
  const rules = 'key "app" { policy = "write" } key "app/secret" { policy = "deny" }'
  await run(catalog, putLegacyToken({ id: 'old', name: '', type: 'client', rules }, randomUUID(), now))
  const { authorizer } = permissionsIn(catalog).of('old')
  t.equal(authorizer.allows('key', 'write', 'app2'), true)
  t.equal(authorizer.allows('key', 'read', 'app/secret'), false)
})

/** The possible steps, which refer to policies, roles and tokens by number. */
type Step =
  | { readonly kind: 'policy'; readonly i: number; readonly rules: string; readonly away: boolean }
  | { readonly kind: 'role'; readonly i: number; readonly links: readonly number[]; readonly named: boolean }
  | { readonly kind: 'token'; readonly i: number; readonly links: readonly number[]; readonly named: boolean }
  | { readonly kind: 'drop'; readonly i: number; readonly policy: boolean }

const number = fc.nat(2)
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({
    kind: fc.constant('policy' as const),
    i: number,
    rules: fc.constantFrom(
      '',
      read,
      write,
      'service "a" { policy = "deny" }',
      'acl = "read"',
      'node "a" { policy = "write" }',
    ),
    away: fc.boolean(),
  }),
  fc.record({
    kind: fc.constantFrom('role' as const, 'token' as const),
    i: number,
    links: fc.uniqueArray(number),
    named: fc.boolean(),
  }),
  fc.record({ kind: fc.constant('drop' as const), i: number, policy: fc.boolean() }),
)

/** The same permissions, read from the catalog for each query. */
function uncachedAuthorizer(catalog: Catalog, secret: string): Authorizer {
  const token = catalog.tokens.withSecret(secret)
  const holders =
    token === undefined ? [] : [token, ...catalog.roles.all().filter(({ id }) => token.roles.includes(id))]
  const texts = holders.flatMap(({ policies, serviceIdentities, nodeIdentities }) => [
    ...catalog.policies
      .all()
      .filter(
        ({ id, datacenters }) => policies.includes(id) && (datacenters.length === 0 || datacenters.includes('dc1')),
      )
      .map(({ rules }) => rules),
    ...serviceIdentities.map(({ service }) => serviceRules(service)),
    ...nodeIdentities.map(({ node }) => nodeRules(node)),
  ])
  return new Authorizer(
    texts.map(text => ({ policy: '', rules: readRules(text) })),
    'deny',
  )
}

void t.test("creating unrelated ACL policies does not rebuild a token's cached authorizer", async t => {
  const { catalog } = await openCatalog(t)
  const permissions = permissionsIn(catalog)
  const policies = [byId(await addPolicy(catalog, 'kv', read))]
  const tokens = await Promise.all(
    Array.from({ length: 1100 }, (_, i) =>
      addToken(catalog, { policies, serviceIdentities: [{ service: `s${i}`, datacenters: [] }] }),
    ),
  )
  const before = tokens.map(({ secret }) => permissions.of(secret).authorizer)
  for (let i = 0; i < 20; i++) {
    await addPolicy(catalog, `other-${i}`, write)
    permissions.of(tokens[0]?.secret ?? '')
  }
  t.equal(tokens.filter(({ secret }, i) => permissions.of(secret).authorizer !== before[i]).length, 0)
})

void t.test('after random ACL changes, cached token permissions equal freshly computed permissions', async () => {
  const names = ['p0', 'p1', 'p2']
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 25 }), async steps => {
      const undo: (() => unknown)[] = []
      const { catalog } = await openCatalog({ teardown: end => undo.push(end) })
      const permissions = permissionsIn(catalog)
      const tokens = await Promise.all(names.map(() => addToken(catalog)))
      const linksTo = (of: 'policies' | 'roles', links: readonly number[]) =>
        links.flatMap(i => catalog[of].named(names[i] ?? '') ?? []).map(({ id }) => byId(id))
      for (const one of steps) {
        const name = names[one.i] ?? ''
        if (one.kind === 'policy') {
          const existing = catalog.policies.named(name)
          const given = { name, rules: one.rules, datacenters: one.away ? ['dc9'] : [] }
          if (existing === undefined) await addPolicy(catalog, name, given.rules, given.datacenters)
          else await run(catalog, updatePolicy(policyData({ ...given, id: existing.id })))
        } else if (one.kind === 'role') {
          const existing = catalog.roles.named(name)
          const given = {
            policies: linksTo('policies', one.links),
            serviceIdentities: one.named ? [{ service: 'a', datacenters: [] }] : [],
          }
          if (existing === undefined) await addRole(catalog, name, given)
          else await run(catalog, updateRole(roleRequest({ ...given, name, id: existing.id })))
        } else if (one.kind === 'token') {
          const { accessor = '' } = tokens[one.i] ?? {}
          const given = one.named
            ? { roles: linksTo('roles', one.links) }
            : { policies: linksTo('policies', one.links), nodeIdentities: [{ node: 'a', datacenter: 'dc1' }] }
          await run(catalog, updateToken(tokenRequest({ accessor, ...given }), now))
        } else {
          const existing = one.policy ? catalog.policies.named(name) : catalog.roles.named(name)
          if (existing !== undefined)
            await run(catalog, one.policy ? deletePolicy(existing.id) : deleteRole(existing.id))
        }
        for (const { secret } of tokens)
          assert.equal(permissions.of(secret).authorizer.fingerprint, uncachedAuthorizer(catalog, secret).fingerprint)
      }
      for (const end of undo) await end()
    }),
    { numRuns: 60 },
  )
})

void t.test('a token resolved for another agent includes its expiry and the ACL rules of its roles', async t => {
  const { catalog } = await openCatalog(t)
  const permissions = permissionsIn(catalog)
  t.strictSame(permissions.describe(''), { accessor: undefined, defaultPolicy: 'deny', parts: [] })
  const role = await addRole(catalog, 'readers', { policies: [byId(await addPolicy(catalog, 'kv', read))] })
  const { accessor, secret } = await addToken(catalog, { roles: [byId(role)], expirationTtl: minutes(5) })
  t.hasStrict(permissions.describe(secret), { accessor, expires: now + 300_000, parts: [{ rules: read }] })
  t.notOk('expires' in permissions.describe((await addToken(catalog)).secret))
})
