import t, { type Test } from 'tap'
import { dnsProblems } from '../../src/app/problems/dns-problems.js'
import { createQuery, preparedQueries, register, type Instance, type ServiceQuery } from '../../src/catalog/index.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { queryData, queryId } from '../catalog/queries/samples.js'
import { callerAllowed } from '../support/caller.js'
import { FakeClock } from '../support/fake-clock.js'
import { newRandom } from '../support/seeded.js'
import { openCatalog, startDns, type DnsFixture } from './support/fixture.js'
import { shortAnswer, web, type Sample } from './support/instances.js'
import type { DnsChanges } from './support/settings.js'

const on = (dns: DnsChanges['dns'] = {}): DnsChanges => ({
  nodeName: 'n1',
  dns: { serveCritical: { web: true }, ...dns },
})
const down = { status: 'critical' }
const fleet = (...samples: readonly Sample[]) => samples.map((sample, i) => web(i + 1, sample))
const lookUp = async (dns: DnsFixture, name = 'web.service', type: 'A' | 'AAAA' | 'SRV' = 'A'): Promise<string> =>
  shortAnswer(await dns.query({ name: `${name}.consul`, type, edns: 4096 }))
const problemsOf = ({ server }: DnsFixture, caller = unrestrictedCaller): readonly string[] =>
  dnsProblems(server)(caller).map(({ subject }) => subject)

void t.test('a service without a healthy instance is answered with those whose own checks fail', async t => {
  const outOfService = ['serfHealth', '_node_maintenance', '_service_maintenance:web'].map(failing => ({ failing }))
  const warning = { status: 'warning' }
  const cases: [string, DnsChanges, Sample[], a: string, srv?: string][] = [
    ['off by default', {}, [down, down], 'NXDOMAIN'],
    ['all critical', on(), [down, down], '1 2'],
    ['off for one name', on({ serveCritical: { '*': true, 'web': false } }), [down], 'NXDOMAIN'],
    ['by prefix', on({ serveCritical: { 'w*': true } }), [down], '1'],
    ['one is healthy', on(), [down, warning], '2'],
    ['a healthy backup comes first', on(), [down, { service: { priority: 2 } }], '2'],
    ['then priority applies', on(), [{ ...down, service: { priority: 2 } }, down], '2', '1 2'],
    ['a check of the node', on(), [{ failing: 'disk' }], '1'],
    ['never in maintenance or on a failed node', on(), [down, ...outOfService], '1'],
    ['not even if nothing else is left', on(), outOfService, 'NXDOMAIN'],
    ['only_passing: passing comes first', on({ onlyPassing: true }), [down, warning, {}], '3'],
    ['only_passing: warning comes next', on({ onlyPassing: true }), [down, warning], '2'],
    ['no preference among critical instances', on({ prefer: { web: 'node' } }), [down, down], '1 2'],
    ['a far healthy instance beats a near critical one', on({ prefer: { web: 'node' } }), [down, {}], '2'],
  ]
  for (const [title, settings, samples, a, srv = a] of cases) {
    const dns = await startDns(t, { settings, entries: fleet(...samples) })
    t.strictSame([await lookUp(dns), await lookUp(dns, 'web.service', 'SRV')], [a, srv], title)
  }
})

const half = (dns: DnsChanges['dns'] = {}): DnsChanges => on({ serveCritical: { web: '50%' }, ...dns })

void t.test('with a percentage, an answer also has the critical instances once too few are healthy', async t => {
  const backup = { service: { priority: 2 } }
  const warning = { status: 'warning' }
  const drained = { failing: '_service_maintenance:web' }
  const host = { service: { address: 'web.example.com' } }
  const cases: [string, DnsChanges, Sample[], a: string, srv?: string][] = [
    ['exactly half', half(), [down, down, {}, {}], '3 4'],
    ['fewer than half', half(), [down, down, {}], '1 2 3'],
    ['none', half(), [down, down, drained], '1 2'],
    ['all', on({ serveCritical: { web: '100%' } }), [down, {}, {}], '1 2 3'],
    ['maintenance and failed nodes do not count', half(), [down, {}, drained, { failing: 'serfHealth' }], '2'],
    ['a warning is healthy', half(), [down, down, warning, {}], '3 4'],
    ['only_passing: warnings come first', half({ onlyPassing: true }), [down, down, warning, {}], '3 4'],
    ['only_passing: then the rest', half({ onlyPassing: true }), [down, down, down, warning, {}], '1 2 3 4 5'],
    ['enough primaries', half(), [down, {}, backup], '2', '2 3'],
    ['critical backups do not count', half(), [{}, { ...down, ...backup }, { ...down, ...backup }], '1'],
    ['a healthy backup replaces all primaries', half(), [down, down, down, backup], '4'],
    ['healthy backups come first', half(), [down, down, {}, backup, { service: { priority: 3 } }], '3 4', '3 4 5'],
    ['and stay if they are too few', half(), [down, down, down, {}, backup], '1 2 3 4 5'],
    ['no preference among critical instances', half({ prefer: { web: 'node' } }), [{}, down, down], '1 2 3'],
    [
      'critical addresses displace no healthy host name',
      half(),
      [down, down, host],
      'web.example.com',
      '1 2 web.example.com',
    ],
  ]
  for (const [title, settings, samples, a, srv = a] of cases) {
    const dns = await startDns(t, { settings, entries: fleet(...samples) })
    t.strictSame([await lookUp(dns), await lookUp(dns, 'web.service', 'SRV')], [a, srv], title)
  }
})

