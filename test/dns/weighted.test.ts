import t from 'tap'
import { createQuery, preparedQueries } from '../../src/catalog/index.js'
import { queryData, queryId } from '../catalog/queries/samples.js'
import { openCatalog, startDns, type DnsFixture } from './support/fixture.js'
import { shortAnswer, web, type Sample } from './support/instances.js'
import type { DnsChanges } from './support/settings.js'

const on = (dns: DnsChanges['dns'] = {}): DnsChanges => ({ nodeName: 'n1', dns: { weighted: { 'w*': true }, ...dns } })
const fleet = (...samples: readonly Sample[]) => samples.map((sample, i) => web(i + 1, sample))
const heavy = (passing: number, more: Sample['service'] = {}): Sample => ({
  service: { weights: { passing, warning: 0 }, ...more },
})

const draws = 20

/** Visits each twentieth of the range once in any 20 calls, so that 20 draws have exact shares. */
function evenRandom(): () => number {
  let calls = 0
  return () => ((calls++ % draws) + 0.5) / draws
}

/** Counts the answers to 20 queries, after enough queries to fill the cache. */
async function tally(dns: DnsFixture, name = 'web.service', type: 'A' | 'AAAA' | 'SRV' | 'ANY' = 'A') {
  const counts: Record<string, number> = {}
  for (let i = -2; i < draws; i++) {
    const answer = shortAnswer(await dns.query({ name: `${name}.consul`, type, edns: 4096 }))
    if (i >= 0) counts[answer] = (counts[answer] ?? 0) + 1
  }
  return counts
}

void t.test('an address answer has one address, drawn by weight for each query', async t => {
  const warning = { ...heavy(9), status: 'warning' }
  const down = { ...heavy(3), status: 'critical' }
  const cases: [string, DnsChanges, Sample[], Record<string, number>][] = [
    ['off by default', {}, [heavy(9), {}], { '1 2': 20 }],
    ['off for one name', on({ weighted: { '*': true, 'web': false } }), [heavy(9), {}], { '1 2': 20 }],
    ['by the passing weight', on(), [heavy(9), {}], { 1: 18, 2: 2 }],
    [
      'by the warning weight',
      on(),
      [{ status: 'warning', service: { weights: { passing: 9, warning: 1 } } }, {}],
      { 1: 10, 2: 10 },
    ],
    ['never with weight 0', on(), [warning, {}], { 2: 20 }],
    ['unless all have it', on(), [warning, warning], { 1: 10, 2: 10 }],
    ['one address has the sum', on(), [heavy(2), {}, heavy(1, { address: '10.0.0.1' })], { 1: 15, 2: 5 }],
    ['after priority', on(), [heavy(9, { priority: 2 }), {}], { 2: 20 }],
    ['after prefer', on({ prefer: { web: 'node' } }), [{}, heavy(9)], { 1: 20 }],
    ['within the family', on(), [heavy(9, { address: 'fd00::1' }), {}], { 2: 20 }],
    ['among critical instances', on({ serveCritical: { web: '100%' } }), [down, {}], { 1: 15, 2: 5 }],
    [
      'among host names',
      on(),
      [heavy(3, { address: 'a.test' }), heavy(1, { address: 'b.test' })],
      { 'a.test': 15, 'b.test': 5 },
    ],
  ]
  for (const [title, settings, samples, expected] of cases) {
    const dns = await startDns(t, { settings, entries: fleet(...samples), random: evenRandom() })
    t.strictSame(await tally(dns), expected, title)
  }
})

void t.test('weighted answers come from the cache, and follow the weights and the setting', async t => {
  const dns = await startDns(t, { settings: on(), entries: fleet(heavy(9), {}), random: evenRandom() })
  await tally(dns)
  await dns.register(web(2, heavy(9)))
  t.strictSame(await tally(dns), { 1: 10, 2: 10 })
  dns.update({})
  t.strictSame(await tally(dns), { '1 2': 20 })
  await dns.server.close()
  t.ok((dns.metrics.values.get('dns.cache_hits') ?? 0) >= 3 * draws)
})

void t.test('weights apply to every name of a service, but not to SRV and ANY queries', async t => {
  const entries = fleet(heavy(3, { tags: ['a'] }), heavy(1, { tags: ['a'] }))
  const far = await openCatalog(t, entries)
  await far.execute(createQuery(queryData({ id: queryId(1), name: 'q' })))
  const queries = preparedQueries({ catalog: far, datacenter: 'dc1', nodeName: 'n1', random: () => 0 })
  const dns = await startDns(t, { settings: on(), entries, queries, remote: () => far, random: evenRandom() })
  for (const name of ['a.web.service', '_web._tcp.service', 'web.service.dc2', 'q.query'])
    t.strictSame(await tally(dns, name), { 1: 15, 2: 5 }, name)
  await dns.register({ node: 'n3', address: '10.0.0.3', service: { name: 'alias', address: 'web.service.consul' } })
  t.strictSame(await tally(dns, 'alias.service'), { '1 web.service.consul': 15, '2 web.service.consul': 5 })
  for (const type of ['SRV', 'ANY'] as const) t.strictSame(await tally(dns, 'web.service', type), { '1 2': 20 }, type)
})

void t.test('a heavy instance of a large service gets its full share', async t => {
  const entries = fleet(heavy(2700), ...Array.from({ length: 300 }, () => ({})))
  const dns = await startDns(t, { settings: on(), entries, random: evenRandom() })
  t.equal((await tally(dns))['1'], 18)
})
