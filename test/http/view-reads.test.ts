import t from 'tap'
import { deregister, register, type Catalog, type CatalogReads } from '../../src/catalog/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import type { Settings } from '../../src/config/index.js'
import { createRpcClient } from '../../src/cluster/rpc/index.js'
import { scaledClock } from '../support/scaled-clock.js'
import { until } from '../support/until.js'
import { client, server } from './support/server-and-client.js'

const instance = (node: number, status = 'passing', output = '') =>
  register({
    node: `n${node}`,
    address: `192.0.2.${node}`,
    id: `${String(node).padStart(8, '0')}-0000-4000-8000-000000000000`,
    meta: { rack: node % 2 === 0 ? 'even' : 'odd' },
    service: { name: 'Web', id: 'web1', port: 80, tags: ['v1', node % 2 === 0 ? 'Blue' : 'green'], meta: { a: '<b>' } },
    checks: [
      { name: 'serfHealth', status: 'passing' },
      { name: 'up', status, serviceId: 'web1', output, notes: 'a note' },
    ],
  })

async function fill(catalog: Catalog): Promise<void> {
  for (const node of [1, 2, 3])
    await catalog.execute(instance(node, node === 3 ? 'critical' : 'passing', 'all "well"\n'))
  await catalog.execute(register({ node: 'n9', address: '192.0.2.9', service: { name: 'db', port: 1, tags: ['x'] } }))
}

const served = [
  '/v1/health/service/web',
  '/v1/health/service/web?passing',
  '/v1/health/service/WEB?tag=v1&tag=blue',
  '/v1/health/service/web?filter=Service.Meta.a+==+%22%3Cb%3E%22+and+Node.Node+!=+n1',
  '/v1/health/service/web?node-meta=rack:odd&pretty',
  '/v1/health/service/nobody',
  '/v1/catalog/service/web',
  '/v1/catalog/service/web?tag=green',
  '/v1/catalog/nodes',
  '/v1/catalog/nodes?node-meta=rack:even&filter=Node+==+n2',
  '/v1/catalog/services',
  '/v1/catalog/services?pretty',
  '/v1/catalog/services?names-only',
  '/v1/catalog/node/n1',
  '/v1/catalog/node/00000002',
  '/v1/catalog/node/nobody',
  '/v1/catalog/node-services/n9?pretty',
  '/v1/health/node/n3',
  '/v1/health/checks/web',
  '/v1/health/checks/web?filter=Status+==+critical',
]

/** Requests that are forwarded to a server even with ?stale. */
const isForwarded = [
  '/v1/health/service/web?near=n2',
  '/v1/health/checks/web?node-meta=rack:odd',
  '/v1/catalog/services?node-meta=rack:odd',
  '/v1/health/state/any',
  '/v1/health/service/',
  '/v1/health/service/web?dc=dc9',
  '/v1/health/service/web?datacenter=dc9',
]

const plus = (path: string, parameter: string): string => `${path}${path.includes('?') ? '&' : '?'}${parameter}`

void t.test("a client agent's responses from its cached views are byte for byte those of a server", async t => {
  const s1 = await server(t)
  await fill(s1.catalog)
  // A request is forwarded if its view takes over 2 s to load. The slow clock makes that 40 s, for busy machines.
  const c1 = await client(t, [s1.address], { clock: scaledClock(1 / 20) })
  const compare = async (path: string): Promise<void> => {
    const here = await c1.get(path)
    const there = await s1.get(path)
    t.equal(here.body, there.body, path)
    t.equal(here.status, there.status, path)
    t.equal(here.headers['x-consul-index'], there.headers['x-consul-index'], `index of ${path}`)
  }
  for (const round of ['first', 'again'] as const) {
    for (const path of served)
      for (const mode of ['stale', 'cached', 'index=1&wait=10ms']) await compare(plus(path, mode))
    t.strictSame(s1.forwarded(), [], `no request was forwarded, the ${round} time`)
    await s1.catalog.execute(instance(3, 'warning', 'changed'))
    await s1.catalog.execute(deregister({ node: 'n2' }))
    const { index } = s1.catalog.nodes.topics.all()
    for (const path of served.filter(one => !one.includes('n9') && !one.includes('nobody') && !one.includes('n1')))
      await until(`${path} has caught up`, async () => {
        const here = await c1.get(plus(path, 'cached'))
        const there = await s1.get(path)
        return here.headers['x-consul-index'] === there.headers['x-consul-index']
      })
    t.ok(index > 1)
  }
  for (const bad of ['filter=Nope+==+1', 'passing=x']) await compare(`/v1/health/service/web?${bad}&stale`)
  for (const path of isForwarded) {
    const before = s1.forwarded().length
    await compare(plus(path, 'stale'))
    t.equal(s1.forwarded().length, before + 1, `${path} was forwarded`)
  }
})

