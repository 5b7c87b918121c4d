import type { Test } from 'tap'
import t from 'tap'
import { register } from '../../src/catalog/index.js'
import { createRpcClient, type RpcClient } from '../../src/cluster/rpc/index.js'
import { upstreamRoute } from '../../src/cluster/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { milliseconds, seconds } from '../../src/lib/time/duration.js'
import type { Settings } from '../../src/config/index.js'
import type { Forwarding } from '../../src/http/index.js'
import { forwardedTarget } from '../../src/http/middleware/forwarding.js'
import { RequestQuery } from '../../src/http/request/query.js'
import { testRpcServer } from '../support/rpc-server.js'
import { until } from '../support/until.js'
import { sendRequest } from './support/send-request.js'
import { serve, type Served } from './support/serve.js'
import { settingsWith } from './support/settings.js'

/** Starts an agent whose cluster port accepts forwarded API requests. */
async function server(
  t: Test,
  parts: Partial<Settings> = {},
  options: Parameters<typeof serve>[2] = {},
): Promise<Served & { readonly address: string; readonly stop: () => Promise<void> }> {
  const served = await serve(t, parts, options)
  const rpc = testRpcServer()
  rpc.serveApi(served.server.serve)
  await rpc.start()
  t.teardown(() => rpc.close())
  return { ...served, address: `127.0.0.1:${rpc.ports.lan}`, stop: () => rpc.close() }
}

const clientSettings: Partial<Settings> = { nodeName: 'c1', server: false, engine: 'none', hasNoRole: false }

function calls(t: Test): RpcClient {
  const rpc = createRpcClient({ clock: systemClock })
  t.teardown(() => {
    rpc.close()
  })
  return rpc
}

const to = (rpc: RpcClient, ...addresses: readonly string[]): Forwarding['servers'] & object =>
  upstreamRoute(rpc, { addresses: () => addresses })

void t.test('a client agent forwards all but agent-local requests to a server', async t => {
  const s1 = await server(t, { http: { ...settingsWith().http, responseHeaders: { 'X-Where': 'server' } } })
  const client = await serve(
    t,
    {
      ...clientSettings,
      http: { ...settingsWith().http, responseHeaders: { 'X-Where': 'client' }, allowWriteHttpFrom: [] },
    },
    { forward: { servers: to(calls(t), s1.address) } },
  )

  t.equal((await client.put('/v1/kv/a/b?flags=7', 'value')).body, 'true')
  t.equal(Buffer.from(s1.catalog.kv.get('a/b')?.value ?? '').toString(), 'value', 'written at the server')
  const read = await client.get('/v1/kv/a%2Fb')
  t.match(read.json(), [{ Key: 'a/b', Flags: 7 }])
  t.equal(read.headers['x-consul-index'], String(s1.catalog.kv.get('a/b')?.modified))
  t.equal(read.headers['x-where'], 'client', 'response_headers come from the client agent')
  t.equal(read.headers.vary, 'Accept-Encoding', 'Vary is not duplicated')
  for (const again of [1, 2, 3])
    t.strictSame((await client.get('/v1/catalog/nodes')).json(), [], `from the server's cache, ${again}`)
  t.strictSame((await client.get('/v1/status/leader')).json(), '127.0.0.1:8300')
  t.equal((await client.get('/v1/agent/self')).headers['x-where'], 'client')
  t.match((await client.get('/v1/agent/self')).json(), { Config: { NodeName: 'c1' } }, 'served locally')
  t.equal((await client.get('/v1/nothing')).status, 404)
  t.equal((await client.get('/v1/kv/x', { method: 'PATCH' })).status, 405)
  const invalid = await client.get('/v1/health/service/web?passing=x')
  t.strictSame([invalid.status, invalid.body], [400, 'Invalid value for ?passing'])
})

