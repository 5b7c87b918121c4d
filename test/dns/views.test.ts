import type { Test } from 'tap'
import t from 'tap'
import { Catalog, register, type Instance } from '../../src/catalog/index.js'
import { createRpcClient } from '../../src/cluster/rpc/index.js'
import { ViewHub, Views } from '../../src/cluster/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { DnsServer, type DnsServerDeps } from '../../src/dns/index.js'
import { slowClock } from '../support/scaled-clock.js'
import { RecordingLog } from '../support/recording-log.js'
import { testSelector } from '../support/selector.js'
import { RecordingMetrics } from '../support/recording-metrics.js'
import { testRpcServer } from '../support/rpc-server.js'
import { newRandom } from '../support/seeded.js'
import { until } from '../support/until.js'
import { seconds } from '../../src/lib/time/duration.js'
import { queryDns, type Question, type Reply } from './support/dns-client.js'
import { openCatalog } from './support/fixture.js'
import { localityOf, shortAnswer, web } from './support/instances.js'
import { dnsSettings } from './support/settings.js'

/** Starts a client agent's DNS server, and the server that streams it views (cached parts of the catalog). */
async function start(t: Test, deps: Partial<DnsServerDeps> = {}) {
  const catalog = await openCatalog(t)
  const cluster = testRpcServer()
  new ViewHub({ catalog, clock: systemClock }).register(cluster)
  await cluster.start()
  const rpc = createRpcClient({ clock: systemClock })
  let addresses = [`127.0.0.1:${cluster.ports.lan}`]
  const views = new Views({
    rpc,
    servers: testSelector(rpc, () => addresses),
    clock: slowClock,
    log: new RecordingLog(),
  })
  const seen = await Catalog.open({ store: views.store, clock: systemClock })
  const log = new RecordingLog()
  const metrics = new RecordingMetrics()
  const dns = new DnsServer({
    settings: dnsSettings({}),
    catalog: seen,
    ready: () => true,
    log,
    metrics,
    clock: systemClock,
    random: newRandom(),
    views: {
      partial: () => true,
      ready: (_datacenter, kind, name) => views.ready(kind, name),
      age: () => views.age(),
      barrier: () => views.barrier(),
    },
    ...deps,
  })
  await dns.start()
  t.teardown(async () => {
    await dns.close()
    seen.close()
    views.close()
    rpc.close()
    await cluster.close()
  })
  const port = dns.addresses[0]?.port ?? 0
  return {
    catalog,
    views,
    log,
    metrics,
    query: (question: Question | string): Promise<Reply> =>
      queryDns(port, typeof question === 'string' ? { name: question } : question),
    cutOff: async (): Promise<void> => {
      addresses = []
      await cluster.close()
    },
  }
}

void t.test('a client agent returns the same DNS answers as a server, from the first query on', async t => {
  const { catalog, query } = await start(t)
  await catalog.execute(
    register({
      node: 'n1',
      id: '12345678-0000-4000-8000-000000000000',
      address: '192.0.2.1',
      meta: { rack: 'r1' },
      service: { name: 'web', port: 80, tags: ['v1'] },
      checks: [{ name: 'up', status: 'passing', serviceId: 'web' }],
    }),
  )
  await catalog.execute(register({ node: 'n2', address: '192.0.2.2', service: { name: 'consul', port: 8300 } }))
  await catalog.execute(
    register({ node: 'n3', address: '192.0.2.3', service: { name: 'alias', port: 80, address: 'web.service.consul' } }),
  )
  t.strictSame((await query('web.service.consul')).answers, ['web.service.consul 0 A 192.0.2.1'])
  t.match((await query({ name: 'v1.web.service.consul', type: 'SRV' })).answers, [/SRV .*80.*n1\.node\.dc1\.consul/])
  t.match((await query({ name: 'n1.node.consul', type: 'TXT' })).answers, [/rack=r1/])
  t.match((await query('12345678.node.consul')).answers, [/192\.0\.2\.1/])
  t.match((await query({ name: '2.2.0.192.in-addr.arpa', type: 'PTR' })).answers, [/n2\.node\.dc1\.consul/])
  t.match((await query({ name: 'consul', type: 'NS' })).answers, [/n2\.node\.dc1\.consul/])
  t.match((await query({ name: 'c0000201.addr.consul' })).answers, [/192\.0\.2\.1/])
  t.match(
    (await query('alias.service.consul')).answers,
    [/CNAME.*web\.service\.consul/, /192\.0\.2\.1/],
    'CNAME targets are fetched too',
  )
  t.equal((await query('nothing.service.consul')).rcode, 'NXDOMAIN')
  t.equal((await query('nothing.nowhere.consul')).rcode, 'NXDOMAIN')
})

