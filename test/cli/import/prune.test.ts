import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import { startMirror } from '../../../src/catalog/index.js'
import { maxImportedObjects } from '../../../src/model/import-record.js'
import { SourceRecord } from '../../../src/migration/import/prune/record.js'
import type { ClusterPair } from '../../../src/migration/import/types.js'
import { jwtConfig } from '../../acl/store/requests.js'
import type { ServedAcl } from '../../http/acl/served.js'
import { proxyOf, runImport, startCluster } from './clusters.js'

const node = { Node: 'ext', Address: '192.0.2.1' }
const management = { Name: 'global-management' }

const startPair = async (t: Test) => [await startCluster(t), await startCluster(t)] as const
const keysOf = ({ catalog }: ServedAcl) => [...catalog.kv.keysBelow('')]
const addToken = (cluster: ServedAcl, fields = {}) =>
  cluster.ok<{ AccessorID: string; SecretID: string }>('PUT', '/v1/acl/token', fields)

/** Runs an import that must succeed, and returns a line for each object that the source lacks. */
async function absent(...[from, to, ...flags]: Parameters<typeof runImport>): Promise<readonly string[]> {
  const { code, out, err } = await runImport(from, to, '-format=json', ...flags)
  if (code !== 0) throw new Error(err)
  const { NotInSource } = JSON.parse(out) as { NotInSource: readonly Record<string, string>[] }
  return NotInSource.map(({ Kind, Name, State, Why }) => `${Kind} ${Name}: ${State} ${Why}`.trim())
}

/** Imports one object of each kind, and then deletes it in the source. */
async function importAndDelete(t: Test) {
  const [from, to] = await startPair(t)
  const policy = await from.ok('PUT', '/v1/acl/policy', { Name: 'app' })
  const role = await from.ok('PUT', '/v1/acl/role', { Name: 'app', Policies: [{ Name: 'app' }] })
  const token = await addToken(from, { Roles: [{ Name: 'app' }] })
  await from.ok('PUT', '/v1/acl/auth-method', { Name: 'ci', Type: 'jwt', Config: jwtConfig })
  await from.ok('PUT', '/v1/acl/binding-rule', { AuthMethod: 'ci', BindType: 'role', BindName: 'app' })
  const query = await from.ok('POST', '/v1/query', { Name: 'db', Service: { Service: 'db' } })
  await from.ok('PUT', '/v1/catalog/register', { ...node, Service: { Service: 'db' }, Check: { Name: 'up' } })
  await from.ok('PUT', '/v1/kv/app/a', 'x')
  t.strictSame(await absent(from, to), [])
  for (const path of [`token/${token.AccessorID}`, `role/${role.ID}`, `policy/${policy.ID}`, 'auth-method/ci'])
    await from.ok('DELETE', `/v1/acl/${path}`)
  await from.call('DELETE', `/v1/query/${query.ID}`)
  await from.ok('PUT', '/v1/catalog/deregister', node)
  await from.ok('DELETE', '/v1/kv/app/a')
  const names = [
    `tokens ${token.AccessorID}`,
    'auth methods ci',
    'binding rules ci role app',
    'roles app',
    'policies app',
    'prepared queries db',
    'nodes without an agent ext',
    'services ext/db',
    'checks ext/up',
    'keys app/a',
  ]
  return { from, to, token, all: (state: string) => names.map(name => `${name}: ${state}`) }
}

void t.test('import names what the source has deleted, and -prune deletes it through any address', async t => {
  const { from, to, token, all } = await importAndDelete(t)
  const record = to.catalog.imports.get()
  t.strictSame(await absent(from, to), all('prunable'))
  t.strictSame(await absent(from, to, '-prune', '-plan'), all('prunable'))
  t.equal(to.catalog.imports.get(), record, 'an unchanged record is not written again')
  t.strictSame(await absent(await proxyOf(t, from, {}), to, '-prune'), all('deleted'))
  t.match(await to.call('GET', '/v1/acl/token/self', undefined, token.SecretID), { status: 403 })
  t.strictSame(await absent(from, to, '-prune'), [])
})

void t.test('-prune retains what the destination has created, and what that depends on', async t => {
  const { from, to } = await importAndDelete(t)
  const own = await addToken(to, { Roles: [{ Name: 'app' }] })
  const bound = await addToken(to, { BoundNode: 'a' })
  await to.ok('PUT', '/v1/catalog/register', { ...node, Service: { Service: 'own' } })
  await to.ok('DELETE', '/v1/kv/app/a')
  await to.ok('PUT', '/v1/kv/app/a', 'x')
  await to.ok('PUT', '/v1/kv/both', 'ours')
  await from.ok('PUT', '/v1/kv/both', 'theirs')
  await absent(from, to, '-prune')
  await from.ok('DELETE', '/v1/kv/both')
  const unknown = 'retained not recorded as imported'
  const used = 'retained another object of the destination depends on it'
  t.strictSame(await absent(from, to, '-prune'), [
    `tokens ${own.AccessorID}: ${unknown}`,
    `roles app: ${used}`,
    `policies app: ${used}`,
    `nodes without an agent ext: ${used}`,
    `services ext/own: ${unknown}`,
    `keys app/a: ${unknown}`,
    `keys both: ${unknown}`,
  ])
  t.ok(to.catalog.tokens.get(bound.AccessorID))
})

