import type { Test } from 'tap'
import type { RouteDeps } from '../../../src/http/deps.js'
import { allRoutes } from '../../../src/http/routes/index.js'
import type { Question, Reply as DnsReply } from '../../dns/support/dns-client.js'
import { newRandom } from '../../support/seeded.js'
import type { TestRequestOptions, Reply } from '../support/send-request.js'
import { settingsWith } from '../support/settings.js'
import {
  permanentEntries,
  permanentNames,
  Requests,
  responseText,
  tenants,
  type Request,
  type Tenant,
} from './tenants.js'

/** Duration of the random search for leaks. */
export const leakSeconds = Number(process.env.LEAK_SECONDS ?? 5)

/** An agent that tenants share. `ofOthers`: paths that never return tenant data. */
export interface SharedAgent {
  readonly ofOthers?: readonly string[]
  readonly get: (path: string, options: TestRequestOptions) => Promise<Reply>
  readonly secretOf: (tenant: Tenant) => string
  /** Each sends a DNS query that is filtered by a tenant's token, one query at a time. */
  readonly dns: readonly ((sender: Tenant, dnsQuery: Question) => Promise<DnsReply>)[]
}

/** Empty here, since the tokens of tenants may write their services. */
const deniedSyncs = '/v1/agent/sync'

/** Needs the DNS server; test/client/destinations.test.ts checks what it shows to whom. */
const destinations = '/v1/agent/dns/destinations/*'

/** Empty here, since tenants have no files; test/system/e2e/overrides.test.ts checks what it shows to whom. */
const overrides = '/v1/agent/overrides'

/** Empty here; test/system/clusters/advisory-checks.test.ts checks what it shows to whom. */
const advisoryChecks = '/v1/agent/advisory-checks'

/** Requires a name as a parameter; test/cli/explain-verdicts.test.ts checks what it shows to whom. */
const dnsVerdict = '/v1/agent/dns/verdict'

/** Empty here, since tenants write through the API; other tests check what they show to whom. */
const declared = ['/v1/declared/*', '/v1/declared/problems']

/** Empty without a mirror. */
const mirror = '/v1/operator/mirror'

/** Shows the rules of the caller's own token, which may name what they deny. */
const ownRules = '/v1/internal/acl/rights'

/** Paths that can be read, and whether their responses are filtered. */
const readable = allRoutes({ settings: () => settingsWith() } as RouteDeps)
  .flatMap(({ path, GET, suffixes = {} }) => [
    { path, GET },
    ...Object.entries(suffixes).map(([ending, endpoint]) => ({ path: path + ending, GET: endpoint.GET })),
  ])
  .flatMap(({ path, GET }) =>
    GET === undefined || path === ownRules ? [] : [{ path, isFiltered: GET.filtersBy !== 'nothing' }],
  )

