import { once } from 'node:events'
import http from 'node:http'
import t from 'tap'
import { FakeClock } from '../support/fake-clock.js'
import { until } from '../support/until.js'
import { serveAcl } from './acl/served.js'
import { block, indexOf } from './support/block.js'
import { FakeOperator } from './support/fake-operator.js'
import { serve, type Served } from './support/serve.js'
import { client, server } from './support/server-and-client.js'

// What Consul added after 1.10, and muster serves under either consul_version.

const instance = (Node: string, Service: string, Tags: readonly string[], env: string) => ({
  Node,
  Address: '192.0.2.1',
  NodeMeta: { rack: Node },
  Service: { Service, Tags, Meta: { env } },
})

const filtered = (path: string, expression: string): string => `${path}?filter=${encodeURIComponent(expression)}`

void t.test('/v1/catalog/services?filter lists only the names and tags of the matching instances', async t => {
  const upstream = await server(t)
  for (const one of [
    instance('a', 'web', ['x'], 'prod'),
    instance('b', 'web', ['y'], 'test'),
    instance('b', 'db', [], 'prod'),
  ])
    await upstream.put('/v1/catalog/register', one)
  const agent = await client(t, [upstream.address])
  const path = filtered('/v1/catalog/services', 'ServiceMeta.env == prod')
  for (const [target, expected] of [
    [path, { web: ['x'], db: [] }],
    [`${path}&stale`, { web: ['x'], db: [] }],
    [`${path}&node-meta=rack:b`, { db: [] }],
    [filtered('/v1/catalog/services', 'NodeMeta.rack == b and y in ServiceTags'), { web: ['y'] }],
    [filtered('/v1/catalog/services', 'ServiceName == none'), {}],
  ] as const)
    t.strictSame((await agent.get(target)).json(), expected, target)
  const index = indexOf(await upstream.get(path))
  const anyChange = await block(upstream, `${path}&index=${index}`)
  const { reply } = await block(upstream, `${path}&names-only&index=${index}`)
  await upstream.put('/v1/catalog/register', instance('c', 'other', [], 'test'))
  t.ok(indexOf(await anyChange.reply) > index, 'a blocking query wakes for any instance')
  await upstream.put('/v1/catalog/register', instance('b', 'web', ['y'], 'prod'))
  t.strictSame(
    (await reply).json(),
    { web: ['x', 'y'], db: [] },
    'with names-only, it wakes when an instance starts to match',
  )
})

void t.test('/v1/agent/members supports ?filter, and force-leave supports ?wan', async t => {
  const { get, put, membership } = await serve(t)
  const names = async (target: string) => ((await get(target)).json() as { Name: string }[]).map(({ Name }) => Name)
  t.strictSame(await names(filtered('/v1/agent/members', 'Tags["dc"] == dc1 and Status == 1')), ['n1'])
  t.strictSame(await names(filtered('/v1/agent/members', 'Name != n1')), [])
  t.strictSame(await names(`${filtered('/v1/agent/members', 'Name != n1')}&wan=1`), ['n1.dc1'])
  t.match(await put('/v1/agent/force-leave/n1?wan=1'), { status: 500, body: "No node found with name 'n1'" })
  t.match(await put('/v1/agent/force-leave/n1.dc1?wan=1'), { status: 200 })
  t.strictSame(membership.calls, ['force-leave n1.dc1'])
})

void t.test('/v1/acl/tokens?servicename lists the tokens that have the identity of that service', async t => {
  const { ok, call } = await serveAcl(t)
  const templated = (TemplateName: string) => ({
    TemplatedPolicies: [{ TemplateName, TemplateVariables: { Name: 'web' } }],
  })
  for (const [Description, grants] of Object.entries({
    identity: { ServiceIdentities: [{ ServiceName: 'web' }] },
    template: templated('builtin/service'),
    node: templated('builtin/node'),
    other: { ServiceIdentities: [{ ServiceName: 'web2' }] },
  }))
    await ok('PUT', '/v1/acl/token', { Description, ...grants })
  const found = await ok<{ Description: string }[]>('GET', '/v1/acl/tokens?servicename=web')
  t.strictSame(found.map(({ Description }) => Description).sort(), ['identity', 'template'])
  t.match(await call('GET', '/v1/acl/tokens?servicename=web&authmethod=m'), {
    status: 500,
    body: 'can only filter by one of',
  })
})

