// Runs one table of lookups through every resolver of docs/finding-services.md that runs on Linux.
import { setTimeout as delay } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { lookup, type Client } from './clients.js'
import { Deployment } from './deployment.js'
import { resolvers, upstream } from './resolvers.js'

type Result = string | RegExp

/** `except` names the resolvers with another result. The manual lists these in "Differences between resolvers". */
type Row = readonly [
  name: string,
  clients: readonly Client[],
  expected: Result,
  except?: readonly [resolvers: readonly string[], expected: Result],
]

const libraries = ['glibc', 'musl'] as const
const addressClients = ['A', ...libraries] as const
const binds = ['BIND', 'BIND with a delegation']
/** These pass each query and its answer on unchanged. */
const relays = ['the agent', 'dnsmasq', 'CoreDNS']

const table = {
  large: [
    ['large.service', ['A'], '500 records'],
    ['large.service', ['SRV'], '500 records', [['systemd-resolved'], /^(?:500 records|timeout)$/]],
    ['large.service', ['glibc'], '500 records', [relays, '3 records']],
    ['large.service', ['musl'], /^\d+ records$/, [['Unbound'], /^(?:\d+ records|failed)$/]],
  ],
  limited: [['large.service', libraries, '15 records', [relays, '3 records']]],
  ipv6: [
    ['six.service', ['AAAA', ...libraries], 'fd00::6'],
    ['six.service', ['A'], 'NOERROR'],
    ['dual.service', libraries, '10.1.0.2 fd00::7'],
  ],
  otherTypes: [
    ['web.service', ['TXT', 'SOA', 'NS'], 'NOERROR'],
    ['absent.service', ['TXT', 'SOA', 'NS'], 'NXDOMAIN'],
    ['v1.web.service.dc1', addressClients, '10.1.0.1'],
    ['_web._tcp.service', ['SRV'], '1000'],
  ],
  withoutRecursors: [
    ['hosted.service', ['A'], '192.0.2.7', [relays, 'NOERROR']],
    ['hosted.service', libraries, '192.0.2.7', [relays, 'failed']],
    ['hosted.service', ['SRV'], '1000'],
  ],
  hostNames: [
    ['hosted.service', addressClients, '192.0.2.7'],
    ['v1.hosted.service', addressClients, '192.0.2.7'],
    ['hosted.service', ['SRV'], '1000'],
    ['mixed.service', ['AAAA'], 'NOERROR'],
    ['mixed.service', addressClients, '10.1.0.3'],
    ['mixed.service', ['SRV'], '1000 1001'],
  ],
  cachedHostNames: [
    ['hosted-ttl.service', addressClients, '192.0.2.7'],
    ['hosted-ttl.service', ['SRV'], '1000', [binds, 'NOERROR']],
    ['_hosted-ttl._tcp.service', ['SRV'], '1000'],
    ['mixed-ttl.service', ['AAAA'], 'NOERROR'],
    ['mixed-ttl.service', addressClients, '10.1.0.3', [[...binds, 'dnsmasq'], '192.0.2.7']],
    ['mixed-ttl.service', ['SRV'], '1000 1001', [binds, 'NOERROR']],
  ],
  failover: [
    ['db.query', addressClients, '10.3.0.1'],
    ['db.query', ['SRV'], '1000'],
  ],
  absent: [
    ['late.service', ['A'], 'NXDOMAIN'],
    ['late.service', libraries, 'failed'],
  ],
  appeared: [['late.service', addressClients, '10.1.0.9']],
  outage: [['web.service', ['A'], /^(?:SERVFAIL|REFUSED|timeout)$/]],
  recovered: [
    ['web.service', addressClients, '10.1.0.1'],
    ['dual.service', ['AAAA'], 'fd00::7'],
  ],
} satisfies Record<string, readonly Row[]>

/** After an outage of this length, an Unbound with default settings ignores the agent for minutes. */
const outageMs = 240_000

t.test('lookups through each resolver give the same results as at the agent', async t => {
  const deployment = await Deployment.start(t)

  /** Runs the rows in their order, since a lookup may leave records in the resolver's cache. */
  async function verify(t: Test, rows: readonly Row[]): Promise<void> {
    for (const resolver of resolvers)
      for (const [name, clients, expected, except] of rows)
        for (const client of clients) {
          const found = await lookup(deployment.machine, resolver.address, client, `${name}.consul`)
          const wanted = except?.[0].includes(resolver.name) === true ? except[1] : expected
          const label = `${resolver.name}: ${client} ${name}: ${found}`
          if (typeof wanted === 'string') t.equal(found, wanted, label)
          else t.match(found, wanted, label)
        }
  }

  async function waitForAll(name: string, expected: string): Promise<void> {
    for (const resolver of resolvers) await deployment.waitFor(resolver.address, name, expected, resolver.name)
  }

  await t.test('a service has 500 instances', t => verify(t, table.large))
  await t.test('instances have IPv6 addresses', t => verify(t, table.ipv6))
  await t.test('a lookup has another type, or a longer name', t => verify(t, table.otherTypes))
  await t.test('an instance has a host name, and the agent has no recursors', t => verify(t, table.withoutRecursors))
  await deployment.configure('recursors.json', { recursors: [upstream] })
  await t.test('instances have host names and addresses', t => verify(t, table.hostNames))
  await t.test('instances have host names and addresses, and a TTL', t => verify(t, table.cachedHostNames))
  await t.test('a query fails over to a datacenter that is 120 ms away', async t => {
    await deployment.setDistance(120)
    await verify(t, table.failover)
  })
  await t.test('an answer takes 700 ms', async t => {
    await deployment.setDistance(700)
    await verify(t, table.failover)
  })
  await deployment.setDistance(0)
  await t.test('a name appears after NXDOMAIN', async t => {
    await verify(t, table.absent)
    await deployment.configure('late.json', { service: { name: 'late', address: '10.1.0.9' } })
    await waitForAll('late.service.consul', '10.1.0.9')
    await verify(t, table.appeared)
  })
  await t.test('the agents return after an outage', async t => {
    await deployment.stopAgents()
    await delay(outageMs)
    await verify(t, table.outage)
    await deployment.startAgents()
    await waitForAll('web.service.consul', '10.1.0.1')
    await verify(t, table.recovered)
  })
  await t.test('a_record_limit makes the addresses of 500 instances fit for musl', async t => {
    await deployment.configure('limit.json', { dns_config: { a_record_limit: 15 } })
    await verify(t, table.limited)
  })
})
