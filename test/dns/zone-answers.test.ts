import { decode } from 'dns-packet'
import t from 'tap'
import { systemClock } from '../../src/lib/async/clock.js'
import type { RegisterRequest } from '../../src/catalog/index.js'
import { EmptyArray } from '../support/empty.js'
import { encodeQuestion, exchangeUdp } from './support/dns-client.js'
import { startDns } from './support/fixture.js'

const server = (i: number, status = 'passing'): RegisterRequest => ({
  node: `s${i}`,
  address: `10.0.0.${i}`,
  service: { id: 'consul', name: 'consul', port: 8300 },
  checks: [{ name: 'serfHealth', status }],
})

void t.test('an NS answer lists at most three healthy servers, with their addresses', async t => {
  const dns = await startDns(t, {
    entries: [server(1), server(2, 'critical'), server(3), server(4), server(5), { ...server(6), node: 'not a name' }],
  })
  const ns = await dns.query({ name: 'consul', type: 'NS' })
  t.equal(ns.answers.length, 3)
  t.equal(ns.additionals.length, 3)
  t.notOk(ns.answers.some(answer => /s2|not a name/.test(answer)))
  const soa = await dns.query({ name: 'consul', type: 'SOA' })
  t.strictSame(soa.answers, ['consul 0 SOA ns.consul hostmaster.consul 3600 600 86400 0'])
  t.equal(soa.authorities.length, 3)
})

void t.test('below the domain, an SOA, NS or TXT question gets no records of another name or type', async t => {
  const dns = await startDns(t, { entries: [{ ...server(1), service: { id: 'web', name: 'web', tags: ['v1'] } }] })
  const negative = { aa: true, answers: EmptyArray, authorities: [/^consul 0 SOA /] }
  for (const type of ['SOA', 'NS', 'TXT'] as const) {
    for (const labels of ['web.service', 'v1.web.service', '_web._tcp', 'service', 'dc1', 's1.node'])
      t.match(await dns.query({ name: `${labels}.consul`, type }), { ...negative, rcode: 'NOERROR' }, labels)
    t.match(await dns.query({ name: 'db.service.consul', type }), { ...negative, rcode: 'NXDOMAIN' }, type)
  }
})

void t.test('with no servers in the catalog, an NS query gets an empty answer with the SOA record', async t => {
  const dns = await startDns(t)
  const ns = await dns.query({ name: 'consul', type: 'NS' })
  t.match(ns, { rcode: 'NOERROR', answers: EmptyArray, authorities: [/SOA/] })
})

void t.test('the TTL of a negative DNS answer is soa.min_ttl if set, else 1 s with EDNS and 0 without', async t => {
  const dns = await startDns(t, { entries: [{ node: 'a', address: '10.0.0.1', service: { id: 'web', name: 'web' } }] })
  const soa = async (edns: number, name = 'nope.service.consul', type: 'A' | 'AAAA' = 'A'): Promise<string> =>
    (await dns.query({ name, type, edns })).authorities.join()
  t.equal(await soa(1232), 'consul 1 SOA ns.consul hostmaster.consul 3600 600 86400 1')
  t.equal(await soa(0), 'consul 0 SOA ns.consul hostmaster.consul 3600 600 86400 0')
  t.match(await soa(1232, 'web.service.consul', 'AAAA'), /^consul 1 SOA/)
  t.match(await soa(1232, 'a.node.consul', 'AAAA'), /^consul 1 SOA/)
  for (const minTtl of [0, 30]) {
    dns.update({ dns: { soa: { refresh: 1, retry: 2, expire: 3, minTtl } } })
    for (const edns of [0, 1232])
      t.equal(await soa(edns), `consul ${minTtl} SOA ns.consul hostmaster.consul 1 2 3 ${minTtl}`)
  }
})

void t.test('with alt_domain set, the SOA record names the domain that was queried', async t => {
  const dns = await startDns(t, { settings: { altDomain: 'test.example' } })
  t.match((await dns.query('nope.service.test.example')).authorities, [
    /^test\.example 0 SOA ns\.test\.example hostmaster\.test\.example/,
  ])
  t.match((await dns.query('nope.service.consul')).authorities, [/^consul 0 SOA/])
})

