import t from 'tap'
import { createPolicy } from '../../src/acl/store/index.js'
import { register } from '../../src/catalog/index.js'
import { ChangeFilter } from '../../src/http/access/change-filter.js'
import type { ChangeLogs } from '../../src/http/index.js'
import { requestCause } from '../../src/http/server/request-cause.js'
import type { ApiExchange } from '../../src/http/server/exchange.js'
import type { ChangeLogJson } from '../../src/model/api/changes.js'
import type { ChangeEntry } from '../../src/model/changes.js'
import { addToken } from '../acl/store/requests.js'
import { callerAllowed } from '../support/caller.js'
import fc from '../support/fast-check.js'
import { serve, type Served } from './support/serve.js'
import { readChangeSelection } from '../../src/http/request/change-query.js'
import { RequestQuery } from '../../src/http/request/query.js'

const changes = async ({ get }: Served, query = '', token = ''): Promise<ChangeLogJson> =>
  JSON.parse((await get(`/v1/changes?${query}`, { headers: { 'X-Consul-Token': token } })).body) as ChangeLogJson
const lines = ({ Changes }: ChangeLogJson) => Changes.map(({ Subject, Action }) => `${Subject} ${Action}`)
const service = (Node: string, Service: string) => ({ Node, Address: '10.0.0.1', Service: { Service } })

async function tokenWith({ catalog }: Served, name: string, rules: string) {
  const id = crypto.randomUUID()
  await catalog.execute(createPolicy({ id, name, description: '', rules, datacenters: [] }))
  return addToken(catalog, { description: name, policies: [{ id, name }] })
}

t.test('changes are selected by service, node, key prefix and time', async t => {
  const served = await serve(t)
  await served.put('/v1/catalog/register', service('a', 'web'))
  await served.put('/v1/catalog/register', service('b', 'db'))
  await served.put('/v1/catalog/deregister', { Node: 'a' })
  await served.put('/v1/kv/config/x', '1')
  for (const [query, expected] of Object.entries({
    'service=WEB': ['web on a registered', 'a deregistered'],
    'node=B': ['b registered', 'db on b registered'],
    'key=conf': ['key "config/x" created'],
    'key=x': [],
    'since=1h&limit=1': ['key "config/x" created'],
    'until=1h': [],
    'since=7d&limit=1': ['key "config/x" created'],
    'until=1700000000': [],
    'until=2020-01-01T00:00:00+0100': [],
    'since=2999-01-01T00:00:00%2B01:00': [],
  }))
    t.strictSame(lines(await changes(served, query)), expected, query)
  t.equal((await changes(served, 'limit=1')).Truncated, true)
  t.equal((await changes(served)).Truncated, false)
  for (const query of [
    'since=yesterday',
    'until=-1h',
    'since=1m&until=2h',
    'since=2026-02-30T00:00:00Z',
    'since=2026-13-01T00:00:00Z',
    'timeout=5s',
    'limit=0',
    'limit=10001',
  ])
    t.match(await served.get(`/v1/changes?${query}`), { status: 400, body: /^Invalid value for/ }, query)
})

t.test('a token sees only the changes that it may read, and the actor only with acl:read', async t => {
  const served = await serve(t, {}, { acl: true })
  const write = 'node_prefix "" { policy = "write" } service_prefix "" { policy = "write" }'
  const deploy = await tokenWith(served, 'deploy', `${write} acl = "read"`)
  const reader = await tokenWith(served, 'reader', 'node "a" { policy = "read" } service "web" { policy = "read" }')
  const headers = { 'X-Consul-Token': deploy.secret }
  for (const name of ['web', 'db']) await served.put('/v1/catalog/register', service('a', name), { headers })
  await served.put('/v1/catalog/deregister', { Node: 'a' }, { headers })
  const visible = await changes(served, '', reader.secret)
  t.strictSame(lines(visible), ['a registered', 'web on a registered', 'a deregistered'])
  t.match(visible.Changes[0], { ActorHidden: true, Message: /the caller is hidden without acl:read$/ })
  t.notMatch(JSON.stringify(visible.Changes), /"db"|deploy|127\.0\.0\.1|n1/)
  t.strictSame(lines(await changes(served, 'service=db', reader.secret)), [], 'nor which node had another service')
  for (const name of ['db', 'absent']) {
    const { headers } = await served.get(`/v1/changes?service=${name}&token=${reader.secret}`)
    t.equal(headers['x-consul-results-filtered-by-acls'], 'true', `nor whether ${name} has existed`)
  }
  t.equal((await changes(served, 'limit=3', reader.secret)).Truncated, false)
  t.equal((await served.get(`/v1/changes?accessor=1&token=${reader.secret}`)).status, 403)
  const byToken = await changes(served, `accessor=${deploy.accessor.slice(0, 8)}`, deploy.secret)
  t.equal(byToken.Changes.length, 5)
  t.equal(
    byToken.Changes.at(-1)?.Message,
    `by the token "deploy" (${deploy.accessor.slice(0, 8)}) from 127.0.0.1, PUT /v1/catalog/deregister`,
  )
})