void t.test("forwarded session creation and ?near=_agent use the client agent's node, not the server's", async t => {
  const s1 = await server(t)
  const client = await serve(t, clientSettings, { forward: { servers: to(calls(t), s1.address) } })
  for (const node of ['a1', 'c1', 'z1'])
    await s1.catalog.execute(
      register({
        node,
        address: '192.0.2.1',
        service: { name: 'web', port: 80 },
        checks: [{ name: 'serfHealth', status: 'passing' }],
      }),
    )
  const created = (await client.put('/v1/session/create', '{"Checks":[]}')).json() as { ID: string }
  t.equal(s1.catalog.sessions.get(created.ID)?.node, 'c1')
  t.match((await client.get('/v1/catalog/service/web?near=_agent')).json(), [{ Node: 'c1' }, Object, Object])
  t.match((await s1.get('/v1/session/list', { headers: { 'muster-agent': 'c1' } })).json(), [{ Node: 'c1' }])
  const forged = await s1.put('/v1/session/create', '{"Checks":[]}', { headers: { 'muster-agent': 'c1' } })
  t.ok(forged.status >= 400, 'the HTTP port ignores muster-agent, and n1 is not registered')
})

void t.test('a server caches the responses for each consul_version separately', async t => {
  const s1 = await server(t)
  const current = await serve(
    t,
    { ...clientSettings, consulVersion: '1.21' },
    { forward: { servers: to(calls(t), s1.address) } },
  )
  await s1.catalog.execute(
    register({ node: 'a', address: '192.0.2.1', service: { name: 'web' }, checks: [{ name: 'c' }] }),
  )
  // The second round is served from the cache.
  for (const [agent, count] of [
    [s1, 0],
    [current, 2],
    [s1, 0],
    [current, 2],
  ] as const)
    t.equal((await agent.get('/v1/health/service/web')).body.split('"PeerName":""').length - 1, count)
})

void t.test('a forwarded write must pass allow_write_http_from on both the client agent and the server', async t => {
  const guarded = (...allowWriteHttpFrom: readonly string[]): Partial<Settings> => ({
    http: { ...settingsWith().http, allowWriteHttpFrom },
  })
  const s1 = await server(t, guarded('127.0.0.0/8'))
  const strict = await server(t, guarded('10.0.0.0/8'))
  const rpc = calls(t)
  const client = (of: { readonly address: string }, ...writers: readonly string[]): Promise<Served> =>
    serve(t, { ...clientSettings, ...guarded(...writers) }, { forward: { servers: to(rpc, of.address) } })
  t.equal((await (await client(s1)).put('/v1/kv/a', '1')).body, 'true')
  for (const rejected of [await client(s1, '10.0.0.0/8'), await client(strict)])
    t.match(await rejected.put('/v1/kv/a', '2'), { status: 403, body: 'Access is restricted' })
  t.equal((await (await client(strict)).get('/v1/catalog/nodes')).status, 200)
  t.equal(Buffer.from(s1.catalog.kv.get('a')?.value ?? []).toString(), '1')
})

void t.test('a client agent forwards blocking queries, and switches servers when its server stops', async t => {
  const s1 = await server(t)
  const s2 = await server(t)
  for (const { catalog } of [s1, s2])
    await catalog.execute(register({ node: 'n1', address: '192.0.2.1', service: { name: 'web', port: 80 } }))
  const client = await serve(t, clientSettings, { forward: { servers: to(calls(t), s1.address, s2.address) } })
  const first = await client.get('/v1/health/service/web')
  const waiting = client.get(`/v1/health/service/web?index=${String(first.headers['x-consul-index'])}&wait=60s`)
  await until('the query waits at the server', () => s1.metrics.values.get('http.blocked_queries') === 1)
  await s1.catalog.execute(register({ node: 'n2', address: '192.0.2.2', service: { name: 'web', port: 80 } }))
  t.equal(((await waiting).json() as unknown[]).length, 2)
  await s1.stop()
  t.equal(((await client.get('/v1/health/service/web')).json() as unknown[]).length, 1, 'served by s2')
  t.equal((await client.put('/v1/kv/a', '1')).body, 'true')
  t.equal(s1.catalog.kv.get('a'), undefined)
  const watched = await client.server.get('/v1/catalog/service/web', new AbortController().signal)
  t.match(watched, { status: 200, index: /^\d+$/ })
  t.equal((JSON.parse(watched.body) as unknown[]).length, 1, 'in-process reads are forwarded')
  t.match(await client.server.put('/v1/kv/own', Buffer.from('x'), new AbortController().signal), {
    status: 200,
    body: 'true',
  })
  t.equal(
    Buffer.from(s2.catalog.kv.get('own')?.value ?? []).toString(),
    'x',
    'the in-process writes of the client agent are forwarded',
  )
})