void t.test('an unknown field in a request body is ignored if it is empty, and rejected otherwise', async t => {
  const { call, membership } = await serveAcl(t)
  membership.operator = new FakeOperator()
  let n = 0
  const bodies: readonly (readonly [string, string, (more: object) => unknown])[] = [
    ['PUT', '/v1/catalog/register', more => ({ Node: 'a', Address: 'a', Service: { Service: 's', ...more }, ...more })],
    ['PUT', '/v1/catalog/deregister', more => ({ Node: 'a', ...more })],
    ['PUT', '/v1/agent/service/register', more => ({ Name: 'web', Check: { TTL: '1m', ...more }, ...more })],
    ['PUT', '/v1/agent/check/register', more => ({ Name: 'c', TTL: '1m', ...more })],
    ['PUT', '/v1/txn', more => [{ KV: { Verb: 'set', Key: 'k', ...more }, ...more }]],
    ['POST', '/v1/query', more => ({ Name: `q${n++}`, Service: { Service: 's', Failover: more, ...more } })],
    ['PUT', '/v1/acl/token', more => more],
    ['PUT', '/v1/acl/policy', more => ({ Name: `p${n++}`, ...more })],
    ['PUT', '/v1/operator/autopilot/configuration', more => more],
  ]
  for (const [method, path, body] of bodies) {
    const empty = { A: null, B: '', C: [], D: {}, E: 0, F: false, G: { H: '' }, Namespace: '', Partition: '' }
    t.match(await call(method, path, body(empty)), { status: 200 }, path)
    for (const value of ['x', [null], { H: 1 }, true])
      t.match(await call(method, path, body({ Next: value })), { status: 400, body: 'unknown field "Next"' }, path)
  }
})

void t.test("an unknown field in a check's Definition is ignored and not stored, except Expect", async t => {
  const { call, catalog } = await serveAcl(t)
  const bodies: Readonly<Record<string, readonly [string, (check: object) => unknown]>> = {
    one: ['/v1/catalog/register', Check => ({ Node: 'a', Address: 'a', Check })],
    list: ['/v1/catalog/register', check => ({ Node: 'a', Address: 'a', Checks: [check] })],
    txn: ['/v1/txn', Check => [{ Check: { Verb: 'set', Check } }]],
  }
  for (const [CheckID, [path, body]] of Object.entries(bodies)) {
    const put = (more: object) => call('PUT', path, body({ Node: 'a', CheckID, Definition: { TCP: 'a:1', ...more } }))
    t.match(await put({ Name: 'open', SuccessBeforePassing: 2, Next: { A: 1 }, Expect: {} }), { status: 200 }, CheckID)
    t.strictSame(catalog.checks.get('a', CheckID)?.definition, { TCP: 'a:1' })
    t.match(await put({ Interval: 'soon' }), { status: 400 })
    t.match(await put({ Expect: { Body: 'ok' } }), { status: 400, body: 'unknown field "Expect"' })
  }
})

void t.test('a prepared query fails over to the datacenters in Failover.Targets, in order', async t => {
  const queried: string[] = []
  const others = {
    clock: new FakeClock(),
    nearest: () => ['dc2', 'dc3'],
    remote: (datacenter: string) => Promise.resolve(queried.push(datacenter) > 0 ? [] : undefined),
  }
  const { get } = await serve(t, {}, { datacenters: others })
  const create = (Name: string, Failover: object) =>
    get('/v1/query', { method: 'POST', body: { Name, Service: { Service: 'web', Failover } } })
  const Targets = [
    { Peer: '', Datacenter: 'dc3' },
    { Peer: '', Datacenter: 'dc2' },
  ]
  t.match(await create('plain', { NearestN: 0, Datacenters: null, Targets: null }), { status: 200 })
  const { ID } = (await create('q', { Targets })).json() as { ID: string }
  t.match((await get(`/v1/query/${ID}`)).json(), [{ Service: { Failover: { Datacenters: null, Targets } } }])
  t.match((await get('/v1/query/q/execute')).json(), { Failovers: 2 })
  t.strictSame(queried, ['dc3', 'dc2'])
  for (const more of [{ NearestN: 1 }, { Datacenters: ['dc2'] }])
    t.match(await create('both', { Targets, ...more }), {
      status: 500,
      body: 'Targets cannot be populated with NearestN or Datacenters',
    })
  t.match(await create('peer', { Targets: [{ Peer: 'other' }] }), { status: 400, body: '"Peer"' })
})