void t.test('a client agent forwards non-stale reads to a server instead of serving them from its cache', async t => {
  const s1 = await server(t)
  await fill(s1.catalog)
  const c1 = await client(t, [s1.address])
  for (const mode of ['', 'consistent', 'leader', 'max_stale=x', 'index=x', 'cached&consistent'])
    await c1.get(plus('/v1/health/service/web', mode))
  t.equal(s1.forwarded().length, 6)
  await c1.get('/v1/health/service/web?max_stale=10s')
  t.equal(s1.forwarded().length, 6, 'a read with ?max_stale is served locally')
  const lenient = await client(t, [s1.address], {
    cluster: { ...c1.settings.cluster, discoveryMaxStale: 10_000 as Settings['cluster']['discoveryMaxStale'] },
  })
  await lenient.get('/v1/health/service/web')
  t.equal(s1.forwarded().length, 6, 'with discovery_max_stale, a default read is served locally')
  await lenient.get('/v1/health/service/web?leader')
  t.equal(s1.forwarded().length, 7)
})

void t.test('with use_streaming_backend off, a client agent forwards blocking but not ?cached reads', async t => {
  const s1 = await server(t)
  await fill(s1.catalog)
  const c1 = await client(t, [s1.address])
  c1.server.update({ ...c1.settings, cluster: { ...c1.settings.cluster, useStreamingBackend: false } })
  const blocked = await c1.get('/v1/health/service/web?index=1&wait=10ms')
  t.equal(s1.forwarded().length, 1)
  const cached = await c1.get('/v1/health/service/web?cached')
  t.equal(s1.forwarded().length, 1)
  for (const { headers } of [blocked, cached]) t.equal(headers['x-consul-query-backend'], 'blocking-query')
})

void t.test("cache.entry_fetch_rate limits how often a client agent's cached view is updated", async t => {
  const s1 = await server(t)
  await fill(s1.catalog)
  let pace = { rate: 0.001, burst: 2 }
  const c1 = await client(t, [s1.address], { rateLimit: () => pace })
  const port = async () => /"Port":(\d+)/.exec((await c1.get('/v1/health/service/many?cached')).body)?.[1]
  const write = (number: number) =>
    s1.catalog.execute(register({ node: 'n9', address: '192.0.2.9', service: { name: 'many', port: number } }))
  await write(1)
  t.equal((await c1.get('/v1/health/service/many?cached&index=1&wait=10ms')).status, 200)
  await write(2)
  await until('the second update of the burst arrives', async () => (await port()) === '2')
  for (const number of [3, 4, 5]) await write(number)
  // Each view has its own rate limit, so another view gets the later changes.
  await until('another view is up to date', async () =>
    (await c1.get('/v1/catalog/node/n9?cached')).body.includes('"Port":5'),
  )
  t.equal(await port(), '2', 'the third update is rate limited')
  pace = { rate: 1000, burst: 2 }
  c1.views.reopen()
  await until('the new rate applies', async () => (await port()) === '5')
})

void t.test("response headers show whether a client agent's cached view served the request", async t => {
  const s1 = await server(t)
  await fill(s1.catalog)
  const c1 = await client(t, [s1.address])
  const first = await c1.get('/v1/health/service/web?cached')
  t.match(first.headers, { 'x-cache': 'MISS', 'x-consul-query-backend': 'streaming', 'age': undefined })
  for (const time of [1, 2])
    t.match((await c1.get('/v1/health/service/web?cached')).headers, { 'x-cache': 'HIT', 'age': '0' }, `again, ${time}`)
  const stale = await c1.get('/v1/health/service/web?stale')
  t.match(stale.headers, {
    'x-cache': undefined,
    'x-consul-query-backend': 'blocking-query',
    'x-consul-effective-consistency': 'stale',
    'x-consul-lastcontact': '0',
  })
})