void t.test('without a server, a client agent immediately rejects all but agent-local requests', async t => {
  const client = await serve(t, clientSettings, { forward: { servers: to(calls(t)) } })
  for (const path of [
    '/v1/kv/a',
    '/v1/status/leader',
    '/v1/status/peers',
    '/v1/catalog/datacenters',
    '/v1/catalog/nodes',
    '/v1/health/service/web?stale',
    '/v1/session/list',
    '/v1/kv/a?dc=dc2',
  ]) {
    const reply = await client.get(path)
    t.strictSame([reply.status, reply.body], [500, 'No known Consul servers'], path)
  }
  t.equal((await client.put('/v1/kv/a', '1')).status, 500)
  t.equal((await client.get('/v1/agent/members')).status, 200)
  client.agent.ready = { ready: false, reason: 'syncing', restored: true }
  t.equal((await client.get('/v1/agent/services')).status, 200, 'served before the first sync')
  client.agent.ready = { ready: false, reason: 'starting' }
  t.equal((await client.get('/v1/agent/services')).status, 503)
  t.match(await client.server.get('/v1/catalog/nodes', new AbortController().signal), {
    status: 500,
    body: 'No known Consul servers',
  })
})

void t.test('a request with ?dc is served by that datacenter', async t => {
  const away = await server(t, { datacenter: 'dc2', nodeName: 'm1' })
  const rpc = calls(t)
  const here = await server(
    t,
    {},
    {
      forward: { datacenter: name => (name === 'dc2' ? to(rpc, away.address) : name === 'dc3' ? to(rpc) : undefined) },
    },
  )
  const client = await serve(t, clientSettings, { forward: { servers: to(rpc, here.address) } })
  await away.catalog.execute(register({ node: 'm9', address: '192.0.2.9' }))
  for (const agent of [here, client]) {
    t.match((await agent.get('/v1/catalog/node/m9?dc=DC2')).json(), { Node: { Node: 'm9', Datacenter: 'dc2' } })
    t.equal((await agent.put('/v1/kv/far?dc=dc2', 'x')).body, 'true')
    t.strictSame((await agent.get('/v1/kv/far')).status, 404)
    const unknown = await agent.get('/v1/catalog/nodes?dc=nowhere')
    t.strictSame([unknown.status, unknown.body], [500, 'No path to datacenter'])
    const silent = await agent.get('/v1/catalog/nodes?dc=dc3')
    t.strictSame([silent.status, silent.body], [500, 'Remote DC has no server currently reachable'])
    t.equal(
      (await agent.put('/v1/catalog/register', { Datacenter: 'dc2', Node: 'm8', Address: '192.0.2.8' })).body,
      'true',
    )
  }
  t.ok(away.catalog.nodes.find('m8'), 'registered in the Datacenter of the body')
  t.equal(here.catalog.nodes.find('m8'), undefined)
})

