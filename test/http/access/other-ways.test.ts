import t from 'tap'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { watchTypes } from '../../../src/consumers/model/watch-types.js'
import type { NamedQuestion } from '../../../src/dns/names.js'
import { watchPlan } from '../../../src/consumers/watch/plan.js'
import { ask, type Question } from '../../dns/support/dns-client.js'
import { addToken } from '../../acl/store/requests.js'
import { startDnsOf } from './dns-of.js'
import { allBut, only } from './holders.js'
import { ids, startWorld, type World } from './world.js'

/** Secrets of everybody who is to see nothing: of no token, and of tokens that lack one of the rights. */
async function others({ catalog, holder }: World, rights: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const { secret: expired } = await addToken(catalog, { expirationTtl: milliseconds(3_600_000) })
  const lacking = rights.map(async right => [`lacks ${right}`, await holder(allBut(right))] as const)
  return new Map([['nobody', ''], ['unknown', ids.unknown], ['expired', expired], ...(await Promise.all(lacking))])
}

interface Asked {
  readonly question: Question
  /** What the token of DNS needs; none: everybody is answered. */
  readonly takes: readonly string[]
  /** In the answer, for those who have that. */
  readonly shows: RegExp
}

/** Each kind of name: the compiler asks for new ones. */
const dnsNames: Readonly<Record<NamedQuestion['kind'], readonly Asked[]>> = {
  service: [
    { question: { name: 'web.service.consul' }, takes: ['node:read box', 'service:read web'], shows: /192\.0\.2\.1/ },
  ],
  node: [{ question: { name: 'box.node.consul' }, takes: ['node:read box'], shows: /192\.0\.2\.1/ }],
  query: [
    { question: { name: 'geo.query.consul' }, takes: ['node:read box', 'service:read web'], shows: /192\.0\.2\.1/ },
  ],
  reverse: [
    { question: { name: '1.2.0.192.in-addr.arpa', type: 'PTR' }, takes: ['node:read box'], shows: /box\.node/ },
  ],
  // The name itself says the address.
  address: [{ question: { name: 'c0000201.addr.consul' }, takes: [], shows: /192\.0\.2\.1/ }],
  apex: [{ question: { name: 'consul', type: 'SOA' }, takes: [], shows: /SOA/ }],
  transfer: [{ question: { name: 'consul', type: 'AXFR' }, takes: [], shows: /^/ }],
  unknown: [{ question: { name: 'what.consul' }, takes: [], shows: /NXDOMAIN/ }],
  outside: [{ question: { name: 'example.com' }, takes: [], shows: /REFUSED/ }],
}

void t.test('every kind of DNS name is filtered by the DNS token', async t => {
  const world = await startWorld(t)
  let secret = ''
  const port = await startDnsOf(t, world.catalog, () => secret)
  const answer = async (question: Question): Promise<string> => {
    const { packet: _packet, ...said } = await ask(port, question)
    return JSON.stringify(said)
  }
  for (const [kind, questions] of Object.entries(dnsNames))
    for (const { question, takes, shows } of questions) {
      for (const [who, given] of await others(world, takes)) {
        secret = given
        const text = await answer(question)
        if (takes.length > 0) t.notMatch(text, shows, `${kind}: ${who}`)
        else if (who === 'nobody') t.match(text, shows, `${kind}: ${who}`)
      }
      secret = await world.holder(only(takes))
      t.match(await answer(question), shows, `${kind}: with nothing but the rights`)
    }
})

interface Watched {
  readonly written: Readonly<Record<string, unknown>>
  readonly takes: readonly string[]
  readonly shows: RegExp
}

const watched: Readonly<Record<string, Watched>> = {
  key: { written: { key: 'app/key' }, takes: ['key:read app/key'], shows: /app\/key/ },
  keyprefix: { written: { prefix: 'app/' }, takes: ['key:read app/key'], shows: /app\/key/ },
  services: { written: {}, takes: ['service:read web'], shows: /web/ },
  nodes: { written: {}, takes: ['node:read box'], shows: /box/ },
  service: { written: { service: 'web' }, takes: ['node:read box', 'service:read web'], shows: /web-1/ },
  checks: { written: { state: 'any' }, takes: ['node:read box', 'service:read web'], shows: /"up"/ },
  event: { written: { name: 'deploy' }, takes: ['event:read deploy'], shows: /deploy/ },
  agent_service: { written: { service_id: 'api-1' }, takes: ['service:read api'], shows: /api-1/ },
}

void t.test('every type of watch is filtered by its token', async t => {
  t.strictSame(Object.keys(watched).sort(), Object.keys(watchTypes).sort(), 'all are listed')
  const world = await startWorld(t)
  const { signal } = new AbortController()
  for (const [type, { written, takes, shows }] of Object.entries(watched)) {
    const see = async (token: string): Promise<string> => {
      const origin = { file: 'watches.json', line: 1, column: 1 }
      const { query } = watchPlan({ written: { type, ...written, token, args: ['true'] }, origin })
      const { body, status } = await world.server.get(query.path, signal)
      return status === 200 ? body : ''
    }
    for (const [who, token] of await others(world, takes)) t.notMatch(await see(token), shows, `${type}: ${who}`)
    t.match(await see(await world.holder(only(takes))), shows, `${type}: with nothing but the rights`)
  }
})