void t.test("a blocking query served from a client agent's cache returns the server's X-Consul-Index", async t => {
  const s1 = await server(t)
  await fill(s1.catalog)
  const c1 = await client(t, [s1.address])
  const { headers } = await c1.get('/v1/health/service/web?cached')
  const waiting = c1.get(`/v1/health/service/web?index=${String(headers['x-consul-index'])}&wait=60s`)
  await until('the query blocks', () => c1.metrics.values.get('http.blocked_queries') === 1)
  await s1.catalog.execute(register({ node: 'n9', address: '192.0.2.9', service: { name: 'db', port: 2 } }))
  await s1.catalog.execute(instance(1, 'critical'))
  const woken = await waiting
  t.equal(Number(woken.headers['x-consul-index']), s1.catalog.health.topics.instances('web').index)
  t.match(woken.headers, { 'x-consul-query-backend': 'streaming' })
  t.equal(woken.body, (await s1.get('/v1/health/service/web')).body)
  t.strictSame(s1.forwarded(), [])
})

void t.test('1,000 blocking queries for 50 services on a client agent open only 50 server subscriptions', async t => {
  const s1 = await server(t)
  for (let i = 0; i < 50; i++)
    await s1.catalog.execute(register({ node: 'n1', address: '192.0.2.1', service: { name: `s${i}`, port: i + 1 } }))
  const { limits } = s1.settings
  const c1 = await client(t, [s1.address], { limits: { ...limits, httpMaxConnsPerClient: 2000 } })
  const index = s1.catalog.revision
  const programs: ReturnType<typeof c1.get>[] = []
  // One service at a time, because a query is forwarded if its view is slow to load.
  for (let i = 0; i < 50; i++) {
    programs.push(...Array.from({ length: 20 }, () => c1.get(`/v1/health/service/s${i}?index=${index}&wait=10m`)))
    await until('all queries block', () => c1.metrics.values.get('http.blocked_queries') === programs.length)
  }
  t.strictSame(s1.hub.size, { views: 50, streams: 1 })
  t.equal(c1.views.size, 50)
  for (let i = 0; i < 50; i++)
    await s1.catalog.execute(register({ node: 'n1', address: '192.0.2.1', service: { name: `s${i}`, port: i + 1000 } }))
  const responses = await Promise.all(programs)
  t.ok(responses.every(({ body }, i) => body.includes(`"Port":${Math.floor(i / 20) + 1000},`)))
  t.strictSame(s1.forwarded(), [], 'no request was forwarded')
})

void t.test('with no server reachable, cached views report a growing age and blocking queries still wait', async t => {
  const s1 = await server(t)
  await fill(s1.catalog)
  const c1 = await client(t, [s1.address])
  const { body, headers } = await c1.get('/v1/health/service/web?cached')
  const waiting = c1.get(`/v1/health/service/web?index=${String(headers['x-consul-index'])}&wait=60s`)
  await until('the query blocks', () => c1.metrics.values.get('http.blocked_queries') === 1)
  await s1.stop()
  await until('the view has aged', () => c1.views.age() >= 1000)
  const cached = await c1.get('/v1/health/service/web?cached')
  t.equal(cached.body, body)
  t.equal(cached.headers['x-cache'], 'HIT')
  t.ok(Number(cached.headers.age) >= 1)
  const stale = await c1.get('/v1/health/service/web?stale')
  t.equal(stale.body, body)
  t.ok(Number(stale.headers['x-consul-lastcontact']) >= 1000)
  t.match(stale.headers, { 'x-consul-knownleader': 'false', 'age': /^[1-9]/ })
  const expired = await c1.get(`/v1/health/service/web?index=${String(headers['x-consul-index'])}&wait=1s`)
  t.ok(Number(expired.headers.age) >= 2, 'a blocking query reports the age when it returns')
  for (const query of ['max_stale=1s', 'max_stale=1s&index=1', 'max_stale=1s&cached'])
    t.equal((await c1.get(`/v1/health/service/web?${query}`)).status, 500, query)
  const lenient = { headers: { 'cache-control': 'max-age=0, stale-if-error=3600' } }
  t.equal((await c1.get('/v1/health/service/web?cached', lenient)).body, body)
  const young = await c1.get('/v1/health/service/web?cached', { headers: { 'cache-control': 'max-age=0' } })
  t.equal(young.status, 500)
  t.equal((await c1.get('/v1/health/service/other?cached')).status, 500, 'an uncached service fails')
  t.equal(c1.metrics.values.get('http.blocked_queries'), 1, 'the first query is still blocked')
  await s1.start()
  await s1.catalog.execute(instance(1, 'critical'))
  t.equal((await waiting).body, (await s1.get('/v1/health/service/web')).body)
  await until('the view is current', async () => (await c1.get('/v1/health/service/web?cached')).headers.age === '0')
})

