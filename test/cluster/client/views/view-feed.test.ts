import t from 'tap'
import { Authorizer, unrestrictedCaller } from '../../../../src/policy/index.js'
import { timingsOf } from '../../../../src/cluster/timings.js'
import { pause } from '../../../../src/lib/async/pause.js'
import { MusterError } from '../../../../src/lib/errors.js'
import { pass } from '../../membership/samples.js'
import { viewServers } from './servers.js'

for (const failure of ['is cut off from the others', 'stops responding'] as const) {
  void t.test(`a client agent moves its catalog stream within 5 s away from a server that ${failure}`, async t => {
    const { clock, network, a, b, client } = await viewServers(t)
    const { views, resolveDb } = await client()
    t.equal(await resolveDb(), '10.0.0.1')
    if (failure === 'stops responding') network.cut('client', 'a')
    else a.state.staleSince = clock.monotonic()
    await b.move('10.0.0.2')
    await pass(clock, 4800)
    t.strictSame([await resolveDb(), views.age()], ['10.0.0.2', 0])
  })
}

void t.test(
  'while all servers are stale, a client agent stays with its server and reports how stale the data is',
  async t => {
    const { clock, a, b, client } = await viewServers(t)
    const { views, resolveDb } = await client()
    await resolveDb()
    const since = (a.state.staleSince = b.state.staleSince = clock.monotonic())
    await pass(clock, 60_000)
    t.ok(Math.abs(views.age() - (clock.monotonic() - since)) <= 10, `age ${views.age()}`)
    t.strictSame([a.hub.size.streams, b.hub.size.streams], [1, 0])
    t.equal(await views.barrier(), false)
    a.state.staleSince = undefined
    await pass(clock, 1000)
    t.equal(views.age(), 0)
  },
)

void t.test(
  'when its catalog stream goes silent, a client agent counts the age of its cache from the last message',
  async t => {
    const { clock, network, client } = await viewServers(t)
    const { views, resolveDb } = await client()
    await resolveDb()
    for (const host of ['a', 'b']) network.cut('client', host)
    await pass(clock, 30_000)
    t.ok(views.age() >= 30_000 && views.age() <= 31_200, `age ${views.age()}`)
    t.equal(await resolveDb(), '10.0.0.1')
  },
)

void t.test(
  "data from a stale server does not replace a client agent's newer cached data until that server has caught up",
  async t => {
    const { clock, network, a, b, client } = await viewServers(t)
    b.state.staleSince = clock.monotonic()
    const { views, resolveDb } = await client()
    await a.move('10.0.0.2')
    t.equal(await resolveDb(), '10.0.0.2')
    network.cut('client', 'a')
    await pass(clock, 20_000)
    t.strictSame([b.hub.size.streams, await resolveDb()], [1, '10.0.0.2'])
    t.ok(views.age() >= 20_000)
    for (const address of ['10.0.0.2', '10.0.0.3']) await b.move(address)
    b.state.staleSince = undefined
    await pass(clock, 5000)
    t.strictSame([await resolveDb(), views.age()], ['10.0.0.3', 0])
  },
)

void t.test(
  'catalog data that a client agent first fetches from a stale server has the age that the server reports',
  async t => {
    const { clock, a, b, client } = await viewServers(t)
    a.state.staleSince = b.state.staleSince = clock.monotonic() - 3_600_000
    const { views, resolveDb } = await client()
    t.equal(await resolveDb(), '10.0.0.1')
    t.ok(views.age() >= 3_600_000)
  },
)

void t.test('a client agent does not cache an ACL denial of a catalog lookup, so the next can succeed', async t => {
  const token = { exists: false }
  const callerOf = () => {
    if (!token.exists) throw new MusterError('ACL_NOT_FOUND', 'ACL not found', { status: 403 })
    return unrestrictedCaller
  }
  const { resolveDb } = await (await viewServers(t, { callerOf })).client()
  t.equal(await resolveDb(), undefined)
  token.exists = true
  t.equal(await resolveDb(), '10.0.0.1')
})

void t.test('a client agent retains its cached catalog data when the server cannot resolve the ACL token', async t => {
  const token = { caller: unrestrictedCaller }
  const { clock, client } = await viewServers(t, { callerOf: () => token.caller })
  const { views, resolveDb } = await client()
  await resolveDb()
  token.caller = {
    ...unrestrictedCaller,
    unrestricted: false,
    authorizer: new Authorizer([], 'deny'),
    unresolved: true,
  }
  views.reopen()
  await pass(clock, 10_000)
  t.equal(await resolveDb(), '10.0.0.1')
  t.ok(views.age() >= 10_000, 'the view is reported as stale')
})