void t.test('?datacenter selects the datacenter, and takes precedence over ?dc', async t => {
  const away = await server(t, { datacenter: 'dc2', nodeName: 'm1' })
  const rpc = calls(t)
  const here = await server(t, {}, { forward: { datacenter: () => to(rpc, away.address) } })
  const client = await serve(
    t,
    { ...clientSettings, consulVersion: '1.21' },
    { forward: { servers: to(rpc, here.address) } },
  )
  for (const agent of [here, client])
    for (const [search, expected, other] of [
      ['datacenter=dc2', away, here],
      ['dc=dc1&datacenter=dc2', away, here],
      ['dc=dc2&datacenter=dc1', here, away],
      ['datacenter=&dc=dc2', away, here],
      ['datacenter=dc2&datacenter=dc1', away, here],
      ['datacenter=', here, away],
    ] as const) {
      await expected.put('/v1/kv/a', 'expected')
      await other.put('/v1/kv/a', 'other')
      t.equal((await agent.get(`/v1/kv/a?raw&${search}`)).body, 'expected', search)
      await agent.get(`/v1/kv/a?${search}`, { method: 'DELETE' })
      t.notOk(expected.catalog.kv.get('a'), search)
      t.ok(other.catalog.kv.get('a'), search)
    }
})

void t.test('a forwarded target names its datacenter only as ?dc, and resolves ?near=_agent', t => {
  for (const [search, expected, home] of [
    ['dc=dc2&stale', 'dc=dc2&stale'],
    ['datacenter=dc2&filter=a+b?', 'filter=a+b?&dc=dc2'],
    ['dc=dc3&%64atacenter=dc2', 'dc=dc2'],
    ['datacenter=a%26recurse', 'dc=a%26recurse'],
    ['datacenter=dc2&%64c=dc2', 'dc=primary', 'primary'],
    ['stale', 'stale', 'primary'],
    ['near=%5Fagent', 'near=n1'],
  ] as const) {
    const request = { url: `/a?${search}`, query: new RequestQuery(search) }
    t.equal(forwardedTarget(request, settingsWith(), false, home), `/a?${expected}`)
  }
  t.end()
})

void t.test('translate_wan_addrs returns WAN addresses for entries of other datacenters', async t => {
  const rpc = calls(t)
  const wan = { lan: '10.0.0.9', wan: '198.51.100.9' }
  const registration = {
    Node: 'm9',
    Address: '10.0.0.9',
    TaggedAddresses: wan,
    Service: {
      ID: 'web1',
      Service: 'web',
      Address: '10.0.0.10',
      Port: 80,
      TaggedAddresses: { wan: { Address: '198.51.100.10', Port: 8080 } },
    },
  }
  const away = await server(t, { datacenter: 'dc2', nodeName: 'm1', translateWanAddrs: true })
  const datacenter = (name: string): Forwarding['servers'] => (name === 'dc2' ? to(rpc, away.address) : undefined)
  const plain = await server(t, {}, { forward: { datacenter } })
  const here = await server(t, { translateWanAddrs: true }, { forward: { datacenter } })
  const client = await serve(
    t,
    { ...clientSettings, translateWanAddrs: true },
    { forward: { servers: to(rpc, plain.address) } },
  )
  for (const one of [away, plain, here]) {
    t.equal((await one.put('/v1/catalog/register', registration)).body, 'true')
    await one.put('/v1/catalog/register', {
      Node: 'bare',
      Address: '10.0.0.7',
      Service: { ID: 'web2', Service: 'web', Port: 81 },
    })
    const query = await sendRequest(one.port, '/v1/query', {
      method: 'POST',
      body: { Name: 'q', Service: { Service: 'web' } },
    })
    t.equal(query.status, 200)
  }

  const lan = { node: '10.0.0.9', service: '10.0.0.10', port: 80 }
  const far = { node: '198.51.100.9', service: '198.51.100.10', port: 8080 }
  const bare = { node: '10.0.0.7', service: '', port: 81 }
  const byNode = <T extends object>(list: readonly T[], name: (one: T) => string): readonly T[] =>
    list.filter(one => name(one) === 'm9' || name(one) === 'bare')
  interface Listed {
    readonly Node: string
    readonly Address: string
    readonly ServiceAddress: string
    readonly ServicePort: number
  }
  interface Entry {
    readonly Node: Listed
    readonly Service: { readonly Address: string; readonly Port: number }
  }
  const entries = (list: readonly Entry[]) =>
    list.map(({ Node, Service }) => [Node.Address, Service.Address, Service.Port]).sort()
  const shows = async (agent: Served, dc: string, m9: typeof lan, title: string): Promise<void> => {
    const read = async (path: string): Promise<unknown> =>
      (await agent.get(`${path}${path.includes('?') ? '&' : '?'}dc=${dc}`)).json()
    const whole = [
      [bare.node, bare.service, bare.port],
      [m9.node, m9.service, m9.port],
    ].sort()
    t.strictSame(entries((await read('/v1/health/service/web')) as Entry[]), whole, `${title}: health/service`)
    t.strictSame(entries(((await read('/v1/query/q/execute')) as { Nodes: Entry[] }).Nodes), whole, `${title}: query`)
    const listed = (await read('/v1/catalog/service/web')) as Listed[]
    t.strictSame(
      listed.map(one => [one.Address, one.ServiceAddress, one.ServicePort]).sort(),
      whole,
      `${title}: catalog/service`,
    )
    const nodes = byNode((await read('/v1/catalog/nodes')) as Listed[], one => one.Node)
    t.strictSame(nodes.map(one => one.Address).sort(), [bare.node, m9.node].sort(), `${title}: catalog/nodes`)
    t.match(
      await read('/v1/catalog/node/m9'),
      { Node: { Address: m9.node, TaggedAddresses: wan }, Services: { web1: { Address: m9.service, Port: m9.port } } },
      `${title}: catalog/node`,
    )
    t.match(
      await read('/v1/catalog/node-services/m9'),
      { Node: { Address: m9.node }, Services: [{ Address: m9.service, Port: m9.port }] },
      `${title}: catalog/node-services`,
    )
    t.equal(
      ((await read('/v1/health/service/web?filter=Service.Port==80')) as unknown[]).length,
      1,
      'a filter sees the untranslated values',
    )
  }
  for (const round of ['built', 'cached']) {
    await shows(here, 'dc2', far, `${round}, a server`)
    await shows(client, 'dc2', far, `${round}, a client agent, through a server without translation`)
    await shows(plain, 'dc2', lan, `${round}, a server without translation`)
    await shows(here, 'dc1', lan, `${round}, its own datacenter`)
    await shows(client, 'dc1', lan, `${round}, a client agent's own datacenter`)
  }
})