t.test('the changes of a service can include the deployments on its nodes', async t => {
  const served = await serve(t, {}, { acl: true })
  const nodes = 'node_prefix "" { policy = "read" }'
  const { secret } = await tokenWith(served, 'web', `${nodes} service "web" { policy = "read" }`)
  for (const [node, name] of Object.entries({ a: 'web', b: 'db' })) {
    await served.catalog.execute(register({ node, address: '10.0.0.1', service: { id: name, name } }))
    served.recordChange({ Kind: 'node', Action: 'deployed', Node: node, Services: [] }, {})
  }
  for (const [query, expected] of Object.entries({
    'service=web': ['web on a registered'],
    'service=WEB&deployments': ['web on a registered', 'a deployed'],
    // The token may not know where this service runs.
    'service=db&deployments': [],
  }))
    t.strictSame(lines(await changes(served, query, secret)), expected, query)
})

t.test('a response has the period that the log covers', async t => {
  const { get, settings } = await serve(t)
  const body = JSON.parse((await get('/v1/changes')).body) as Record<'Time' | 'RetainedSince', string>
  t.equal(Date.parse(body.Time) - Date.parse(body.RetainedSince), settings.changeLog.maxAge)
})

t.test('each kind of change requires the permission to read its object', async t => {
  const table: readonly (readonly [Partial<ChangeEntry>, ...string[]])[] = [
    [{ Kind: 'node' }, 'node:read:n'],
    [{ Kind: 'service', Service: 'web' }, 'node:read:n', 'service:read:web'],
    [{ Kind: 'check', Service: 'web' }, 'node:read:n', 'service:read:web'],
    [{ Kind: 'maintenance', Service: 'web' }, 'node:read:n', 'service:read:web'],
    [{ Kind: 'session' }, 'session:read:n'],
    [{ Kind: 'key', Name: 'k' }, 'key:read:k'],
    [{ Kind: 'query', Name: 'k' }, 'query:read:*'],
    [{ Kind: 'query' }, 'acl:write'],
    [{ Kind: 'keyring' }, 'keyring:read'],
    [{ Kind: 'raft' }, 'operator:read'],
    [{ Kind: 'of a later release' as 'gap' }, 'acl:write'],
    ...(['token', 'policy', 'role', 'auth-method', 'binding-rule', 'join-token', 'enrollment'] as const).map(
      Kind => [{ Kind }, 'acl:read'] as const,
    ),
  ]
  const reads = [...new Set(table.flatMap(([, ...permissions]) => permissions))].filter(one => one !== 'acl:write')
  for (const [fields, ...required] of table) {
    const entry: ChangeEntry = { Time: '', Server: '', Kind: 'gap', Action: '', Node: 'n', ...fields }
    const canRead = (permissions: readonly string[]) => new ChangeFilter(callerAllowed(...permissions)).canRead(entry)
    t.ok(canRead(required), entry.Kind)
    for (const one of required) t.notOk(canRead(reads.filter(other => other !== one)), `${entry.Kind} without ${one}`)
  }
})

t.test('a renamed service or query has an entry under each name, without the other name', async t => {
  const served = await serve(t, {}, { acl: true })
  const rules = (name: string) =>
    `node "a" { policy = "write" } service_prefix "${name}" { policy = "write" } query_prefix "${name}" { policy = "write" }`
  const headers = { 'X-Consul-Token': (await tokenWith(served, 'all', rules(''))).secret }
  const created = await served.put(
    '/v1/query',
    { Name: 'shop', Service: { Service: 'x' } },
    { headers, method: 'POST' },
  )
  const { ID } = JSON.parse(created.body) as { ID: string }
  await served.put(`/v1/query/${ID}`, { Name: 'store', Service: { Service: 'x' } }, { headers })
  for (const Service of ['shop', 'store'])
    await served.put('/v1/catalog/register', { ...service('a', ''), Service: { ID: 'app', Service } }, { headers })
  for (const [name, other, actions] of [
    ['shop', 'store', 'created deleted registered registered deregistered'],
    ['store', 'shop', 'created registered registered'],
  ] as const) {
    const { Changes } = await changes(served, '', (await tokenWith(served, name, rules(name))).secret)
    t.equal(Changes.map(({ Action }) => Action).join(' '), actions)
    t.notMatch(JSON.stringify(Changes), other)
  }
  const Detail = 'changed name from "shop" to "store"'
  const earlier: ChangeEntry = { Time: '', Server: '', Kind: 'service', Action: 'updated', Detail }
  t.equal(new ChangeFilter(callerAllowed('service:read:store')).redact(earlier).Detail, 'changed name', 'from 0.4.0')
})

t.test('the rest of a path is not recorded, since it can be a secret', async t => {
  const served = await serve(t)
  await served.put('/v1/kv/a/b', '1')
  t.match((await changes(served)).Changes, [{ Request: /^PUT \/v1\/kv$/ }])
})