void t.test('the transaction verb get-or-empty returns a missing key with a null value', async t => {
  const { put } = await serve(t)
  await put('/v1/kv/there', 'x')
  const reply = await put(
    '/v1/txn',
    ['there', 'absent'].map(Key => ({ KV: { Verb: 'get-or-empty', Key, Value: 'eQ==' } })),
  )
  t.matchStrict(reply.json(), {
    Results: [{ KV: { Key: 'there', Value: 'eA==' } }, { KV: { Key: 'absent', Value: null, ModifyIndex: 0 } }],
    Errors: null,
  })
})

void t.test('a check of type "session" passes only while a session with its SessionName exists', async t => {
  const { get, put }: Served = await serve(t)
  const check = (CheckID: string, SessionName: string) => ({ CheckID, Type: 'session', Definition: { SessionName } })
  const Checks = [check('lead', 'leader'), check('other', 'other'), { CheckID: 'up', Status: 'passing' }]
  const register = (more: object) => put('/v1/catalog/register', { Node: 'a', Address: '192.0.2.1', ...more })
  const create = async (): Promise<string> =>
    (
      (await put('/v1/session/create', { Node: 'a', Name: 'leader', NodeChecks: ['lead', 'up'] })).json() as {
        ID: string
      }
    ).ID
  const states = async () =>
    ((await get('/v1/health/node/a')).json() as Record<string, string>[]).map(one =>
      `${one.CheckID} ${one.Status} ${one.Output}`.trim(),
    )
  await register({ Checks })
  const first = await create()
  t.strictSame(await states(), [`lead passing Session '${first}' in force`, 'other critical', 'up passing'])
  await put(`/v1/session/destroy/${first}`)
  t.strictSame(await states(), [`lead critical Session '${first}' is invalid`, 'other critical', 'up passing'])
  const second = await create()
  await register({ Check: { CheckID: 'up', Status: 'critical' } })
  t.match(await states(), [`lead critical Session '${second}' is invalid`], 'when another check ends the session')
  await register({ Checks })
  await create()
  await put('/v1/catalog/deregister', { Node: 'a', CheckID: 'lead' })
  t.strictSame(
    await states(),
    ['other critical', 'up passing'],
    'ending its session does not bring a deleted check back',
  )
  t.strictSame((await get('/v1/session/list')).json(), [])
  await register({ Checks })
  await create()
  t.match(await put('/v1/catalog/deregister', { Node: 'a' }), { status: 200 })
  t.strictSame((await get('/v1/health/state/any')).json(), [])
})

void t.test('/v1/agent/metrics/stream sends its headers at once and a JSON object every ten seconds', async t => {
  const clock = new FakeClock()
  const { port, metrics } = await serve(t, {}, { clock })
  let reports = 0
  metrics.json = () => Promise.resolve({ Report: ++reports })
  const request = http.get(`http://127.0.0.1:${port}/v1/agent/metrics/stream`)
  const [response] = (await once(request, 'response')) as [http.IncomingMessage]
  const chunks = response[Symbol.asyncIterator]()
  for (const Report of [1, 2]) {
    await clock.advance(10_000)
    t.strictSame(JSON.parse(String((await chunks.next()).value)), { Report })
  }
  const waiting = clock.pending
  response.destroy()
  await until('the stream has stopped', () => clock.pending < waiting)
})

void t.test('/v1/operator/usage?global=true includes the counts of every datacenter', async t => {
  const targets: string[] = []
  const remote = {
    proxy: () => Promise.resolve(false),
    request: ({ target }: { readonly target: string }) => {
      targets.push(target)
      return Promise.resolve({ status: 200, index: '', body: '{"Usage":{"dc2":{"Nodes":7}}}' })
    },
  }
  const { get, membership } = await serve(t, {}, { forward: { datacenter: () => remote } })
  membership.datacenters = () => ['dc1', 'dc2']
  t.match((await get('/v1/operator/usage')).json(), { Usage: { dc1: { Nodes: 0 }, dc2: undefined } })
  t.match((await get('/v1/operator/usage?global=true')).json(), { Usage: { dc1: { Nodes: 0 }, dc2: { Nodes: 7 } } })
  t.strictSame(targets, ['/v1/operator/usage?dc=dc2'])
})