void t.test('a deregistration with ?node is forwarded to the agent that registered the service or check', async t => {
  const owner = await server(t, { nodeName: 'n1' })
  const rpc = calls(t)
  const other = await serve(
    t,
    { nodeName: 'n2' },
    {
      forward: {
        owner: node => (node === 'N1' ? { route: to(rpc, owner.address), credentials: async () => [] } : undefined),
      },
    },
  )
  await owner.put('/v1/agent/service/register', { Name: 'web', ID: 'web1' })
  t.ok(owner.agent.services().get('web1'))
  t.equal((await other.put('/v1/agent/service/deregister/web1?node=N1')).status, 200)
  t.equal(owner.agent.services().get('web1'), undefined)
  const gone = await other.put('/v1/agent/service/deregister/web1?node=N1')
  t.equal(gone.status, (await owner.put('/v1/agent/service/deregister/web1')).status, 'the status of the owning agent')
  t.match(await other.put('/v1/agent/service/deregister/web1?node=n9'), {
    status: 404,
    body: /no live agent found for node "n9"/,
  })
  const own = await other.put('/v1/agent/service/register', { Name: 'api' })
  t.equal(own.status, 200)
  t.equal((await other.put('/v1/agent/service/deregister/api?node=n2')).status, 200)
  t.equal(other.agent.services().get('api'), undefined)
})

void t.test('a client agent does not forward a request that was already forwarded', async t => {
  const rpc = calls(t)
  const s1 = await server(t)
  const mistaken = await server(t, clientSettings, { forward: { servers: to(rpc, s1.address) } })
  const client = await serve(
    t,
    { ...clientSettings, nodeName: 'c2' },
    { forward: { servers: to(rpc, mistaken.address) } },
  )
  t.match(await client.get('/v1/catalog/nodes'), { status: 500, body: 'No known Consul servers' })
})