void t.test("a client agent's DNS answers reflect catalog changes, even for names that were NXDOMAIN", async t => {
  const { catalog, query } = await start(t)
  t.equal((await query('web.service.consul')).rcode, 'NXDOMAIN')
  await catalog.execute(register({ node: 'n1', address: '192.0.2.1', service: { name: 'web', port: 80 } }))
  await until('the new service resolves', async () => (await query('web.service.consul')).answers.length === 1)
  await catalog.execute(register({ node: 'n1', address: '192.0.2.9' }))
  await until(
    'the new address is seen',
    async () => (await query('web.service.consul')).answers[0]?.includes('192.0.2.9') === true,
  )
  await catalog.execute(
    register({ node: 'n1', address: '192.0.2.9', checks: [{ name: 'serfHealth', status: 'critical' }] }),
  )
  await until('the failure is seen', async () => (await query('web.service.consul')).rcode === 'NXDOMAIN')
})

void t.test('with no server reachable, a client agent resolves cached names; other names get SERVFAIL', async t => {
  const { catalog, query, cutOff, log } = await start(t, {
    queries: { resolve: () => Promise.reject(new Error('no server')) },
  })
  await catalog.execute(register({ node: 'n1', address: '192.0.2.1', service: { name: 'web', port: 80 } }))
  t.equal((await query('web.service.consul')).answers.length, 1)
  await cutOff()
  t.equal((await query('web.service.consul')).answers.length, 1)
  t.equal((await query({ name: 'web.service.consul', type: 'SRV' })).answers.length, 1)
  t.equal((await query('other.service.consul')).rcode, 'SERVFAIL')
  t.equal((await query('n1.node.consul')).rcode, 'SERVFAIL', 'the node itself was never queried')
  t.equal((await query('some.query.consul')).rcode, 'SERVFAIL')
  t.strictSame(log.messages('error'), [], 'an unreachable server is not logged as an error')
})

void t.test("without allow_stale, a client agent's DNS sees all earlier writes, or fails with no server", async t => {
  const { catalog, query, cutOff } = await start(t, { settings: dnsSettings({ dns: { allowStale: false } }) })
  for (let last = 1; last <= 20; last++) {
    await catalog.execute(register({ node: 'n1', address: `192.0.2.${last}`, service: { name: 'web', port: 80 } }))
    t.strictSame((await query('web.service.consul')).answers, [`web.service.consul 0 A 192.0.2.${last}`])
  }
  await cutOff()
  t.equal((await query('web.service.consul')).rcode, 'SERVFAIL')
})

/** Views of `catalog` that have only the service `web`, and whose age the test sets. */
async function withFixedViews(t: Test, deps: Partial<DnsServerDeps>) {
  const catalog = await openCatalog(t)
  await catalog.execute(register({ node: 'n1', address: '192.0.2.1', service: { name: 'web', port: 80 } }))
  const state = { age: 0 }
  const views = {
    partial: () => true,
    ready: (_datacenter: string, _kind: string, name: string) => name === 'web' || Promise.resolve(false),
    age: () => state.age,
    barrier: () => Promise.resolve(false),
  }
  const { query } = await start(t, { catalog, views, ...deps })
  const result = async (name: string, type: 'A' | 'AAAA' = 'A'): Promise<string> => {
    const { rcode, answers } = await query({ name: `${name}.consul`, type })
    return answers.map(answer => answer.split(' ').at(-1)).join() || rcode
  }
  return { state, result }
}

void t.test("a client agent's DNS returns SERVFAIL if its cached catalog data is older than max_stale", async t => {
  const { state, result } = await withFixedViews(t, { settings: dnsSettings({ dns: { maxStale: seconds(5) } }) })
  state.age = 5000
  for (let i = 0; i < 3; i++) t.equal(await result('web.service'), '192.0.2.1')
  state.age = 5001
  t.equal(await result('web.service'), 'SERVFAIL')
})