void t.test('a node that the destination spells in another case does not count as imported', async t => {
  const [from, to] = await startPair(t)
  await to.ok('PUT', '/v1/catalog/register', { ...node, Node: 'EXT' })
  await from.ok('PUT', '/v1/catalog/register', node)
  await absent(from, to)
  await from.ok('PUT', '/v1/catalog/deregister', node)
  t.match(await absent(from, to, '-prune'), [/retained/])
})

void t.test('-prune retains the token in use, and objects that were declared or locked since', async t => {
  const { from, to } = await importAndDelete(t)
  const token = await addToken(from, { Policies: [management] })
  const other = await addToken(from, { Policies: [management] })
  await absent(from, to)
  await from.ok('DELETE', `/v1/acl/token/${token.AccessorID}`)
  const session = await to.ok('PUT', '/v1/session/create', { Node: 'ext', NodeChecks: [], Checks: [] })
  await to.ok('PUT', `/v1/kv/app/a?acquire=${session.ID}`, 'x')
  const declaring = await proxyOf(t, to, {
    '/v1/declared/node': { Objects: [{ ID: 'ext', Origin: 'a.hcl:1' }] },
    '/v1/acl/policies': [{ ...(await to.ok('GET', '/v1/acl/policy/name/app')), Origin: 'a.hcl:2' }],
  })
  const lines = await absent(from, declaring, '-prune', `-token=${token.SecretID}`, `-from-token=${other.SecretID}`)
  t.strictSame(
    lines.filter(line => !line.endsWith('deleted')),
    [
      `tokens ${token.AccessorID}: retained this command uses it`,
      'policies app: retained declared in a file, or mirrored',
      'keys app/a: retained locked in the destination',
    ],
  )
  t.ok(to.catalog.nodes.find('ext'))
})

void t.test('an object from several sources is deleted once the last of them has deleted it', async t => {
  const [first, second] = await startPair(t)
  const to = await startCluster(t)
  await first.ok('PUT', '/v1/kv/first', 'x')
  for (const from of [first, second]) {
    await from.ok('PUT', '/v1/kv/both', 'x')
    await absent(from, to, '-prune')
  }
  for (const [from, keys] of [
    [first, ['both', 'first']],
    [second, ['first']],
  ] as const) {
    await from.ok('DELETE', '/v1/kv/both')
    await absent(from, to, '-prune')
    t.strictSame(keysOf(to), keys)
  }
})

void t.test('a Consul is the same source while one of its servers remains', async t => {
  const [from, to] = await startPair(t)
  const consul = (...ids: readonly string[]) =>
    proxyOf(t, from, {
      '/v1/operator/mirror': 404,
      '/v1/operator/raft/configuration': { Servers: ids.map(ID => ({ ID })) },
    })
  await from.ok('PUT', '/v1/kv/a', 'x')
  await absent(await consul('1', '2'), to)
  await from.ok('DELETE', '/v1/kv/a')
  t.strictSame(await absent(await consul('3'), to, '-prune'), ['keys a: retained imported from another cluster'])
  t.strictSame(await absent(await consul('2', '4'), to), ['keys a: prunable'])
  t.strictSame(await absent(await consul('4', '5'), to, '-prune'), ['keys a: deleted'])
})

void t.test('-prune deletes nothing if ACLs may hide objects, or a read fails', async t => {
  const { from, to, token, all } = await importAndDelete(t)
  await from.ok('PUT', '/v1/acl/policy', { Name: 'part', Rules: 'acl = "write" key_prefix "app/" { policy = "deny" }' })
  for (const Policies of [[{ Name: 'part' }], [management, { Name: 'part' }]]) {
    const { SecretID } = await addToken(from, { Policies })
    const result = await runImport(from, to, '-prune', `-from-token=${SecretID}`)
    t.match(result, { code: 1, out: token.AccessorID, err: 'ACLs may hide objects from -from-token' })
    t.notMatch(result.out, 'app/a')
    t.match(await runImport(from, to, '-prune', `-token=${SecretID}`), { code: 1, err: 'hide objects from -token' })
  }
  for (const responses of [
    { '/v1/acl/roles?consistent=': 500 },
    { '/v1/kv/': 404 },
    { '/v1/operator/mirror': 500 },
    { '/v1/acl/token/self': 401, '/v1/acl/policies': 401 },
  ]) {
    const failing = await proxyOf(t, from, responses)
    t.match(await runImport(failing, to, '-prune'), { code: 1, err: 'Error: -prune deletes nothing' })
    t.match(await runImport(failing, to), { code: 0, err: 'note: -prune would delete nothing' })
  }
  t.strictSame(await absent(from, to), all('prunable'))
})

