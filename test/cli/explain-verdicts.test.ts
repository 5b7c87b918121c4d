import t from 'tap'
import type { DnsExplanation } from '../../src/cli/explain/explanation.js'
import { startAgent } from '../support/agent-process.js'
import { commandLine } from '../support/command-line.js'
import fc from '../support/fast-check.js'
import { propertyRuns } from '../support/property-runs.js'
import { run } from '../support/run.js'

const secret = (n: number): string => `10000000-0000-4000-8000-00000000000${n}`
const tokens = { root: secret(1), reader: secret(2), narrow: secret(3), operator: secret(4), anonymous: '' }
const rules = {
  reader: 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }',
  narrow: 'service "db" { policy = "read" } node "open" { policy = "read" }',
  operator: 'agent_prefix "" { policy = "read" }',
}

const instance = fc.record({
  node: fc.constantFrom('open', 'secret'),
  Service: fc.constantFrom('db', 'db', 'db', 'DB', 'a.b'),
  Address: fc.constantFrom('', '192.0.2.7', '2001:db8::7', 'db.example.com', 'http://192.0.2.7/x'),
  Tags: fc.subarray(['primary', 'v1.2']),
  Priority: fc.constantFrom(1, 2),
  Ports: fc.constantFrom(undefined, [{ Name: 'sql', Port: 5432, Default: true }]),
  status: fc.constantFrom('passing', 'passing', 'warning', 'critical'),
})
type Instance = typeof instance extends fc.Arbitrary<infer One> ? One : never

/** Maps each short name to its full DNS name. */
const shortNames: Readonly<Record<string, string>> = {
  'db': 'db.service.consul',
  'primary.db': 'primary.db.service.consul',
  'v1.2.DB': 'v1.2.db.service.consul',
  'a.b': 'a.b.service.consul',
  '_db._primary': '_db._primary.service.consul',
  'db.service.dc1': 'db.service.dc1.consul',
  'near.query': 'near.query.consul',
}
const fullNames = [
  ...[
    'db.service.consul.',
    'DB.Service.alt.test',
    '_db._tcp.consul',
    'db.service.dc1.dc.consul',
    'db.service.dc9.consul',
  ],
  ...['_sql._tcp.db.service.consul', 'db.service.sql.port.consul', 'a\\.b.service.consul', '\\100b.service.consul'],
  ...['_near._tcp.query.consul', 'none.query.consul', 'near.query.dc9.consul', 'open.node.consul', 'none.node.consul'],
  ...['7.2.0.192.in-addr.arpa', 'c0000207.addr.dc1.consul', 'db.connect.consul', 'db.example.com.'],
]
const names = [...Object.keys(shortNames), ...fullNames]

