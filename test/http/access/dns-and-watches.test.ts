import t from 'tap'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { watchTypes } from '../../../src/model/consumers/watch-types.js'
import type { ParsedName } from '../../../src/dns/names.js'
import { watchPlan } from '../../../src/consumers/watch/plan.js'
import { queryDns, type Question } from '../../dns/support/dns-client.js'
import { addToken } from '../../acl/store/requests.js'
import { startDnsOf } from './dns-of.js'
import { allBut, only } from './holders.js'
import { ids, startWorld, type World } from './world.js'

/** Secrets that must see nothing, by label: empty, unknown, expired, and lacking each one of the permissions. */
async function others(
  { catalog, holder }: World,
  permissions: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const { secret: expired } = await addToken(catalog, { expirationTtl: milliseconds(3_600_000) })
  const lacking = permissions.map(async right => [`lacks ${right}`, await holder(allBut(right))] as const)
  return new Map([['nobody', ''], ['unknown', ids.unknown], ['expired', expired], ...(await Promise.all(lacking))])
}

interface DnsCase {
  readonly dnsQuery: Question
  /** The permissions that the DNS token needs. If empty, every query is answered. */
  readonly requires: readonly string[]
  /** Matches the answer if the token has those permissions. */
  readonly shows: RegExp
}

/** Cases for each kind of DNS name. The type makes a missing kind a compile error. */
const dnsNames: Readonly<Record<ParsedName['kind'], readonly DnsCase[]>> = {
  service: [
    {
      dnsQuery: { name: 'web.service.consul' },
      requires: ['node:read box', 'service:read web'],
      shows: /192\.0\.2\.1/,
    },
  ],
  node: [{ dnsQuery: { name: 'box.node.consul' }, requires: ['node:read box'], shows: /192\.0\.2\.1/ }],
  query: [
    { dnsQuery: { name: 'geo.query.consul' }, requires: ['node:read box', 'service:read web'], shows: /192\.0\.2\.1/ },
  ],
  reverse: [
    { dnsQuery: { name: '1.2.0.192.in-addr.arpa', type: 'PTR' }, requires: ['node:read box'], shows: /box\.node/ },
  ],
  // The name encodes the address.
  address: [{ dnsQuery: { name: 'c0000201.addr.consul' }, requires: [], shows: /192\.0\.2\.1/ }],
  apex: [{ dnsQuery: { name: 'consul', type: 'SOA' }, requires: [], shows: /SOA/ }],
  transfer: [{ dnsQuery: { name: 'consul', type: 'AXFR' }, requires: [], shows: /^/ }],
  unknown: [{ dnsQuery: { name: 'what.consul' }, requires: [], shows: /NXDOMAIN/ }],
  outside: [{ dnsQuery: { name: 'example.com' }, requires: [], shows: /REFUSED/ }],
}

void t.test('every kind of DNS lookup returns only what the DNS token may read', async t => {
  const world = await startWorld(t)
  let secret = ''
  const port = await startDnsOf(t, world.catalog, () => secret)
  const lookup = async (dnsQuery: Question): Promise<string> => {
    const { packet: _packet, ...reply } = await queryDns(port, dnsQuery)
    return JSON.stringify(reply)
  }
  for (const [kind, cases] of Object.entries(dnsNames))
    for (const { dnsQuery, requires, shows } of cases) {
      for (const [who, given] of await others(world, requires)) {
        secret = given
        const text = await lookup(dnsQuery)
        if (requires.length > 0) t.notMatch(text, shows, `${kind}: ${who}`)
        else if (who === 'nobody') t.match(text, shows, `${kind}: ${who}`)
      }
      secret = await world.holder(only(requires))
      t.match(await lookup(dnsQuery), shows, `${kind}: with only the required permissions`)
    }
})

interface Watched {
  readonly written: Readonly<Record<string, unknown>>
  readonly requires: readonly string[]
  readonly shows: RegExp
}

const watched: Readonly<Record<string, Watched>> = {
  key: { written: { key: 'app/key' }, requires: ['key:read app/key'], shows: /app\/key/ },
  keyprefix: { written: { prefix: 'app/' }, requires: ['key:read app/key'], shows: /app\/key/ },
  services: { written: {}, requires: ['service:read web'], shows: /web/ },
  nodes: { written: {}, requires: ['node:read box'], shows: /box/ },
  service: { written: { service: 'web' }, requires: ['node:read box', 'service:read web'], shows: /web-1/ },
  checks: { written: { state: 'any' }, requires: ['node:read box', 'service:read web'], shows: /"up"/ },
  event: { written: { name: 'deploy' }, requires: ['event:read deploy'], shows: /deploy/ },
  agent_service: { written: { service_id: 'api-1' }, requires: ['service:read api'], shows: /api-1/ },
}

void t.test('every type of watch returns only what its ACL token may read', async t => {
  t.strictSame(Object.keys(watched).sort(), Object.keys(watchTypes).sort(), 'every watch type has a case')
  const world = await startWorld(t)
  const { signal } = new AbortController()
  for (const [type, { written, requires, shows }] of Object.entries(watched)) {
    const see = async (token: string): Promise<string> => {
      const origin = { file: 'watches.json', line: 1, column: 1 }
      const { query } = watchPlan({ written: { type, ...written, token, args: ['true'] }, origin })
      const { body, status } = await world.server.get(query.path, signal)
      return status === 200 ? body : ''
    }
    for (const [who, token] of await others(world, requires)) t.notMatch(await see(token), shows, `${type}: ${who}`)
    t.match(await see(await world.holder(only(requires))), shows, `${type}: with only the required permissions`)
  }
})
