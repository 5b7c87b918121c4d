import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { LightSignal } from '../../../src/lib/async/light-signal.js'
import { errorCode } from '../../../src/lib/errors.js'
import { HostResolver, type ResolveHost } from '../../../src/lib/net/host-resolver.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { startNameServer, type Behavior, type Reaction } from './name-server.js'

// The tests mostly wait.
t.jobs = 6

const first = '192.0.2.1'
const second = '192.0.2.2'
const ipv6 = '2001:db8::1'

const always = (reaction: Reaction) => (): Reaction => reaction
const zone =
  (names: Readonly<Record<string, Reaction>>): Behavior =>
  ({ name }) =>
    names[name] ?? 'NXDOMAIN'
const slowly = (reaction: Reaction) => () => delay(700, reaction)

interface Setup {
  readonly servers: readonly Behavior[]
  /** The rest of resolv.conf. */
  readonly conf?: string
  readonly hosts?: string
  readonly nsswitch?: string
  readonly system?: ResolveHost
}

async function start(t: Test, { servers: behaviors, conf = '', hosts = '', nsswitch = 'files dns', system }: Setup) {
  const servers = await Promise.all(behaviors.map(behavior => startNameServer(t, behavior)))
  const directory = temporaryDirectory(t)
  const files = { hosts: path.join(directory, 'hosts'), nameServers: path.join(directory, 'resolv.conf') }
  fs.writeFileSync(files.hosts, hosts)
  fs.writeFileSync(files.nameServers, `${servers.map(one => `nameserver ${one.address}\n`).join('')}search .\n${conf}`)
  fs.writeFileSync(path.join(directory, 'nsswitch.conf'), `hosts: ${nsswitch}`)
  const resolver = new HostResolver(files, system ?? (() => Promise.reject(new Error('the system was called'))))
  const find = (...args: Parameters<ResolveHost>): Promise<string> =>
    resolver.resolveHost(...args).then(
      found => found.map(one => one.address).join(),
      (error: unknown) => errorCode(error) ?? String(error),
    )
  return { servers, files, resolver, find }
}

/** Each resolves `app`, long before the timeout of a name server. */
const cases: readonly (readonly [title: string, setup: Setup, expected: string])[] = [
  ...(['SERVFAIL', 'REFUSED', 'FORMERR', 'referral', 'malformed', 'truncated', 'silent'] as const).map(
    failure => [`the first server: ${failure}`, { servers: [always(failure), always([second])] }, second] as const,
  ),
  ...(['SERVFAIL', 'REFUSED', 'NXDOMAIN', []] as const).map(
    failure =>
      [
        `the first domain: ${String(failure)}`,
        { servers: [zone({ 'app.a': failure, 'app.b': [first] })], conf: 'search a b' },
        first,
      ] as const,
  ),
  ['the third server', { servers: [always('silent'), always('REFUSED'), always([first])] }, first],
  ['all servers fail', { servers: [always('SERVFAIL'), always('REFUSED')] }, 'EAI_AGAIN'],
  ['NXDOMAIN is final', { servers: [always('NXDOMAIN'), always([second])] }, 'ENOTFOUND'],
  ['NXDOMAIN after a failure', { servers: [always('SERVFAIL'), always('NXDOMAIN')] }, 'ENOTFOUND'],
  ['a slow server outranks a later NXDOMAIN', { servers: [slowly([first]), always('NXDOMAIN')] }, first],
  ['a slow server outranks later addresses', { servers: [slowly([first]), always([second])] }, first],
  ['so does its NXDOMAIN', { servers: [slowly('NXDOMAIN'), always([second])] }, 'ENOTFOUND'],
  ['a slow second outranks a third', { servers: [always('SERVFAIL'), slowly([first]), always([second])] }, first],
  ['a slow failure', { servers: [slowly('SERVFAIL'), always([second])] }, second],
  ['EDNS is dropped', { servers: [({ usesEdns }) => (usesEdns ? 'silent' : [first]), always([second])] }, first],
  ['both families', { servers: [always([ipv6, first])] }, `${first},${ipv6}`],
  ['AAAA is dropped', { servers: [({ type }) => (type === 'A' ? [first] : 'silent')] }, first],
  ['A fails', { servers: [({ type }) => (type === 'A' ? 'SERVFAIL' : [ipv6])] }, ipv6],
  ['A is slow', { servers: [({ type }) => (type === 'A' ? delay(700, [first]) : [ipv6])] }, `${first},${ipv6}`],
  ['no-aaaa', { servers: [always([ipv6, first])], conf: 'options no-aaaa' }, first],
  ['truncation', { servers: [({ isTcp }) => (isTcp ? [first] : 'truncated')] }, first],
  ['use-vc', { servers: [({ isTcp }) => [isTcp ? first : second]], conf: 'options use-vc' }, first],
  ['no EDNS', { servers: [({ usesEdns }) => (usesEdns ? 'FORMERR' : [first])] }, first],
  ['hosts first', { servers: [always([first])], hosts: `${second} other APP` }, second],
  ['DNS first', { servers: [always([first])], hosts: `${second} app`, nsswitch: 'dns files' }, first],
  ['hosts after a failure', { servers: [always('SERVFAIL')], hosts: `${second} app`, nsswitch: 'dns files' }, second],
  ['no DNS', { servers: [always([first])], nsswitch: 'files' }, 'ENOTFOUND'],
]