void t.test('an object that the import now skips is not taken for deleted', async t => {
  const [from, to] = await startPair(t)
  const query = { Name: 'db', Service: { Service: 'db' } }
  await from.ok('POST', '/v1/query', query)
  await from.ok('PUT', '/v1/catalog/register', { ...node, Service: { Service: 'db' } })
  await absent(from, to)
  const changed = await proxyOf(t, from, {
    '/v1/query': [{ ...query, Session: randomUUID() }],
    '/v1/health/state/any': [{ Node: 'ext', CheckID: 'serfHealth' }],
  })
  t.strictSame(await absent(changed, to, '-prune'), [])
})

void t.test('-prune works while keys are mirrored, and leaves excluded prefixes alone', async t => {
  const { from, to, all } = await importAndDelete(t)
  await to.catalog.execute(startMirror({ address: 'http://consul:8500', prefixes: [''], excluded: ['app/'] }))
  t.strictSame(await absent(from, to, '-prune'), all('deleted').slice(0, -1))
  t.strictSame(keysOf(to), ['app/a'])
})

void t.test('a deletion that fails is an error, and the next run repeats it', async t => {
  const { from, to } = await importAndDelete(t)
  const failing = await proxyOf(t, to, { '/v1/kv/app%2Fa': 500 })
  t.match(await runImport(from, failing, '-prune'), { code: 1, err: 'Error: keys: app/a' })
  t.strictSame(await absent(from, to, '-prune'), ['keys app/a: deleted'])
})

void t.test(
  'tokens that were copied without a record are all named, and pruned if a later import saw them',
  async t => {
    const [from, to] = await startPair(t)
    const late = await addToken(from)
    const early = await Promise.all(Array.from({ length: 25 }, () => addToken(from)))
    const older = await proxyOf(t, to, { '/v1/operator/imports': 404 })
    await absent(from, older)
    for (const { AccessorID } of early) await from.ok('DELETE', `/v1/acl/token/${AccessorID}`)
    const { code, out, err } = await runImport(from, older)
    t.match({ code, err }, { code: 0, err: 'does not record what was imported' })
    t.ok(early.every(({ AccessorID, SecretID }) => out.includes(`? ${AccessorID}`) && !(out + err).includes(SecretID)))

    await absent(from, to)
    await from.ok('DELETE', `/v1/acl/token/${late.AccessorID}`)
    const lines = await absent(from, to, '-prune')
    t.strictSame(
      lines.filter(line => !line.includes('retained')),
      [`tokens ${late.AccessorID}: deleted`],
    )
  },
)

void t.test('-prune into a Consul writes nothing, because the clusters were probably swapped', async t => {
  const [from, to] = await startPair(t)
  const { AccessorID } = await addToken(from)
  const consul = await proxyOf(t, to, { '/v1/operator/imports': 404 })
  t.match(await runImport(from, consul, '-prune'), { code: 1, err: 'nothing was written' })
  t.equal(to.catalog.tokens.get(AccessorID), undefined)
})

void t.test('the hint for a source that does not listen names -from', async t => {
  const closed = await startCluster(t)
  const to = await startCluster(t)
  await closed.server.close()
  t.match(await runImport(closed, to), { code: 1, err: 'check the address in -from' })
})

void t.test('a token that a rollback has copied to the source does not count as imported', async t => {
  const [from, to] = await startPair(t)
  const copy = { ...(await addToken(to)), CreateTime: '2100-01-01T00:00:00Z' }
  await absent(await proxyOf(t, from, { '/v1/acl/tokens': [copy], [`/v1/acl/token/${copy.AccessorID}`]: copy }), to)
  t.strictSame(await absent(from, to, '-prune'), [`tokens ${copy.AccessorID}: retained not recorded as imported`])
})

void t.test('a full record fits into a request, and a concurrent import does not overwrite it', async t => {
  const [from, to] = (await startPair(t)).map(({ call }) => ({
    request: call,
    put: (path: string, _query: object, body: object) => call('PUT', path, body),
  }))
  const clusters = { from, to } as unknown as ClusterPair
  const objects = Array.from({ length: maxImportedObjects + 2 }, (_, i) => ({
    kind: 'keys',
    name: String(i),
    identity: '1',
    remove: () => Promise.resolve(),
  }))
  const record = await SourceRecord.read(clusters)
  t.equal(await record?.write(clusters.to, objects, undefined), 2)
  await t.rejects(async () => record?.write(clusters.to, objects.slice(0, 1), undefined), /another import/)
})