void t.test('a percentage is counted for each tag and address family', async t => {
  const v6 = (n: number, sample: Sample = {}): Sample => ({ ...sample, service: { address: `fd00::${n}` } })
  const service = { tags: ['a'] }
  const entries = fleet({ ...down, service }, { service }, down, v6(4), v6(5), v6(6, down))
  const dns = await startDns(t, { settings: half(), entries })
  t.equal(await lookUp(dns, 'web.service', 'AAAA'), 'fd00::4 fd00::5')
  t.strictSame([await lookUp(dns, 'a.web.service'), await lookUp(dns, 'a.web.service', 'AAAA')], ['2', 'NOERROR'])
  t.strictSame(problemsOf(dns), [])
  t.equal(await lookUp(dns), '1 2 3')
  t.strictSame(problemsOf(dns), ['web'])
  const { instances, serveCritical } = await dns.server.trace('web')
  const marked = instances.filter(one => one.isLastResort).map(({ instance }) => instance.node.node)
  t.strictSame([serveCritical, marked.sort()], ['50%', ['n1', 'n3']])
})

void t.test('a backup that a percentage adds has the best priority in SRV answers too', async t => {
  const dns = await startDns(t, { settings: half(), entries: fleet(down, down, {}, { service: { priority: 2 } }) })
  const { answers } = await dns.query({ name: 'web.service.consul', type: 'SRV' })
  t.strictSame(answers.join().match(/SRV \d/g), ['SRV 1', 'SRV 1'])
  t.strictSame(problemsOf(dns), [])
})

void t.test('the last resort stays within the tag and the ACLs, and uses the passing weight', async t => {
  const service = { tags: ['a.b'], weights: { passing: 7, warning: 2 } }
  const access = { epoch: 0, node: (name: string) => name !== 'n3', service: () => true }
  const entries = fleet({ ...down, service }, {}, { ...down, service })
  const dns = await startDns(t, { settings: on(), entries, access })
  t.equal(await lookUp(dns, 'a.b.web.service'), '1')
  t.equal(await lookUp(dns), '2')
  t.equal(await lookUp(dns, 'other.web.service'), 'NXDOMAIN')
  t.equal(await lookUp(dns, 'b.web.service'), 'NOERROR', 'the parent of the tag exists')
  t.match((await dns.query({ name: 'a.b.web.service.consul', type: 'SRV' })).answers.join(), /SRV 1 7 /)
})

void t.test('cached answers, also negative ones, follow the setting and the health', async t => {
  const dns = await startDns(t, { entries: fleet(down, down) })
  const thrice = async (): Promise<string[]> => [...new Set([await lookUp(dns), await lookUp(dns), await lookUp(dns)])]
  t.strictSame(await thrice(), ['NXDOMAIN'])
  dns.update(on())
  t.strictSame(await thrice(), ['1 2'])
  await dns.register(web(1, { ...down, failing: 'serfHealth' }))
  t.strictSame(await thrice(), ['2'])
  await dns.register(web(3))
  t.strictSame(await thrice(), ['3'])
  t.equal(await lookUp(dns, 'web.service', 'AAAA'), 'NOERROR')
})

void t.test('the metric counts each answer with critical instances, also from the cache', async t => {
  const dns = await startDns(t, { settings: on(), entries: fleet(down) })
  for (let i = 0; i < 5; i++) await lookUp(dns)
  t.equal(await lookUp(dns, 'web.service', 'AAAA'), 'NOERROR')
  await dns.server.trace('web')
  await dns.register(web(1))
  await lookUp(dns)
  await dns.server.close()
  t.equal(dns.metrics.values.get('dns.critical_answers'), 5)
  t.ok((dns.metrics.values.get('dns.cache_hits') ?? 0) > 0)
})

void t.test('the problem lasts while the answer is used and holds, for callers that may read an instance', async t => {
  const clock = new FakeClock()
  const dns = await startDns(t, { settings: on(), entries: fleet(down), clock })
  t.strictSame(problemsOf(dns), [])
  for (const type of ['A', 'A', 'SRV', 'AAAA'] as const) await lookUp(dns, 'web.service', type)
  t.strictSame(problemsOf(dns, callerAllowed('service:read:web', 'node:read:n1')), ['web'])
  for (const permission of ['service:read:*', 'node:read:*'])
    t.strictSame(problemsOf(dns, callerAllowed(permission)), [], permission)
  for (const [cause, end] of [
    ['no lookups', () => clock.advance(61_000)],
    ['a reload', () => Promise.resolve(on()).then(settings => dns.update(settings))],
    ['recovery', () => dns.register(web(1))],
  ] as const) {
    await lookUp(dns)
    t.strictSame(problemsOf(dns), ['web'])
    await end()
    t.strictSame(problemsOf(dns), [], cause)
  }
})