t.test('muster explain agrees with dig on whether a DNS name resolves', async t => {
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: tokens.root, agent: tokens.root } }
  const agent = await startAgent(t, { dev: true, conf: { 'agent.json': { acl, alt_domain: 'alt.test' } } })
  const write = async (path: string, body: unknown, method = 'PUT'): Promise<void> => {
    const response = await agent.api(`/v1/${path}?token=${tokens.root}`, { method, body: JSON.stringify(body) })
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
  }
  for (const Name of ['reader', 'narrow', 'operator'] as const) {
    await write('acl/policy', { Name, Rules: rules[Name] })
    await write('acl/token', { SecretID: tokens[Name], Policies: [{ Name }] })
  }
  await write('query', { Name: 'near', Service: { Service: 'db', Tags: ['primary'], OnlyPassing: true } }, 'POST')
  const register = async (instances: readonly Instance[], Token: string): Promise<void> => {
    await write('agent/token/dns', { Token })
    for (const Node of ['open', 'secret']) await write('catalog/deregister', { Node })
    for (const [i, { node, status, ...service }] of instances.entries())
      await write('catalog/register', {
        Node: node,
        Address: node === 'open' ? '192.0.2.1' : '192.0.2.99',
        Service: { ...service, ID: `${node}-${i}` },
        Check: { Name: `up-${i}`, ServiceID: `${node}-${i}`, Status: status },
      })
  }
  const resolves = async (typed: string): Promise<boolean> => {
    const name = shortNames[typed] ?? typed
    const queries = (name.endsWith('.arpa') ? ['PTR'] : ['A', 'AAAA', 'SRV']).flatMap(type => [name, type])
    return (await run('dig', ['@127.0.0.1', '-p', String(agent.dns), '+short', '+time=30', ...queries])).out !== ''
  }
  const explain = (name: string, token: string, ...flags: string[]) =>
    commandLine(['explain', `-token=${token}`, ...flags, name], { port: agent.http })

  await t.test(
    'muster explain exits with 0 exactly when dig gets records, for random catalogs, names and ACL tokens',
    async t => {
      const dnsToken = fc.constantFrom(tokens.reader, tokens.reader, tokens.reader, tokens.narrow, '', secret(9))
      const property = fc.asyncProperty(
        fc.array(instance, { maxLength: 4 }),
        dnsToken,
        fc.constantFrom(...names),
        async (instances, token, name) => {
          await register(instances, token)
          const expected = (await resolves(name)) ? 0 : 2
          const check = async (caller: keyof typeof tokens, mustKnow: boolean): Promise<void> => {
            const { code, out, err } = await explain(name, tokens[caller], '-format=json')
            const { InDNS, Instances } = JSON.parse(out) as DnsExplanation
            const isRight = code === expected || (!mustKnow && code === 1 && InDNS === null)
            const isConsistent = code !== 2 || Instances.every(one => one.InDNS === false && one.Reasons.length > 0)
            const leaks = caller !== 'root' && caller !== 'reader' && /secret|192\.0\.2\.99/.test(out + err)
            if (!isRight || !isConsistent || leaks)
              throw new Error(`${caller} got ${code}, not ${expected}: ${out}${err}`)
          }
          await Promise.all([
            ...(['root', 'reader'] as const).map(caller => check(caller, true)),
            ...(['narrow', 'operator', 'anonymous'] as const).map(caller => check(caller, false)),
          ])
        },
      )
      await t.resolves(fc.assert(property, { numRuns: propertyRuns(80) }))
    },
  )

  const db = {
    node: 'open',
    Service: 'db',
    Address: '',
    Tags: [],
    Priority: 1,
    Ports: undefined,
    status: 'passing',
  } as const
  const one = (changes: Partial<Instance> = {}): Instance => ({ ...db, Tags: [], ...changes })

  await t.test('muster explain prints why a service instance is or is not in DNS answers', async t => {
    const cases: readonly (readonly [Partial<Instance>, string, number, RegExp])[] = [
      [{ Address: 'http://192.0.2.7/x' }, 'db', 2, /Because: +its address is neither/],
      [{ Address: '2001:db8::7' }, 'db', 0, /Note: only AAAA and SRV queries get records/],
      [{}, 'primary.db', 2, /Because: +it has no tag "primary"/],
      [{}, 'db.service.sql.port.consul', 2, /Because: +it has no port "sql"/],
      [{ Service: 'a.b' }, 'a.b', 2, /Because: +its name is not a DNS label/],
      [{}, 'near.query', 2, /Because: +the prepared query does not select it/],
      [{ Tags: ['primary'] }, 'near.query', 0, /1 of 1 instance[^]*Names: +near.query.consul\n/],
      [{}, 'db.service.dc9', 2, /no datacenter "dc9"/],
      [{}, 'open.node', 0, /^open.node.consul is in DNS\n$/],
      [{}, 'x'.repeat(64), 2, /labels of 1 to 63/],
    ]
    for (const [changes, name, code, out] of cases) {
      await register([one(changes)], tokens.reader)
      t.match(await explain(name, tokens.root), { code, out }, name)
    }
    await register(
      [one({ Tags: ['primary'] }), one(), one({ Address: 'http://192.0.2.7/x', node: 'secret' })],
      tokens.reader,
    )
    t.match(await explain('db', tokens.root), { code: 0, out: /^\S+ is in DNS: 2 of 3/ })
    t.match(await explain('primary.db', tokens.root), { code: 0, out: /^\S+ is in DNS: 1 of 3/ })
  })

  await t.test('/v1/agent/dns/verdict does not reveal the existence of names that the token may not read', async t => {
    const queried = ['db', 'near.query', 'secret.node.consul', '99.2.0.192.in-addr.arpa']
    const seen = (): Promise<unknown> =>
      Promise.all(
        [tokens.anonymous, tokens.operator].flatMap(token =>
          queried.map(async name => (await agent.api(`/v1/agent/dns/verdict?name=${name}&token=${token}`)).json()),
        ),
      )
    await register([], tokens.reader)
    const without = await seen()
    await register([one({ node: 'secret', Tags: ['primary'] })], tokens.reader)
    t.strictSame(await Promise.all(queried.map(resolves)), [true, true, true, true])
    t.strictSame(await seen(), without)
    t.match(await explain('db', tokens.narrow), { code: 1, out: /may be in DNS \(unknown\)/ })
  })
})