void t.test('a server that lost its leader reports the age of stale reads in response headers', async t => {
  let age = 0
  const s1 = await serve(
    t,
    { engine: 'etcd', cluster: { ...settingsWith().cluster, discoveryMaxStale: seconds(10) } },
    { lastContact: () => age },
  )
  t.match((await s1.get('/v1/catalog/nodes?stale')).headers, {
    'x-consul-knownleader': 'true',
    'x-consul-lastcontact': '0',
  })
  t.match(
    (await s1.get('/v1/catalog/nodes')).headers,
    { 'x-consul-effective-consistency': 'stale' },
    'discovery_max_stale',
  )
  t.match((await s1.get('/v1/catalog/nodes?consistent')).headers, { 'x-consul-effective-consistency': 'consistent' })
  t.match((await s1.get('/v1/catalog/nodes?leader')).headers, { 'x-consul-effective-consistency': 'leader' })
  age = 4321
  s1.membership.leads = false
  t.match((await s1.get('/v1/catalog/nodes?stale')).headers, {
    'age': '4',
    'x-consul-knownleader': 'false',
    'x-consul-lastcontact': '4321',
  })
  t.match(
    (await s1.get('/v1/catalog/nodes?max_stale=1s')).headers,
    { 'x-consul-effective-consistency': 'leader' },
    'older than allowed',
  )
  t.equal((await s1.get('/v1/status/leader')).json(), '')
})

void t.test('before the catalog loads, a cluster server reports no leader and a single server returns 503', async t => {
  for (const [engine, status, body] of [
    ['etcd', 500, 'No cluster leader'],
    ['lmdb', 503, 'the catalog is being loaded'],
  ] as const) {
    const s1 = await serve(t, { engine, cluster: { ...settingsWith().cluster, rpcHoldTimeout: milliseconds(60) } })
    let loaded = false
    Object.defineProperty(s1.catalog, 'loaded', { get: () => loaded })
    const rejected = await s1.get('/v1/catalog/nodes')
    t.strictSame([rejected.status, rejected.body], [status, body], engine)
    t.equal((await s1.get('/v1/status/leader')).status, 200)
    t.equal((await s1.get('/v1/catalog/datacenters')).status, 200)
    t.equal((await s1.get('/v1/agent/services')).status, engine === 'etcd' ? 200 : 503)
    loaded = true
    t.equal((await s1.get('/v1/catalog/nodes')).status, 200)
  }
  const forming = await serve(t, {
    engine: 'etcd',
    cluster: { ...settingsWith().cluster, rpcHoldTimeout: seconds(20) },
  })
  let loaded = false
  Object.defineProperty(forming.catalog, 'loaded', { get: () => loaded })
  const waiting = sendRequest(forming.port, '/v1/catalog/nodes')
  await until('the request has arrived', () => forming.metrics.now('http.requests') === 1)
  loaded = true
  t.equal((await waiting).status, 200, 'the request is held until the catalog loads')
})

void t.test(
  'a caller with too many blocking queries gets a 429 and is a problem, and others do not notice',
  async t => {
    const s1 = await server(t)
    const client = await serve(t, clientSettings, { forward: { servers: to(calls(t), s1.address) }, maxWatches: 8 })
    for (const value of ['first', 'second']) {
      const target = `/v1/kv/a?raw&index=${String((await client.get('/v1/kv/a')).headers['x-consul-index'])}`
      const watch = (caller: string) => client.server.get(target, new AbortController().signal, caller)
      const heavy = Array.from({ length: 5 }, () => client.get(target))
      t.match(await Promise.race(heavy), {
        status: 429,
        body: 'too many blocking queries',
        headers: { 'retry-after': '5' },
      })
      const light = watch('a template')
      t.equal((await client.put('/v1/kv/a', value)).body, 'true')
      t.equal((await Promise.all([...heavy, light])).filter(({ body }) => body === value).length, 5)
    }
    t.strictSame(
      client.server.problems().map(({ code, subject }) => [code, subject]),
      [['watch-limit', '127.0.0.1']],
    )
  },
)