void t.test('the last resort applies to another datacenter, whose problem requires acl:write', async t => {
  const far = await openCatalog(t, fleet(down))
  const dns = await startDns(t, { settings: on(), remote: () => far })
  t.equal(await lookUp(dns, 'web.service.dc2'), '1')
  t.strictSame(problemsOf(dns), ['web.service.dc2'])
  t.strictSame(problemsOf(dns, callerAllowed('service:read:*', 'node:read:*')), [])
})

void t.test('an agent that knows only its own critical instance answers SERVFAIL', async t => {
  const own = await openCatalog(t, fleet(down))
  const dns = await startDns(t, {
    settings: on(),
    views: { partial: () => true, ready: async () => false, age: () => 0, barrier: async () => false },
    fallback: {
      isCutOff: true,
      instances: name => own.health.instances(name),
      node: () => undefined,
      isOwn: () => true,
      corrected: found => found,
    },
  })
  t.equal(await lookUp(dns), 'SERVFAIL')
})

/** Serves the query `q`, which fails over to `far.instances`. The node n9 is hidden by ACLs. */
async function withQuery(t: Test, samples: readonly Sample[], service: Partial<ServiceQuery> = {}, name = 'q') {
  const catalog = await openCatalog(t, [...fleet(...samples), web(9, { status: 'critical' })])
  const failover = { nearestN: 1, datacenters: null }
  await catalog.execute(createQuery(queryData({ id: queryId(1), name, service: { failover, ...service } })))
  const far: { instances: readonly Instance[] | undefined } = { instances: [] }
  const queries = preparedQueries({
    catalog,
    datacenter: 'dc1',
    nodeName: 'n1',
    random: newRandom(),
    sees: (_, { node }) => node.node !== 'n9',
    others: { clock: new FakeClock(), nearest: () => ['dc2'], remote: async () => far.instances },
  })
  return { catalog, far, dns: await startDns(t, { settings: on(), queries }) }
}

void t.test('a prepared query returns critical instances only after its failover has found nothing', async t => {
  const { catalog, far, dns } = await withQuery(t, [down, { failing: 'serfHealth' }])
  t.strictSame([await lookUp(dns, 'q.query'), await lookUp(dns, '_q._tcp.query', 'SRV')], ['1', '1'])
  t.strictSame(problemsOf(dns), ['web'])
  far.instances = (await openCatalog(t, [web(7)])).health.instances('web')
  t.strictSame([await lookUp(dns, 'q.query'), await lookUp(dns, '_q._tcp.query', 'SRV')], ['7', '7'])
  t.strictSame(problemsOf(dns), [])
  far.instances = undefined
  await catalog.execute(createQuery(queryData({ id: queryId(2), name: 'below.q' })))
  t.equal(await lookUp(dns, 'q.query'), '1', 'the failover is unreachable, and the name is also a parent')
  dns.update(on({ serveCritical: { db: true } }))
  for (const name of ['q.query', '_q._tcp.query'])
    t.equal(await lookUp(dns, name, 'SRV'), 'SERVFAIL', 'the unreachable datacenter may have instances')
  far.instances = []
  t.equal(await lookUp(dns, 'q.query'), 'NOERROR', 'the setting is by the name of the service')
  await catalog.execute(register(web(1)))
  t.equal(await lookUp(dns, 'q.query'), '1')
})

void t.test("a prepared query's last resort respects its filters", async t => {
  const cases: [Sample[], Partial<ServiceQuery>, string][] = [
    [[{ ...down, service: { tags: ['v2'] } }, down, {}], { tags: ['v2'] }, '1'],
    [[down], { tags: ['v2'] }, 'NXDOMAIN'],
    [[down, { status: 'warning', failing: 'disk' }], { onlyPassing: true, ignoreCheckIds: ['disk'] }, '2'],
    [[{ ...down, failing: 'serfHealth' }], { ignoreCheckIds: ['serfHealth'] }, 'NXDOMAIN'],
  ]
  for (const [samples, service, expected] of cases)
    t.equal(await lookUp((await withQuery(t, samples, service)).dns, 'q.query'), expected, JSON.stringify(service))
})

void t.test('a percentage counts the local instances that a prepared query selects', async t => {
  const cases: [Sample[], Partial<ServiceQuery>, string][] = [
    [[down, {}], {}, '2'],
    [[down, down, {}, { failing: 'serfHealth' }], {}, '1 2 3'],
    [[down, { failing: 'disk' }], { ignoreCheckIds: ['disk'] }, '2'],
    [[down, down, { status: 'warning', failing: 'disk' }, {}], { onlyPassing: true, ignoreCheckIds: ['disk'] }, '3 4'],
  ]
  for (const [samples, service, expected] of cases) {
    const { dns } = await withQuery(t, samples, service)
    dns.update(half())
    t.equal(await lookUp(dns, 'q.query'), expected, JSON.stringify([samples, service]))
  }
})