void t.test(
  "a flood of lookups for unknown services during an outage does not evict a client agent's cached services",
  async t => {
    const { clock, network, client } = await viewServers(t)
    const { views, resolveDb } = await client({ maxViews: 5 })
    await resolveDb()
    for (const host of ['a', 'b']) network.cut('client', host)
    await pass(clock, 5000)
    for (let i = 0; i < 20; i++) void views.ready('service', `made-up-${i}`)
    t.equal(await resolveDb(), '10.0.0.1')
  },
)

void t.test('a client agent can switch its catalog stream back to a server that was unreachable earlier', async t => {
  const { clock, network, a, b, client } = await viewServers(t)
  const { resolveDb } = await client({}, ['b:1', 'a:1'])
  network.cut('client', 'b')
  await resolveDb()
  network.heal()
  network.cut('client', 'a')
  await pass(clock, 5000)
  network.heal()
  b.state.staleSince = clock.monotonic()
  await a.move('10.0.0.2')
  await pass(clock, 4800)
  t.equal(await resolveDb(), '10.0.0.2')
})

void t.test('a catalog stream returns to the preferred server once that is current, and no reader notices', async t => {
  const { clock, network, a, b, client } = await viewServers(t)
  const { views, resolveDb } = await client()
  const streams = (): number[] => [a.hub.size.streams, b.hub.size.streams]
  network.cut('client', 'a')
  await resolveDb()
  network.heal()
  a.state.staleSince = clock.monotonic()
  await pass(clock, 130_000)
  t.strictSame(streams(), [0, 1], 'not while it is stale')
  a.state.staleSince = undefined
  const ages = [] as number[]
  const barriers = [] as Promise<boolean>[]
  for (let step = 0; step < 1300; step++) {
    // Each barrier is followed by another at once, so that one falls into the move.
    barriers.push(views.barrier().then(async isConfirmed => (await views.barrier()) && isConfirmed))
    await clock.advance(100)
    ages.push(views.age())
  }
  await pass(clock, 1000)
  t.strictSame(streams(), [1, 0])
  t.ok(Math.max(...ages) < 100, `the highest age was ${Math.max(...ages)} ms`)
  t.notOk((await Promise.all(barriers)).includes(false), 'every barrier was confirmed')
  await a.move('10.0.0.2')
  t.equal(await resolveDb(), '10.0.0.2')
})

void t.test('in a large cluster, a client agent waits longer for a slow server to open its stream', async t => {
  const { clock, network, rpc, a, b, client } = await viewServers(t)
  network.delay = 3000
  rpc.timings = timingsOf(5000)
  const { resolveDb } = await client()
  await resolveDb()
  await pass(clock, 2000)
  t.strictSame([await resolveDb(), a.hub.size.streams, b.hub.size.streams], ['10.0.0.1', 1, 0])
})

void t.test('the first lookup waits for a stream that takes three round trips of 800 ms to open', async t => {
  const { clock, network, rpc, client } = await viewServers(t)
  const { stream } = rpc
  network.delay = 400
  rpc.stream = (...args) => pause(clock, 1600).then(() => stream(...args))
  t.equal(await (await client()).resolveDb(), '10.0.0.1')
})

void t.test('a stream stays open while no server responds, and is replaced only if it alone stays silent', async t => {
  const { clock, network, rpc, client } = await viewServers(t)
  const { stream } = rpc
  let opened = 0
  let isMuted = false
  rpc.stream = (to, method, body, on, signal) => {
    const number = ++opened
    return stream(to, method, body, line => void (isMuted && number === 1 ? undefined : on(line)), signal)
  }
  const { views, resolveDb } = await client({}, ['a:1'])
  await resolveDb()
  network.cut('client', 'a')
  await pass(clock, 40_000)
  t.ok(views.age() >= 40_000)
  network.heal()
  await pass(clock, 10_000)
  t.strictSame([opened, views.age()], [1, 0])
  isMuted = true
  const { health } = rpc
  rpc.health = address => ({ state: 'responsive', isInContact: true, isDelivering: true, address }) as never
  await pass(clock, 40_000)
  t.equal(opened, 1, 'it may be waiting behind large responses')
  rpc.health = health
  await pass(clock, 6000)
  t.strictSame([opened, views.age()], [2, 0])
})

void t.test('after a change of cluster, a view retains its entries for a while and reports their age', async t => {
  const { clock, a, b, client } = await viewServers(t)
  // Both catalogs have the same index.
  await a.move('10.0.0.2')
  await b.move('10.0.0.3')
  const ranked = ['a:1']
  const { views, resolveDb } = await client({}, ranked)
  t.equal(await resolveDb(), '10.0.0.2')
  ranked[0] = 'b:1'
  views.hold(30_000)
  await pass(clock, 29_000)
  t.strictSame([await resolveDb(), Math.floor(views.age() / 1000)], ['10.0.0.2', 29])
  const other = views.ready('node', 'n9')
  await pass(clock, 100)
  t.equal(await other, true, 'a new name is loaded from the new cluster')
  await pass(clock, 4000)
  t.strictSame([await resolveDb(), views.age()], ['10.0.0.3', 0])
})