void t.test("after a server restarts with no data, a client agent's views change at a higher index", async t => {
  const s1 = await server(t)
  await fill(s1.catalog)
  for (let i = 0; i < 20; i++) await s1.catalog.execute(instance(1, i % 2 === 0 ? 'critical' : 'passing'))
  const c1 = await client(t, [s1.address])
  const { headers } = await c1.get('/v1/health/service/web?cached')
  const old = Number(headers['x-consul-index'])
  const waiting = c1.get(`/v1/health/service/web?index=${old}&wait=60s`)
  await until('the query blocks', () => c1.metrics.values.get('http.blocked_queries') === 1)
  await s1.stop()
  const s2 = await server(t, Number(s1.address.split(':')[1]))
  await s2.catalog.execute(instance(7))
  const woken = await waiting
  t.match(woken.json(), [{ Node: { Node: 'n7' } }])
  t.ok(s2.catalog.revision < old)
  t.equal(Number(woken.headers['x-consul-index']), old + 1)
  t.equal((await c1.get('/v1/health/service/web?cached')).body, (await s2.get('/v1/health/service/web')).body)
})

void t.test('a client agent caps its cached query results (views), and evicts empty results first', async t => {
  const s1 = await server(t)
  await fill(s1.catalog)
  const c1 = await client(t, [s1.address], { maxExactViews: 10 })
  await c1.get('/v1/health/service/web?cached')
  for (let i = 0; i < 30; i++) t.equal((await c1.get(`/v1/health/service/no${i}?stale`)).body, '[]')
  t.equal(c1.views.size, 10)
  await until('the server drops the evicted views', () => s1.hub.size.views === 10)
  t.equal((await c1.get('/v1/health/service/web?cached')).headers['x-cache'], 'HIT', 'a nonempty view stays')
  t.strictSame(s1.forwarded(), [])
})

const rows = ({ health }: CatalogReads) => health.instances('web').length

void t.test('when one of 200 service instances changes, a server streams only the changed entries', async t => {
  const s1 = await server(t)
  for (let node = 1; node <= 200; node++) await s1.catalog.execute(instance(node))
  t.equal(rows(s1.catalog), 200)
  const rpc = createRpcClient({ clock: systemClock })
  const end = new AbortController()
  const lines: { rows?: unknown[]; remove?: string[]; from?: number; index?: number }[] = []
  const wants = { add: [{ kind: 'instances', name: 'web', index: 0 }], remove: [] }
  const stream = rpc
    .stream(s1.address, 'view/entries', { stream: 'one', ...wants }, line => lines.push(line as never), end.signal)
    .catch(() => undefined)
  await until('the initial rows arrive', () => lines.some(line => line.rows?.length === 800))
  await s1.catalog.execute(instance(77, 'critical'))
  await until('the change arrives', () => lines.length === 3)
  t.equal(lines[2]?.from, lines[1]?.index)
  t.match(lines[2]?.rows, [['check/n77/up']])
  t.equal(lines[2]?.rows?.length, 1)
  await s1.catalog.execute(deregister({ node: 'n78' }))
  await until('the removal arrives', () => lines.length === 4)
  t.strictSame([...(lines[3]?.remove ?? [])].sort(), [
    'check/n78/serfHealth',
    'check/n78/up',
    'node/n78',
    'service/n78/web1',
  ])
  end.abort()
  await stream
  rpc.close()
})