void t.test('with consul_version 1.21, SRV and NS targets are in the domain of the question', async t => {
  const entries = [
    { node: 'n', address: '10.0.0.1', service: { id: 'consul', name: 'consul' } },
    { node: 'n', address: '10.0.0.1', service: { id: 'db', name: 'db', address: '10.0.0.9' } },
  ]
  for (const [consulVersion, queried, expected] of [
    ['1.10', 'test.example', 'consul'],
    ['1.21', 'test.example', 'test.example'],
    ['1.21', 'consul', 'consul'],
  ] as const) {
    const dns = await startDns(t, { entries, settings: { consulVersion, altDomain: 'test.example' } })
    for (const [name, type, target] of [
      [`consul.service.${queried}`, 'SRV', `n.node.dc1.${expected}`],
      [`_db._tcp.${queried}`, 'SRV', `0a000009.addr.dc1.${expected}`],
      [queried, 'NS', `n.node.dc1.${expected}`],
    ] as const) {
      const { answers, additionals } = await dns.query({ name, type })
      t.strictSame([answers[0]?.split(' ').at(-1), additionals[0]?.split(' ')[0]], [target, target], name)
    }
  }
})

void t.test('a reverse DNS lookup returns the node or service that has the address', async t => {
  const dns = await startDns(t, {
    entries: [
      { node: 'n', address: '2001:DB8::6', service: { id: 'web', name: 'web', address: '10.0.0.9' } },
      { node: 'm', address: '10.0.0.1', taggedAddresses: { lan_ipv6: '2001:db8::1' } },
    ],
  })
  const reverse = (address: string): string => `${address.split('.').reverse().join('.')}.in-addr.arpa`
  t.strictSame((await dns.query({ name: reverse('10.0.0.9'), type: 'PTR' })).answers, [
    '9.0.0.10.in-addr.arpa 0 PTR web.service.dc1.consul',
  ])
  t.strictSame((await dns.query({ name: reverse('10.0.0.1'), type: 'A' })).answers, [
    '1.0.0.10.in-addr.arpa 0 PTR m.node.dc1.consul',
  ])
  t.match((await dns.query({ name: `6.${'0.'.repeat(23)}8.b.d.0.1.0.0.2.ip6.arpa`, type: 'PTR' })).answers, [
    / PTR n\.node\.dc1\.consul$/,
  ])
  t.match(await dns.query({ name: reverse('10.0.0.2'), type: 'PTR' }), { rcode: 'SERVFAIL', ra: true, aa: false })
  const current = await startDns(t, { settings: { consulVersion: '1.21' } })
  t.match(await current.query({ name: reverse('10.0.0.2'), type: 'PTR' }), {
    rcode: 'NXDOMAIN',
    authorities: [/ SOA /],
  })
  const rcodeOf = async (name: string) => (await current.query({ name, type: 'PTR' })).rcode
  for (const parent of ['', 'in-addr.', '10.in-addr.', '0.0.10.IN-ADDR.', 'ip6.', '8.b.d.0.1.0.0.2.ip6.'])
    t.equal(await rcodeOf(`${parent}arpa`), 'NOERROR', parent)
  for (const other of ['home', '256.in-addr', 'x.10.in-addr', '1.2.0.0.10.in-addr', '10.ip6', `${'0.'.repeat(32)}ip6`])
    t.equal(await rcodeOf(`${other}.arpa`), 'NXDOMAIN', other)
  await dns.register({ node: 'late', address: '10.0.0.2' })
  t.match(await dns.query({ name: reverse('10.0.0.2'), type: 'PTR' }), {
    rcode: 'NOERROR',
    aa: true,
    answers: [/late/],
  })
})

void t.test('a domain under .arpa has the same DNS names as any other, and reverse lookups still work', async t => {
  const entries = [
    { node: 'n', address: '10.0.0.1', service: { id: 'web', name: 'web' } },
    { node: 'alias', address: 'n.node.consul.home.arpa' },
  ]
  for (const settings of [{ domain: 'consul.home.arpa' }, { altDomain: 'consul.home.arpa' }]) {
    const dns = await startDns(t, { entries, settings })
    t.strictSame((await dns.query('web.service.consul.home.ARPA')).answers, [
      'web.service.consul.home.ARPA 0 A 10.0.0.1',
    ])
    t.match((await dns.query('alias.node.consul.home.arpa')).answers, [/ CNAME /, / A 10\.0\.0\.1$/])
    t.match(await dns.query('db.service.consul.home.arpa'), { rcode: 'NXDOMAIN', authorities: [/^consul\.home\.arpa/] })
  }
  for (const domain of ['consul.home.arpa', 'arpa']) {
    const dns = await startDns(t, { entries, settings: { domain } })
    t.strictSame((await dns.query({ name: '1.0.0.10.in-addr.arpa', type: 'PTR' })).answers, [
      `1.0.0.10.in-addr.arpa 0 PTR n.node.dc1.${domain}`,
    ])
  }
})