/** Two tenants write, read, block and query DNS at random, and must never see each other's data. */
export async function checkForLeaks(t: Test, { get, secretOf, dns, ofOthers = [] }: SharedAgent): Promise<void> {
  const random = newRandom()
  const requests = new Requests(
    random,
    readable.map(({ path }) => path),
  )
  const leaks: string[] = []
  const ids: string[] = []
  let responses = 0
  let own = 0

  /** Sends a request as a tenant or anonymously, and checks the response for another tenant's data. */
  const send = async (tenant: Tenant | undefined, { path, named, ...options }: Request) => {
    const headers = { ...options.headers, ...(tenant && { 'X-Consul-Token': secretOf(tenant) }) }
    const reply = await get(path, { ...options, headers })
    const text = responseText(reply, named)
    for (const other of tenants)
      if (other !== tenant && other.theirs.test(text))
        leaks.push(`${tenant?.word ?? 'nobody'} saw ${other.word}: ${options.method ?? 'GET'} ${path}\n${text}`)
    responses++
    const isOwn = reply.status === 200 && tenant?.theirs.test(responseText(reply, [])) === true
    if (isOwn) own++
    if (options.method !== undefined && reply.status === 200) {
      const id = /^\{"ID":"([0-9a-f-]{36})"\}$/.exec(reply.body)?.[1]
      if (id !== undefined) ids.push(id)
    }
    return { isOwn, index: reply.headers['x-consul-index']?.toString() }
  }

  const startedAt = performance.now()
  const running = (): boolean => performance.now() - startedAt < leakSeconds * 1000 && leaks.length === 0
  const write = async (tenant: Tenant): Promise<void> => {
    while (running()) await send(tenant, requests.write(tenant, ids))
  }
  const read = async (tenant: Tenant | undefined): Promise<void> => {
    while (running()) await send(tenant, requests.read(ids))
  }
  /** Sends blocking queries to every filtered list. */
  const watch = async (tenant: Tenant): Promise<void> => {
    const lists = readable.filter(({ path, isFiltered }) => isFiltered && !path.includes('*'))
    const seen = new Map<string, string>()
    for (let at = 0; running(); at++) {
      const { path = '' } = lists[at % lists.length] ?? {}
      const { index = '1' } = await send(tenant, {
        path: `${path}?index=${seen.get(path) ?? '1'}&wait=50ms`,
        named: [],
      })
      seen.set(path, index)
    }
  }
  const queryDnsLoop = async (resolveAs: SharedAgent['dns'][number]): Promise<void> => {
    while (running()) {
      // The DNS token changes constantly.
      const sender = random() < 0.5 ? tenants[0] : tenants[1]
      const dnsQuery = randomDnsQuery(random() < 0.5 ? tenants[0] : tenants[1], random)
      const text = JSON.stringify(await resolveAs(sender, dnsQuery)).replaceAll(dnsQuery.name, '')
      responses++
      for (const other of tenants)
        if (other !== sender && other.theirs.test(text))
          leaks.push(`${sender.word} saw ${other.word}: ${dnsQuery.type} ${dnsQuery.name}\n${text}`)
    }
  }
  await Promise.all([
    ...tenants.flatMap(tenant => [write(tenant), read(tenant), read(tenant), watch(tenant)]),
    ...dns.map(queryDnsLoop),
    read(undefined),
  ])
  for (const tenant of tenants) for (const request of permanentEntries(tenant)) await send(tenant, request)
  for (const { path, isFiltered } of readable) {
    // Counts hold no names to recognise.
    if (
      !isFiltered
      || [deniedSyncs, overrides, advisoryChecks, dnsVerdict, destinations, mirror, ...declared].includes(path)
      || ofOthers.includes(path)
      || path.endsWith('/counts')
    )
      continue
    const shows = async (name: string): Promise<boolean> => {
      const request = { path: `${path.replace('*', name)}?recurse`, named: [name] }
      return (await send(tenants[0], request)).isOwn || (await send(tenants[1], request)).isOwn
    }
    const names = path.includes('*') ? permanentNames(ids) : ['']
    let seen = false
    for (const name of names) if ((seen = await shows(name))) break
    t.ok(seen, `${path} shows tenants their own data`)
  }
  t.strictSame(leaks.slice(0, 3), [])
  t.comment(`${responses} responses, ${own} of them with the caller's own data`)
}

const kinds = [
  ['web', 'service'],
  ['node', 'node'],
  ['query', 'query'],
] as const
const types = ['A', 'SRV', 'ANY', 'TXT', 'PTR'] as const

/** Returns a random query for one of a tenant's names. */
function randomDnsQuery({ word }: Tenant, random: () => number): Question {
  const [kind, zone] = kinds[Math.floor(random() * kinds.length)] ?? []
  const name = random() < 0.1 ? '1.2.0.192.in-addr.arpa' : `${word}${kind}-${Math.floor(random() * 4)}.${zone}.consul`
  return { name, type: types[Math.floor(random() * types.length)] ?? 'A', edns: 4096 }
}
