import t from 'tap'
import { createQuery, preparedQueries, type RegisterRequest } from '../../src/catalog/index.js'
import { queryData, queryId } from '../catalog/queries/samples.js'
import { openCatalog, startDns } from './support/fixture.js'
import { localityOf, shortAnswer, web, type Sample } from './support/instances.js'
import type { DnsChanges } from './support/settings.js'
import { newRandom } from '../support/seeded.js'

/** The answering agent is n1 in eu/a. */
const agent = (dns: DnsChanges['dns'] = {}, at = 'eu/a'): DnsChanges => ({
  nodeName: 'N1',
  locality: localityOf(at),
  dns,
})
const localities = ['eu/a', 'eu/a', 'eu/b', 'us/a', undefined]
/** Five instances, each farther than the one before. */
const fleet = (changes: Readonly<Record<number, Sample>> = {}): RegisterRequest[] =>
  localities.map((at, i) => web(i + 1, { ...(at !== undefined && { at }), ...changes[i + 1] }))
const question = (name = 'web.service', type: 'A' | 'AAAA' | 'SRV' = 'A') =>
  ({ name: `${name}.consul`, type, edns: 4096 }) as const
const node = { prefer: { '*': 'node' } } as const
const zone = { prefer: { '*': 'zone' } } as const
const down = { status: 'critical' }

void t.test('address answers have the nearest group that has enough healthy instances', async t => {
  const backup = { service: { priority: 2 } }
  const cases: [string, DnsChanges, Record<number, Sample>, string][] = [
    ['off by default', agent(), {}, '1 2 3 4 5'],
    ['node', agent(node), {}, '1'],
    ['node, then zone', agent(node), { 1: down }, '2'],
    ['zone, in the same region only', agent(zone), {}, '1 2'],
    ['zone, then region', agent(zone), { 1: down, 2: down }, '3'],
    ['region, then all', agent(zone), { 1: down, 2: down, 3: down }, '4 5'],
    ['a warning is healthy', agent(node), { 1: { status: 'warning' } }, '1'],
    ['except with only_passing', agent({ ...node, onlyPassing: true }), { 1: { status: 'warning' } }, '2'],
    ['a remote primary beats a local backup', agent(node), { 1: backup, 2: backup, 3: backup }, '4 5'],
    ['a minimum of two', agent({ ...node, preferMinInstances: { web: 2 } }), {}, '1 2'],
    ['a minimum of three', agent({ ...zone, preferMinInstances: { 'w*': 3 } }), {}, '1 2 3'],
    ['a minimum that nothing meets', agent({ ...zone, preferMinInstances: { '*': 9 } }), {}, '1 2 3 4 5'],
    ['off for one name', agent({ prefer: { '*': 'zone', 'web': 'off' } }), {}, '1 2 3 4 5'],
    ['the longest prefix wins', agent({ prefer: { '*': 'off', 'we*': 'node', 'w*': 'zone' } }), {}, '1'],
    [
      "a service's locality replaces its node's",
      agent(zone),
      { 2: { service: { locality: localityOf('eu') } }, 4: { service: { locality: localityOf('eu/a') } } },
      '1 4',
    ],
    ['an agent with only a region', agent(zone, 'eu'), { 3: { at: 'eu' } }, '1 2 3'],
    ['an agent without a locality has no zone', agent(zone, ''), {}, '1 2 3 4 5'],
    ['but it has a node', agent(node, ''), {}, '1'],
    ['an unusable address does not count', agent(node), { 1: { service: { address: 'http://x/' } } }, '2'],
    ['a host name does', agent(node), { 1: { service: { address: 'a.example' } } }, 'a.example'],
  ]
  for (const [title, settings, changes, expected] of cases) {
    const dns = await startDns(t, { settings, entries: fleet(changes) })
    t.equal(shortAnswer(await dns.query(question())), expected, title)
  }
})

void t.test('the preference follows the tag and the address family, and leaves SRV answers whole', async t => {
  const tagged = { service: { tags: ['v2'] } }
  const entries = fleet({ 3: tagged, 4: tagged, 5: { service: { address: '2001:db8::5' } } })
  const dns = await startDns(t, { settings: agent(node), entries })
  t.equal(shortAnswer(await dns.query(question('v2.WEB.service'))), '3')
  t.equal(shortAnswer(await dns.query(question('web.service.dc1'))), '1')
  t.equal(shortAnswer(await dns.query(question('web.service', 'AAAA'))), '2001:db8::5')
  t.equal((await dns.query(question('web.service', 'SRV'))).answers.length, 5)
})

void t.test('there is no preference in another datacenter, nor in a prepared query with Near', async t => {
  const catalog = await openCatalog(t, fleet())
  await catalog.execute(createQuery(queryData({ id: queryId(1), name: 'plain' })))
  await catalog.execute(createQuery(queryData({ id: queryId(2), name: 'sorted', service: { near: 'n4' } })))
  const queries = preparedQueries({ catalog, datacenter: 'dc1', nodeName: 'n1', random: newRandom() })
  const dns = await startDns(t, { settings: agent(zone), remote: () => catalog, queries })
  t.equal(shortAnswer(await dns.query(question('web.service.dc2'))), '1 2 3 4 5')
  t.equal(shortAnswer(await dns.query(question('plain.query'))), '1 2')
  t.equal(shortAnswer(await dns.query(question('sorted.query'))), '1 2 3 4 5')
})

void t.test('a cached answer is dropped when the preference or a locality changes', async t => {
  const dns = await startDns(t, { settings: agent(zone), entries: fleet() })
  const thrice = async (): Promise<string[]> => [
    ...new Set(
      [await dns.query(question()), await dns.query(question()), await dns.query(question())].map(shortAnswer),
    ),
  ]
  t.strictSame(await thrice(), ['1 2'])
  await dns.register(web(3, { at: 'eu/a' }))
  t.strictSame(await thrice(), ['1 2 3'])
  dns.update(agent(node))
  t.strictSame(await thrice(), ['1'])
})

void t.test('the preference applies before a large service is sampled, and to readable instances only', async t => {
  const entries = [...fleet(), ...Array.from({ length: 1000 }, (_, i) => web(i + 6, { at: 'us/a' }))]
  const access = { epoch: 0, node: (name: string) => name !== 'n1', service: () => true }
  const dns = await startDns(t, { settings: agent(node), entries, access })
  for (const name of ['web', 'Web', 'wEb', 'weB', 'WEb', 'WEB'])
    t.equal(shortAnswer(await dns.query(`${name}.service.consul`)), '2')
})