void t.test("if a client agent cannot fetch a service, DNS answers with the agent's own healthy instances", async t => {
  const local = await openCatalog(t)
  for (const name of ['web', 'own', 'sick', 'hidden']) {
    const checks = [{ name, serviceId: name, status: name === 'sick' ? 'critical' : 'passing' }]
    await local.execute(
      register({ node: 'me', address: '192.0.2.7', service: { name, port: 1, tags: ['v1'] }, checks }),
    )
  }
  const deps = {
    fallback: {
      isCutOff: false,
      instances: (name: string) => local.health.instances(name),
      node: (name: string) => local.nodes.find(name),
      isOwn: () => false,
      corrected: () => [],
    },
    access: { epoch: 0, node: () => true, service: (name: string) => name !== 'hidden' },
  }
  const { result } = await withFixedViews(t, deps)
  const expected = {
    'web.service': '192.0.2.1',
    'own.service': '192.0.2.7',
    'v1.own.service': '192.0.2.7',
    'me.node': '192.0.2.7',
    'v2.own.service': 'SERVFAIL',
    'sick.service': 'SERVFAIL',
    'hidden.service': 'SERVFAIL',
    'other.service': 'SERVFAIL',
    'own.service.dc2': 'SERVFAIL',
  }
  for (const [name, answer] of Object.entries(expected)) t.equal(await result(name), answer, name)
  t.equal(await result('own.service', 'AAAA'), 'NOERROR')
  const strict = await withFixedViews(t, { ...deps, settings: dnsSettings({ dns: { allowStale: false } }) })
  t.equal(await strict.result('own.service'), 'SERVFAIL', 'the fallback requires allow_stale')
})

void t.test("an agent's own instance leaves its cached answers and query results once it has failed", async t => {
  const cached = await openCatalog(t)
  for (const entry of [web(1), web(2)]) await cached.execute(register(entry))
  const instances = cached.health.instances('web')
  let status = 'passing'
  const isOwn = ({ node }: Instance) => node === instances[0]?.node
  const corrected = (found: readonly Instance[]) =>
    found.map(one => (isOwn(one) ? { ...one, checks: one.checks.map(check => ({ ...check, status })) } : one))
  const { query } = await start(t, {
    catalog: cached,
    views: { partial: () => false, ready: () => true, age: () => 0, barrier: () => Promise.resolve(false) },
    fallback: { isCutOff: true, instances: () => [], node: () => undefined, isOwn, corrected },
    queries: { resolve: () => Promise.resolve({ instances, ttl: undefined }) },
  })
  for (let i = 0; i < 3; i++) t.equal(shortAnswer(await query('web.service.consul')), '1 2')
  t.equal(shortAnswer(await query('web.query.consul')), '1 2')
  status = 'critical'
  t.equal(shortAnswer(await query('web.query.consul')), '2')
  await until(
    'the cached answer has expired',
    async () => shortAnswer(await query('web.service.consul')) === '2',
    10_000,
  )
})

void t.test('if no server can resolve the ACL token used for DNS, queries get SERVFAIL, not NXDOMAIN', async t => {
  const access = { epoch: 0, isTokenUnresolved: true, node: () => false, service: () => false }
  t.equal(await (await withFixedViews(t, { access })).result('web.service'), 'SERVFAIL')
})

void t.test("a client agent's views have the localities and the critical instances that its settings need", async t => {
  const dns = { prefer: { web: 'zone' }, serveCritical: { web: true } } as const
  const { catalog, query } = await start(t, { settings: dnsSettings({ locality: localityOf('eu/a'), dns }) })
  const down = { status: 'critical', service: { tags: ['down'] } }
  for (const entry of [
    web(1, { at: 'eu/a' }),
    web(2, { at: 'eu/b', service: { locality: localityOf('eu/a') } }),
    web(3, { at: 'eu/b' }),
    web(4, down),
    web(5, { ...down, failing: '_service_maintenance:web' }),
    web(6, { ...down, failing: 'serfHealth' }),
  ])
    await catalog.execute(register(entry))
  t.equal(shortAnswer(await query('web.service.consul')), '1 2')
  t.equal(shortAnswer(await query('down.web.service.consul')), '4')
})