void t.test('a name resolves through any server, search domain, family and source that works', async t => {
  await Promise.all(
    cases.map(async ([title, setup, expected]) => {
      const { find } = await start(t, { ...setup, conf: `${setup.conf ?? ''}\noptions timeout:30` })
      t.equal(await find('app', { signal: AbortSignal.timeout(20_000), timeoutMs: 12_000 }), expected, title)
    }),
  )
})

void t.test('hanging lookups block no other, and end when they are cancelled', async t => {
  const { find } = await start(t, {
    servers: [({ name }) => (name.startsWith('mute') ? 'silent' : [first, ipv6])],
    hosts: `127.0.0.1 localhost\n${second} Printer p # upstairs\n`,
    conf: 'options timeout:30',
  })
  const signal = new LightSignal()
  const mute = Array.from({ length: 20 }, (_, i) => find(`mute${i}`, { signal }))
  for (const [host, expected] of [
    ['localhost', '127.0.0.1'],
    ['a.localhost', '127.0.0.1,::1'],
    ['P.', second],
    ['Web.Example.', `${first},${ipv6}`],
    ['a..b', 'ENOTFOUND'],
    ['::1', '::1'],
  ] as const)
    t.equal(await find(host), expected, host)
  t.equal(await find('web', { family: 4 }), first)
  t.equal(await find('printer', { family: 6 }), ipv6)
  signal.abort()
  t.strictSame(new Set(await Promise.all(mute)), new Set(['EAI_AGAIN']))
})

void t.test('a server that timed out delays no search domain, until it answers again', async t => {
  let behavior: Behavior = always('silent')
  const servers: readonly Behavior[] = [query => behavior(query), zone({ 'app.c': [second] })]
  const { find } = await start(t, { servers, conf: 'search a b c\noptions timeout:1 attempts:1' })
  t.equal(await find('app'), second)
  await until('the search is quick', async () => (await find('app', { signal: AbortSignal.timeout(900) })) === second)
  behavior = always([first])
  t.equal(await find('app'), first)
  behavior = slowly([first])
  t.equal(await find('app'), first)
})

void t.test(
  "half of the caller's timeout ends the wait for a slow server, unless the next one lacks the name",
  async t => {
    const late: Behavior = () => delay(3000, [first])
    for (const [reaction, expected] of [
      [[second], second],
      ['NXDOMAIN', first],
    ] as const) {
      const { find } = await start(t, { servers: [late, always(reaction)], conf: 'options timeout:30' })
      t.equal(await find('app', { timeoutMs: 1000 }), expected)
    }
  },
)

void t.test('a server that drops queries with EDNS gets only one of them', async t => {
  const { find, servers } = await start(t, { servers: [({ usesEdns }) => (usesEdns ? 'silent' : [first])] })
  t.strictSame([await find('a', { family: 4 }), await find('b', { family: 4 })], [first, first])
  t.strictSame(
    servers[0]?.queries.map(({ name, usesEdns }) => [name, usesEdns]),
    [
      ['a', true],
      ['a', false],
      ['b', false],
    ],
  )
})

void t.test('attempts and rotate decide which servers are queried, and a changed file applies', async t => {
  const failing = await start(t, { servers: [always('SERVFAIL')], conf: 'options attempts:3' })
  await t.rejects(failing.resolver.resolveHost('app', { family: 4 }), { message: /^lookup app: 127\S+: SERVFAIL$/ })
  t.equal(failing.servers[0]?.queries.filter(({ usesEdns }) => usesEdns).length, 3)
  const { find, servers } = await start(t, { servers: [always([first]), always([second])], conf: 'options rotate' })
  t.strictSame([await find('app'), await find('app'), await find('app')], [first, second, first])
  fs.writeFileSync(failing.files.nameServers, `nameserver ${servers[1]?.address ?? ''}`)
  await until('the new server is in use', async () => (await failing.find('app')) === second)
})

void t.test(
  'other modules get the names that DNS does not resolve, and after a failure only one at a time',
  async t => {
    const calls: string[] = []
    let running = 0
    let mostRunning = 0
    const system: ResolveHost = async host => {
      calls.push(host)
      mostRunning = Math.max(mostRunning, ++running)
      await delay(100)
      running--
      return [{ address: second, family: 4 }]
    }
    const servers = [zone({ app: [first], a: 'SERVFAIL', b: 'SERVFAIL' })]
    const { find } = await start(t, { servers, nsswitch: 'files mdns4_minimal [NOTFOUND=return] dns', system })
    t.strictSame(await Promise.all(['app', 'a', 'a', 'b'].map(host => find(host))), [first, second, second, second])
    t.equal(mostRunning, 1)
    t.strictSame([await find('printer.local'), await find('127.1')], [second, second])
    t.strictSame(calls.sort(), ['127.1', 'a', 'b', 'printer.local'])
  },
)

void t.test('SRV records come from the same servers and search domains', async t => {
  const servers = [always('REFUSED'), zone({ '_a._tcp.dc1.b': ['one.test:8301'] })]
  const { resolver } = await start(t, { servers, conf: 'search a b' })
  t.strictSame(await resolver.resolveSrv('_a._tcp.dc1', new LightSignal()), [{ host: 'one.test', port: 8301 }])
  await t.rejects(resolver.resolveSrv('_b._tcp.dc1', new LightSignal()), { code: 'ENOTFOUND' })
})
