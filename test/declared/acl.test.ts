import { randomUUID } from 'node:crypto'
import path from 'node:path'
import t from 'tap'
import { deletePolicy, destroyLegacyToken, updateToken } from '../../src/acl/store/index.js'
import type { Catalog } from '../../src/catalog/index.js'
import { MusterError } from '../../src/lib/errors.js'
import { addPolicy, assertRejected, jwtConfig, now, tokenRequest } from '../acl/store/requests.js'
import { callerAllowed } from '../support/caller.js'
import { EmptyArray } from '../support/empty.js'
import { openDatacenter, type Files } from './datacenter.js'

const acl = (declared: object): Files => ({ 'conf/acl.json': { acl: { enabled: true, declared } } })
const policies = (...names: readonly string[]): Files => acl({ policies: names.map(name => ({ name, rules: '' })) })

const builtin = ['Anonymous Token', 'builtin/global-read-only', 'global-management']
const namesIn = ({ policies, roles, authMethods, tokens }: Catalog): readonly string[] =>
  [policies, roles, authMethods, tokens]
    .flatMap(table => table.all().map(one => ('name' in one ? one.name : one.description)))
    .filter(name => !builtin.includes(name))
    .sort()

t.test('ACL objects track the config files that declare them, and those of the API stay', async t => {
  const dc = await openDatacenter(t)
  const { catalog } = dc
  await addPolicy(catalog, 'by-api')
  const server = dc.add()
  const accessor = randomUUID().toUpperCase()
  const secret = randomUUID()
  const rotated = randomUUID()
  const admin = { name: 'admin', accessor_id: accessor, secret_file: path.join(server.directory, 'admin.token') }
  server.write({
    'admin.token': secret,
    ...acl({
      tokens: [{ ...admin, roles: ['r'] }],
      binding_rules: [{ name: 'all', auth_method: 'ci', bind_type: 'role', bind_name: 'r' }],
      auth_methods: [{ name: 'ci', type: 'jwt', config: jwtConfig }],
      roles: [{ name: 'r', policies: ['p'] }],
      policies: [{ name: 'p', rules: '' }],
    }),
  })
  await server.start()
  server.declarations.setLeader(true)
  await dc.run()
  t.strictSame(namesIn(catalog), ['admin', 'by-api', 'ci', 'p', 'r'])
  t.equal(catalog.bindingRules.all().length, 1)
  t.equal(catalog.tokens.withSecret(secret)?.accessor, accessor)

  const id = catalog.policies.named('p')?.id ?? ''
  const declaredAt = `is declared at ${path.join(server.directory, 'conf/acl.json')}:1: change it there`
  await assertRejected(catalog, deletePolicy(id), `the policy "p" ${declaredAt}`, 409)
  await assertRejected(catalog, updateToken(tokenRequest({ accessor }), now), `the token "admin" ${declaredAt}`, 409)
  // The legacy API identifies tokens by their secrets.
  await assertRejected(catalog, destroyLegacyToken(secret), `the token "admin" ${declaredAt}`, 409)

  server.write({
    'admin.token': rotated,
    ...acl({
      policies: [{ name: 'p', rules: 'operator = "read"' }, ...['q', 'by-api'].map(name => ({ name, rules: '' }))],
      tokens: [{ ...admin, accessor_id: accessor.toLowerCase(), local: true }],
    }),
  })
  await dc.run(0)
  t.strictSame(namesIn(catalog), ['admin', 'by-api', 'p', 'q'], 'no deletion waits')
  t.match(catalog.policies.get(id), { rules: 'operator = "read"', modified: catalog.policies.named('q')?.modified })
  t.equal(catalog.tokens.withSecret(secret), undefined)
  t.match(catalog.tokens.withSecret(rotated), { accessor, local: true, roles: EmptyArray })
  t.strictSame(server.problems(), [
    'declared-rejected conf/acl.json:1: the policy "by-api": there is already a policy "by-api", which was created through the API',
  ])

  server.write(acl({}))
  await dc.run()
  t.strictSame([namesIn(catalog), catalog.aclOrigins.all(), server.problems()], [['by-api'], [], []])
})

t.test('a store that accepts only deletions does not hold up a revocation', async t => {
  let isFull = false
  const dc = await openDatacenter(t, store => {
    const commit = store.commit.bind(store)
    store.commit = txn =>
      isFull && txn.then.some(({ kind }) => kind === 'put')
        ? Promise.reject(new MusterError('STORE_FULL', 'full'))
        : commit(txn)
    return store
  })
  const server = await dc.start(policies('p', 'q'))
  server.declarations.setLeader(true)
  await dc.run()
  isFull = true
  server.write(policies('p', 'new'))
  await dc.run()
  t.strictSame(
    [namesIn(dc.catalog), server.problems()],
    [['p'], ['declared-rejected conf/acl.json:1: the policy "new": full']],
  )
})

t.test('of two tokens with one secret, one is written and the other is reported', async t => {
  const dc = await openDatacenter(t)
  const secret_file = path.join(dc.directory, 's1/secret')
  const server = await dc.start({
    secret: randomUUID(),
    ...acl({ tokens: ['a', 'b'].map(name => ({ name, secret_file })) }),
  })
  server.declarations.setLeader(true)
  await dc.run()
  t.strictSame(namesIn(dc.catalog), ['a'])
  t.match(server.problems(), [/^declared-rejected .* the token "b"/])
})

t.test("the leader's ACL files apply although those of other servers differ, unless it declares none", async t => {
  const dc = await openDatacenter(t)
  const s1 = await dc.start(policies('p', 'q'))
  const s2 = await dc.start(acl({}))
  const s3 = await dc.start(policies('p'))
  const lead = async (leader: typeof s1): Promise<readonly string[]> => {
    for (const server of dc.servers) server.declarations.setLeader(server === leader)
    await dc.run()
    return namesIn(dc.catalog)
  }
  t.strictSame(namesIn(dc.catalog), [])
  t.strictSame(await lead(s1), ['p', 'q'])
  t.strictSame(await lead(s2), ['p', 'q'])
  t.strictSame(await lead(s3), ['p'])
  t.match(dc.catalog.aclOrigins.all(), [{ server: s3.id, name: 'p' }])
  await dc.run(10_000)
  const conflict = `declared-conflict acl.declared: "acl.declared" differs from that of s3, so the leader's files apply`
  t.strictSame(s1.problems(), [
    'acl-unapplied conf/acl.json:1: the policy "q": it is not in the catalog',
    `${conflict}; the first difference is the policy "p" at conf/acl.json:1`,
  ])
  t.strictSame(s1.problems(callerAllowed()), [
    'acl-unapplied acl.declared: an ACL object does not match its config file',
    conflict,
  ])
  t.match(s2.problems(), [/differs from that of s1, s3/])
})

t.test('servers agree on a token whose secret is the same in files at different paths', async t => {
  const dc = await openDatacenter(t)
  const files = (name: string, secret: string): Files => ({
    secret,
    ...acl({ tokens: [{ name: 't', secret_file: path.join(dc.directory, name, 'secret') }] }),
  })
  const secret = randomUUID()
  const s1 = await dc.start(files('s1', secret))
  const s2 = await dc.start(files('s2', secret))
  s1.declarations.setLeader(true)
  await dc.run(4000)
  t.strictSame(s1.problems(), [])
  s2.write({ secret: randomUUID() })
  await dc.run(500)
  dc.clock.jump(3_600_000)
  t.strictSame(s1.problems(), [], 'the grace does not follow the wall clock')
  dc.clock.jump(-7_200_000)
  await dc.run(3500)
  t.match(s1.problems(), [/^declared-conflict/])
})
