import t from 'tap'
import type { RegisterRequest } from '../../src/catalog/index.js'
import type { Reply } from './support/dns-client.js'
import { openCatalog, startDns } from './support/fixture.js'

const web = (n: number, service: RegisterRequest['service'] = {}, status = 'passing'): RegisterRequest => ({
  node: `n${n}`,
  address: `10.0.${n >> 8}.${n & 255}`,
  service: { name: 'web', ...service },
  checks: [{ name: 'c', status, serviceId: 'web' }],
})

const ports = (named: Record<string, number>) =>
  Object.entries(named).map(([name, port], at) => ({ name, port, default: at === 0 }))

/** The data of each record, or the status if there is none. */
const data = ({ answers, rcode }: Reply): string =>
  answers.map(answer => answer.split(' ').slice(3).join(' ').replace('.node.dc1.consul', '')).join(', ') || rcode

void t.test("a DNS name can select a service's named port and a datacenter", async t => {
  const dns = await startDns(t, {
    entries: [
      web(1, { ports: ports({ http: 80, Metrics: 9090, query: 81 }), tags: ['v2'] }),
      web(2, { port: 82 }),
      web(3, { port: 83, tags: ['_admin._tcp'] }),
      web(4, { ports: ports({ http: 84, admin: 7000 }) }),
      web(5, { ports: ports({ http: 85, metrics: 9095 }) }, 'critical'),
      { node: 'n6', address: '10.0.0.6', service: { name: 'port', port: 86, tags: ['a.service.b'] } },
    ],
  })
  const all = '1 1 80 n1, 1 1 82 n2, 1 1 83 n3, 1 1 84 n4'
  const cases = [
    ['web.service', 'SRV', all],
    ['web.service.metrics.port', 'SRV', '1 1 9090 n1'],
    ['web.service.metrics.port', 'A', '10.0.0.1'],
    ['web.service.http.port.dc1', 'SRV', '1 1 80 n1, 1 1 84 n4'],
    ['v2.web.service.http.port.dc1.dc', 'SRV', '1 1 80 n1'],
    ['_web._tcp.service.METRICS.port', 'SRV', '1 1 9090 n1'],
    ['web.service.query.port', 'SRV', '1 1 81 n1'],
    ['web.service.absent.port', 'SRV', 'NXDOMAIN'],
    ['web.service.http.port.dc2', 'SRV', 'NXDOMAIN'],
    ['_metrics._tcp.web.service', 'SRV', '1 1 9090 n1'],
    ['_http._udp.v2.web.service.dc1', 'SRV', '1 1 80 n1'],
    ['_admin._tcp.web.service', 'SRV', '1 1 7000 n4, 1 1 83 n3'],
    ['_absent._tcp.web.service', 'SRV', 'NXDOMAIN'],
    ['a.service.b.port.service', 'SRV', '1 1 86 n6'],
    ['web.service.dc1.dc', 'SRV', all],
    ['_web._tcp.service.dc1.dc', 'SRV', all],
    ['_web._tcp.dc1.dc', 'SRV', all],
    ['n2.node.dc1.dc', 'A', '10.0.0.2'],
    ['web.service.dc2.dc', 'A', 'NXDOMAIN'],
    ['web.service.dc1.ns', 'A', 'NXDOMAIN'],
    ...['dc', 'dc1.dc', 'node.dc1.dc', 'port', 'port.dc1', 'port.dc1.dc', 'http.port', 'service.http.port.dc1']
      .concat('_tcp.web.service', '_tcp.v2.web.service', '_tcp.query', '_tcp.service.http.port')
      .map(name => [name, 'A', 'NOERROR'] as const),
    ...['dc2.dc', 'port.dc2', 'node.http.port', '_tcp.port.service'].map(name => [name, 'A', 'NXDOMAIN'] as const),
  ] as const
  for (const [name, type, expected] of cases)
    t.equal(data(await dns.query({ name: `${name}.consul`, type, edns: 4096 })), expected, `${type} ${name}`)
})

void t.test('a prepared query resolves in DNS by its RFC 2782 name, _name._tcp.query.consul', async t => {
  const catalog = await openCatalog(t, [web(1, { port: 81 }), web(2, { port: 82 })])
  const instances = catalog.health.instances('web')
  const known = new Map([
    ['geo', instances.slice(0, 1)],
    ['_geo._tcp', []],
    ['both', instances.slice(0, 1)],
    ['_both._tcp', instances.slice(1)],
  ])
  const resolve = async (name: string) => {
    const found = known.get(name)
    return found && { instances: found, ttl: undefined }
  }
  const dns = await startDns(t, { queries: { resolve } })
  const srv = async (name: string): Promise<string> => data(await dns.query({ name, type: 'SRV' }))
  t.equal(await srv('_geo._tcp.query.consul'), '1 1 81 n1')
  t.equal(await srv('_geo._udp.query.dc1.consul'), '1 1 81 n1')
  t.equal(await srv('_both._tcp.query.consul'), '1 1 82 n2', 'a query that matches the whole name comes first')
  t.equal(await srv('_absent._tcp.query.consul'), 'NXDOMAIN')
})

void t.test('DNS address answers list only the healthy instances with the lowest priority value', async t => {
  const cases = [
    [[web(1), web(2, { priority: 2 })], '10.0.0.1'],
    [[web(1), web(2, { priority: 0 }), web(3, { priority: 0 })], '10.0.0.2, 10.0.0.3'],
    [[web(1, {}, 'critical'), web(2, { priority: 2 }), web(3, { priority: 3 })], '10.0.0.2'],
    [[web(1, {}, 'warning'), web(2, { priority: 2 })], '10.0.0.1'],
    [[web(1, { address: 'fd00::1' }), web(2, { priority: 2 })], 'NOERROR'],
  ] as const
  for (const [entries, expected] of cases)
    t.equal(data(await (await startDns(t, { entries })).query('web.service.consul')), expected)
})

void t.test("SRV records carry the instance's priority, and truncation drops the least preferred first", async t => {
  const backups = Array.from({ length: 600 }, (_, n) => web(n + 10, { priority: 9, tags: ['spare'] }))
  const dns = await startDns(t, { entries: [...backups, web(1, { priority: 2 }), web(2, { priority: 0 })] })
  for (let round = 0; round < 10; round++) {
    const { ordered } = await dns.query({ name: 'web.service.consul', type: 'SRV' })
    t.strictSame(
      ordered.map(answer => answer.split(' ')[3]),
      ['0', '2', '9'],
    )
  }
  t.equal((await dns.query('spare.web.service.consul')).answers.length, 3, 'priority applies among tagged instances')
})

void t.test('a stored instance whose port does not fit an SRV record has only its address', async t => {
  const dns = await startDns(t, { entries: [web(1, { port: 65535 }), web(2, { port: 99999 }), web(3, { port: -1 })] })
  t.equal(data(await dns.query({ name: 'web.service.consul', type: 'SRV' })), '1 1 65535 n1')
  t.equal(data(await dns.query({ name: 'web.service.consul', type: 'A' })), '10.0.0.1, 10.0.0.2, 10.0.0.3')
})
