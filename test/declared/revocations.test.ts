import path from 'node:path'
import t, { type Test } from 'tap'
import { drafted, type Catalog, type Grants } from '../../src/catalog/index.js'
import { historyKey } from '../../src/catalog/keys.js'
import { derivedUuid } from '../../src/lib/text/uuid.js'
import { jwtConfig } from '../acl/store/requests.js'
import { openDatacenter, type Files, type TestServer } from './datacenter.js'

const rule = (prefix: string, level: string): string => `key_prefix "${prefix}" { policy = "${level}" }`
const policy = (name: string, rules = rule(name, 'read'), more: object = {}) => ({ name, rules, ...more })
const method = (...audiences: readonly string[]) => ({
  name: 'ci',
  type: 'jwt',
  config: { ...jwtConfig, BoundAudiences: audiences },
})
const binding = (role: string) => ({ name: 'b', auth_method: 'ci', bind_type: 'role', bind_name: role })

/** `acl.declared`, in which a token has a `secret` that stands for a UUID. */
interface Release {
  readonly tokens?: readonly ({ readonly name: string; readonly secret?: string } & Record<string, unknown>)[]
  readonly [list: string]: unknown
}

function write(server: TestServer, { tokens = [], ...others }: Release): void {
  const fileOf = (name: string): string => path.join(server.directory, name)
  const declared = {
    ...others,
    tokens: tokens.map(({ secret: _, ...one }) => ({ ...one, secret_file: fileOf(one.name) })),
  }
  const secrets: Files = Object.fromEntries(tokens.map(({ name, secret = name }) => [name, derivedUuid(secret)]))
  server.write({ ...secrets, 'conf/acl.json': { acl: { enabled: true, default_policy: 'deny', declared } } })
}

/** One line for each object, secret, link and identity. */
function permissionsIn(catalog: Catalog): readonly string[] {
  const { policies, roles, tokens, authMethods, bindingRules } = catalog
  const grantsOf = (name: string, grants: Grants): readonly string[] =>
    [
      ...grants.policies.flatMap(id => policies.get(id)?.name ?? []),
      ...grants.serviceIdentities.map(({ service, datacenters }) => [service, ...datacenters].join('@')),
      ...grants.nodeIdentities.map(({ node }) => node),
    ].map(grant => `${name} has ${grant}`)
  const secretOf = (uuid: string) => ['t', 'u', 'rotated'].find(name => derivedUuid(name) === uuid)
  return catalog.aclOrigins
    .all()
    .flatMap(({ kind, id, name }) => {
      const token = tokens.get(id)
      const role = roles.get(id)
      const one = policies.get(id)
      if (one !== undefined) return [`${name}: ${one.rules}`, ...one.datacenters].join('@')
      if (role !== undefined) return [`role ${name}`, ...grantsOf(name, role)]
      if (kind === 'binding-rule') return `binds ${bindingRules.get(id)?.bindName}`
      if (token === undefined) return `audience ${String(authMethods.get(id)?.config.BoundAudiences)}`
      const links = token.roles.flatMap(link => roles.get(link)?.name ?? []).map(link => `${name} has ${link}`)
      return [`secret ${secretOf(token.secret)}`, ...grantsOf(name, token), ...links]
    })
    .sort()
}

/** Two servers that have had each release in turn. */
async function afterReleases(t: Test, ...releases: readonly Release[]) {
  const dc = await openDatacenter(t)
  const s1 = dc.add()
  const s2 = dc.add()
  for (const server of dc.servers) await server.start()
  s1.declarations.setLeader(true)
  const states = []
  for (const release of releases) {
    for (const server of dc.servers) write(server, release)
    await dc.run(250)
    states.push(permissionsIn(dc.catalog))
  }
  return { dc, s1, s2, states }
}

const p = policy('p')
const q = policy('q')
const ban = policy('ban', rule('', 'deny'))
const token = (fields: object = {}): Release => ({ policies: [p, q], tokens: [{ name: 't', ...fields }] })
const role = (fields: object): Release => ({ policies: [p], roles: [{ name: 'r', ...fields }] })
const identity = (name = 'web') => ({ service_identities: [name] })