t.test('a gap names only the servers that the token may read', async t => {
  const gap: ChangeEntry = { Time: '', Server: 's1', Kind: 'gap', Action: 'gap', Node: 's2' }
  t.match(new ChangeFilter(callerAllowed('node:read:s1')).redact(gap), { Server: 's1', Node: 'a server' })
  t.match(new ChangeFilter(callerAllowed('node:read:s2')).redact(gap), { Server: 'a server', Node: 's2' })
})

t.test('the logs of the other servers are merged, and those that do not respond are named', async t => {
  const other = await serve(t, { nodeName: 's2' })
  let isCutOff = false
  const otherServers: ChangeLogs['otherServers'] = () => [
    {
      name: 's2',
      isDown: false,
      request: ({ target }, signal) =>
        isCutOff ? Promise.reject(new Error('down')) : other.server.get(target, signal),
    },
    { name: 'old', isDown: false, request: () => Promise.resolve({ status: 403, index: '', body: 'no' }) },
    {
      name: 'failed',
      isDown: true,
      request: () => Promise.resolve({ status: 200, index: '', body: '{"Changes":[]}' }),
    },
  ]
  const served = await serve(t, {}, { otherServers })
  await other.catalog.execute(register({ node: 'a', address: '10.0.0.1' }))
  const first = await changes(served)
  t.strictSame([lines(first), first.Unresponsive], [['a registered'], ['failed', 'old']])
  await other.catalog.execute(register({ node: 'b', address: '10.0.0.1' }))
  await served.catalog.execute(register({ node: 'c', address: '10.0.0.1' }))
  isCutOff = true
  const second = await changes(served, `after=${first.Cursor}`)
  t.strictSame([lines(second), second.Unresponsive], [['c registered'], ['failed', 'old', 's2']])
  isCutOff = false
  t.strictSame(lines(await changes(served, `after=${second.Cursor}`)), ['b registered'], 'nothing is lost or repeated')
})

t.test("the caller's token goes to the other servers, but the recovery token does not", async t => {
  const sent: unknown[] = []
  const request = ({ target, headers }: { target: string; headers?: readonly string[] }) => {
    sent.push([target, headers])
    return Promise.reject(new Error('down'))
  }
  const { acl } = (await serve(t)).settings
  const served = await serve(
    t,
    { acl: { ...acl, tokens: { ...acl.tokens, agentRecovery: 'recovery' } } },
    { acl: true, otherServers: () => [{ name: 's2', isDown: false, request }] },
  )
  const { secret } = await tokenWith(served, 'reader', 'node "a" { policy = "read" }')
  const from = ['x-forwarded-for', '127.0.0.1', 'muster-agent', 'server']
  t.strictSame((await changes(served, `node=a&token=${secret}`)).Unresponsive, ['a server'])
  await changes(served, '', 'recovery')
  t.strictSame(sent, [
    ['/v1/changes?local&copies&node=a', ['x-consul-token', secret, ...from]],
    ['/v1/changes?local&copies&', from],
  ])
})

t.test('a caller that may read nothing causes no search, and gets a hint', async t => {
  const served = await serve(t, {}, { acl: true, otherServers: () => (t.fail('the servers were searched'), []) })
  const { secret } = await tokenWith(served, 'no-node', 'service_prefix "" { policy = "read" }')
  for (const token of ['', secret])
    t.match(await served.get(`/v1/changes?token=${token}`), {
      status: 200,
      body: /"Changes":\[\]/,
      headers: { 'x-muster-hint': /./ },
    })
})

t.test('no line that matches is skipped without being parsed', async t => {
  const name = fc.constantFrom('web', 'WEB', 'we"b', 'a.b/c', 'é', '(', '')
  const entries = fc.record(
    {
      Kind: fc.constantFrom('gap', 'snapshot', 'node', 'service', 'key', 'token'),
      ...Object.fromEntries(['Node', 'Service', 'Name', 'ID'].map(field => [field, name])),
      Services: fc.array(name),
      Actor: fc.record({ AccessorID: name }),
    },
    { requiredKeys: ['Kind'] },
  )
  const selectionOf = (query: string) => readChangeSelection(new RequestQuery(query), 0)
  const property = fc.property(
    entries,
    fc.constantFrom('service', 'node', 'key', 'accessor'),
    name,
    (entry, by, value) => {
      const { matches, mayMatch } = selectionOf(`${by}=${encodeURIComponent(value)}`)
      return !matches({ Time: '', Server: '', Action: '', ...entry }) || mayMatch(JSON.stringify(entry))
    },
  )
  fc.assert(property, { numRuns: 5000 })
  t.notOk(selectionOf('service=web').mayMatch('{"Kind":"service","Service":"db"}'))
})

t.test('a client cannot choose the address that is recorded', async t => {
  const addressOf = (headers: Record<string, string>) =>
    requestCause(
      { method: 'PUT', client: '10.0.0.2', header: name => headers[name] } as ApiExchange,
      '',
      callerAllowed(),
    ).address
  t.equal(addressOf({ 'x-forwarded-for': '6.6.6.6' }), '10.0.0.2')
  t.equal(addressOf({ 'x-forwarded-for': '6.6.6.6, 10.0.0.9', 'muster-agent': 'c1' }), '10.0.0.9')
})