void t.test('a node resolves in DNS by its ID or a unique ID prefix', async t => {
  const id = '5f0d9fc2-8f3c-4f6a-9d5a-6f6cf6c1f3a1'
  const dns = await startDns(t, { entries: [{ node: 'n', id, address: '10.0.0.1' }] })
  for (const name of [id, id.toUpperCase(), id.slice(0, 8)])
    t.strictSame((await dns.query(`${name}.node.consul`)).answers, [`${name}.node.consul 0 A 10.0.0.1`])
  await dns.register({ node: 'm', id: `${id.slice(0, 8)}-0000-4f6a-9d5a-6f6cf6c1f3a1`, address: '10.0.0.2' })
  t.equal((await dns.query(`${id.slice(0, 8)}.node.consul`)).rcode, 'NXDOMAIN', 'the prefix is now ambiguous')
})

void t.test('node metadata is served as DNS TXT records, escaped as in RFC 1464', async t => {
  const long = 'v'.repeat(300)
  const dns = await startDns(t, {
    entries: [{ node: 'n', address: '10.0.0.1', meta: { 'a=b': 'c`d=e', ' lead ': 'x', 'rfc1035-a': 'plain', long } }],
  })
  const { answers } = await dns.query({ name: 'n.node.consul', type: 'TXT', edns: 4096 })
  t.strictSame(
    answers.map(answer => (JSON.parse(answer.slice('n.node.consul 0 TXT '.length)) as string[]).join('')).sort(),
    ['` lead` =x', 'a`=b=c``d=e', `long=${long}`, 'plain'],
  )
})

void t.test('a DNS name HEX.addr.consul resolves to the IP address that it encodes', async t => {
  const dns = await startDns(t)
  const table = [
    ['c0000201.addr.consul', 'A', 'NOERROR', 1],
    ['c0000201.addr.consul', 'ANY', 'NOERROR', 1],
    ['c0000201.addr.consul', 'AAAA', 'NOERROR', 0],
    ['c00002.addr.consul', 'A', 'NOERROR', 0],
    ['c00002zz.addr.consul', 'A', 'NXDOMAIN', 0],
    ['c0000201a.addr.consul', 'A', 'NXDOMAIN', 0],
    ['20010db8000000000000000000000001.addr.consul', 'AAAA', 'NOERROR', 1],
  ] as const
  for (const [name, type, rcode, count] of table)
    t.match(await dns.query({ name, type }), { rcode, aa: true, answers: { length: count } }, `${name} ${type}`)
  t.strictSame((await dns.query({ name: 'c0000201.addr.consul', type: 'AAAA' })).additionals, [
    'c0000201.addr.consul 0 A 192.0.2.1',
  ])
})

void t.test('the DNS server rejects zone transfers as not implemented', async t => {
  const dns = await startDns(t)
  t.match(await dns.query({ name: 'consul', type: 'AXFR', transport: 'tcp' }), { rcode: 'NOTIMP', answers: EmptyArray })
})

void t.test('cached DNS answers expire by monotonic time, even if the wall clock jumps', async t => {
  let wall = 2_000_000_000_000
  let elapsed = 0
  const clock = {
    now: () => wall,
    monotonic: () => elapsed,
    after: (delay: number, run: () => void) => systemClock.after(delay, run),
  }
  const dns = await startDns(t, { clock })
  const serial = async (name = 'consul'): Promise<number | undefined> => {
    const { answers = [], authorities = [] } = decode(
      await exchangeUdp(dns.port, encodeQuestion({ name, type: 'SOA' })),
    )
    return [...answers, ...authorities].flatMap(one => (one.type === 'SOA' ? (one.data.serial ?? []) : []))[0]
  }
  t.equal(await serial(), wall / 1000)
  // The wall clock is set back by a day.
  wall -= 86_400_000
  elapsed += 2_000
  t.equal(await serial(), wall / 1000)
  for (let second = 0; second < 5; second++) {
    wall += 1000
    elapsed += 1000
    for (let time = 0; time < 3; time++) t.equal(await serial('absent.service.consul'), wall / 1000)
  }
})

void t.test('a DNS name that only has names below it is not NXDOMAIN (RFC 8020)', async t => {
  const service = { id: 'web', name: 'web', tags: ['v1.2'] }
  const dns = await startDns(t, { entries: [{ node: 'a.example.com', address: '10.0.0.1', service }] })
  const empty =
    'dc1 service node query addr service.dc1 node.DC1 _tcp _tcp.dc1 _tcp.service _web._tcp 2.web.service com.node example.com.node.dc1'
  for (const name of ['consul', ...empty.split(' ').map(labels => `${labels}.consul`)])
    t.match(await dns.query(name), { rcode: 'NOERROR', aa: true, answers: EmptyArray, authorities: [/SOA/] }, name)
  const absent = 'dc9 service.dc9 dc1.dc1 service.dc1.dc1 db.service _db._tcp _db._tcp.service v1.web.service org.node'
  for (const labels of absent.split(' ')) t.match(await dns.query(`${labels}.consul`), { rcode: 'NXDOMAIN' }, labels)
})