const revocations: readonly (readonly [string, Release, Release])[] = [
  ['a token', token(), { policies: [p, q] }],
  ['the last token', { tokens: [{ name: 't' }] }, {}],
  ['a secret', token(), token({ secret: 'rotated' })],
  ['a policy', token({ policies: ['p'] }), { policies: [q], tokens: [{ name: 't' }] }],
  ['a rule', { policies: [policy('p', rule('a', 'write'))] }, { policies: [policy('p', rule('a/b', 'read'))] }],
  ['a denied name', { policies: [p] }, { policies: [policy('p', `${p.rules} ${rule('p/x', 'deny')}`)] }],
  ['a datacenter', { policies: [p] }, { policies: [{ ...p, datacenters: ['dc2'] }] }],
  ['a link to a policy', token({ policies: ['p', 'q'] }), token({ policies: ['p'] })],
  ['a link to a role', { ...role({}), ...token({ roles: ['r'] }) }, { ...role({}), ...token() }],
  ['a role', { ...role({}), ...token({ roles: ['r'] }) }, token()],
  ['the policy of a role', role({ policies: ['p'] }), role({})],
  ['a service identity', token(identity()), token()],
  ['the datacenter of an identity', role(identity()), role(identity('web:dc2'))],
  ['a node identity', role({ node_identities: ['n'] }), role({})],
  ['what a new policy denies', token(), { ...token({ policies: ['ban'] }), policies: [p, q, ban] }],
  [
    'what a new role denies',
    token(),
    { ...token({ roles: ['r'] }), ...role({ policies: ['ban'] }), policies: [p, q, ban] },
  ],
  ['an auth method', { auth_methods: [method('a')], binding_rules: [binding('r')] }, { policies: [] }],
  ['an audience', { auth_methods: [method('a', 'b')] }, { auth_methods: [method('a')] }],
  [
    'a binding',
    { auth_methods: [method('a')], binding_rules: [binding('admin')] },
    { auth_methods: [method('a')], binding_rules: [binding('r')] },
  ],
]

for (const [what, old, current] of revocations)
  t.test(`a leader that starts with old files does not restore ${what}, until all servers have them`, async t => {
    const { dc, s1, s2, states } = await afterReleases(t, old, current)
    t.strictNotSame(states[0], states[1])
    s1.stop()
    write(s1, old)
    await s1.start()
    s1.declarations.setLeader(true)
    await dc.run(250)
    t.strictSame(permissionsIn(dc.catalog), states[1])
    t.match(s1.problems(), [/^declared-conflict .*: writing it may restore something that was removed, .* on s2$/])
    write(s2, old)
    await dc.run(250)
    t.strictSame([permissionsIn(dc.catalog), s1.problems()], [states[0], []])
  })

const methodWith = (audience: string, role: string): Release => ({
  auth_methods: [method(audience)],
  binding_rules: [binding(role)],
})
const rules = (...prefixes: readonly string[]): Release => ({
  policies: [policy('p', prefixes.map(prefix => rule(prefix, 'read')).join('\n'))],
})

for (const [what, old, current, expected] of [
  ['rules', rules('a', 'b'), rules('b', 'c'), [`p: ${rule('b', 'read')}`]],
  ['links', role({ policies: ['p'] }), role(identity()), [`p: ${p.rules}`, 'role r']],
  ['a secret', { tokens: [{ name: 't' }] }, { tokens: [{ name: 't', secret: 'rotated' }] }, []],
  ['a binding', methodWith('a', 'r'), methodWith('a', 'admin'), ['audience a']],
  ['an audience', methodWith('a', 'r'), methodWith('b', 'r'), ['audience b']],
] as const)
  t.test(`a leader that goes back to earlier ${what} revokes at once, and restores nothing`, async t => {
    const { dc, s1 } = await afterReleases(t, old, current)
    write(s1, old)
    await dc.run(250)
    t.strictSame(permissionsIn(dc.catalog), expected)
  })

t.test("the leader grants at once what was never revoked, and a follower's files revoke nothing", async t => {
  const { dc, s1, s2, states } = await afterReleases(t, token({ policies: ['p'] }))
  write(s2, {})
  await dc.run(250)
  t.strictSame(permissionsIn(dc.catalog), states[0])
  write(s1, { policies: [q], tokens: [{ name: 't', secret: 'rotated', policies: ['q'] }, { name: 'u' }] })
  await dc.run(250)
  t.strictSame(permissionsIn(dc.catalog), [`q: ${q.rules}`, 'secret rotated', 'secret u', 't has q'])
})

t.test(
  'a leader that starts with old files creates no token, since an earlier release may have revoked it',
  async t => {
    const { dc, s1, states } = await afterReleases(t, token(), { policies: [p, q] })
    s1.stop()
    await dc.catalog.execute(drafted(draft => draft.delete(historyKey('acl.declared'))))
    write(s1, token())
    await s1.start()
    s1.declarations.setLeader(true)
    await dc.run(250)
    t.strictSame(permissionsIn(dc.catalog), states[1])
  },
)

t.test('what the leader has revoked returns at once if the other servers still have it, as after a move', async t => {
  const { dc, s1, states } = await afterReleases(t, token({ policies: ['p'] }))
  write(s1, {})
  await dc.run(250)
  t.strictSame(permissionsIn(dc.catalog), [])
  write(s1, { ...token({ policies: ['p'] }), policies: [p, { ...q, description: 'moved' }] })
  await dc.run(250)
  t.strictSame(permissionsIn(dc.catalog), states[0])
})

t.test('a server that has failed holds nothing back, unlike a new one without the token', async t => {
  const { dc, s1, s2, states } = await afterReleases(t, token(), {})
  await s2.fail()
  const fresh = await dc.start()
  write(s1, token())
  await dc.run(250)
  t.strictSame(permissionsIn(dc.catalog), [])
  await fresh.leave()
  await dc.run(250)
  t.strictSame(permissionsIn(dc.catalog), states[0])
})
