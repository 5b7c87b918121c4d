import t from 'tap'
import { milliseconds } from '../../../../src/lib/time/duration.js'
import { openMemoryStore, type Lease, type Store } from '../../../../src/store/index.js'
import { FakeClock } from '../../../support/fake-clock.js'
import {
  agentInfo,
  fakeRpcNetwork,
  heartbeatOf,
  pass,
  serverInfo,
  memberStatuses,
  startServer,
  uuid,
} from '../samples.js'

/** An in-memory store that counts lease operations, and blocks renewals while `stalled`. */
function countingStore(fake: FakeClock) {
  const memory = openMemoryStore({ clock: fake })
  const leaseCalls = { granted: 0, renewed: 0, stalled: false }
  const counted = (lease: Lease): Lease => ({
    id: lease.id,
    ttl: lease.ttl,
    revoke: () => lease.revoke(),
    keepAlive: async () => {
      leaseCalls.renewed++
      while (leaseCalls.stalled) await new Promise<void>(resolve => fake.after(100, resolve))
      await lease.keepAlive()
    },
  })
  const store: Store = {
    load: options => memory.load(options),
    watch: (after, on) => memory.watch(after, on),
    commit: transaction => memory.commit(transaction),
    barrier: options => memory.barrier(options),
    status: () => memory.status(),
    close: () => memory.close(),
    lease: async ttl => {
      leaseCalls.granted++
      return counted(await memory.lease(ttl))
    },
    resumeLease: (id, ttl) => counted(memory.resumeLease(id, ttl)),
  }
  return { store, leaseCalls }
}

type Started = Awaited<ReturnType<typeof startServer>>
const speakUp = (server: Started, name: string, digit: string) =>
  server.calls.call('member/heartbeat', heartbeatOf(agentInfo(name, digit)))

void t.test('fifty client agents share one liveness lease, and their heartbeats cause no store writes', async t => {
  const fake = new FakeClock()
  const { store, leaseCalls } = countingStore(fake)
  const server = await startServer(t, serverInfo('s1', 'a'), { memory: store, fake })
  const all = () => Promise.all(Array.from({ length: 50 }, (_, i) => speakUp(server, `c${i}`, String(i + 1000))))
  await all()
  t.equal(leaseCalls.granted, 1)
  const settled = server.catalog.revision
  for (let i = 0; i < 20; i++) {
    await pass(fake, 2900)
    await all()
  }
  t.equal(server.catalog.revision, settled, 'nothing was written in a minute')
  t.equal(leaseCalls.renewed, 60, 'one lease was renewed every second')
  await pass(fake, 8000)
  await pass(fake, 500)
  t.equal(server.membership.members().filter(({ status }) => status === 'failed').length, 50)
  await pass(fake, 60_000)
  t.ok(leaseCalls.renewed <= 70, 'an unused lease is no longer renewed')
  t.equal(server.catalog.livenessMarkers.get(uuid('1000')), undefined)
})

void t.test('client agents of a stopped server move to another server without being marked as failed', async t => {
  const fake = new FakeClock()
  const { store } = countingStore(fake)
  const given = { memory: store, fake, network: fakeRpcNetwork(), store: 'external-etcd' as const, expect: 0 }
  const s1 = await startServer(t, serverInfo('s1', 'a', { address: '127.0.0.1' }), given)
  const s2 = await startServer(t, serverInfo('s2', 'b', { address: '127.0.0.2' }), given)
  await pass(fake, 1000)
  await Promise.all([speakUp(s1, 'c1', 'c'), speakUp(s1, 'c2', 'd'), pass(fake, 10)])
  t.equal(s2.catalog.livenessMarkers.get(uuid('c'))?.holder, uuid('a'))
  await s1.stop()
  await pass(fake, 5500)
  await Promise.all([speakUp(s2, 'c1', 'c'), pass(fake, 10)])
  t.equal(s2.catalog.livenessMarkers.get(uuid('c'))?.holder, uuid('b'))
  await pass(fake, 6000)
  await Promise.all([speakUp(s2, 'c1', 'c'), pass(fake, 10)])
  t.strictSame(memberStatuses(s2.membership), ['c1 alive', 'c2 failed', 's1 failed', 's2 alive'])
  t.strictSame(
    s2.log.lines.filter(({ message }) => message.includes('is back')),
    [],
  )
  await s2.stop()
})

void t.test("time in which the store is stalled does not count toward a client agent's heartbeat timeout", async t => {
  const fake = new FakeClock()
  const { store, leaseCalls } = countingStore(fake)
  const server = await startServer(t, serverInfo('s1', 'a'), { memory: store, fake })
  await speakUp(server, 'c1', 'c')
  await speakUp(server, 'c2', 'd')
  await pass(fake, 1500)
  leaseCalls.stalled = true
  await pass(fake, 3000)
  const late = speakUp(server, 'c1', 'c')
  await pass(fake, milliseconds(3000))
  t.equal(await Promise.race([late, Promise.resolve('waits')]), 'waits', 'the heartbeat waits for the store')
  leaseCalls.stalled = false
  await pass(fake, 2000)
  t.match(await late, { ttl: 8000 })
  t.strictSame(memberStatuses(server.membership), ['c1 alive', 'c2 alive', 's1 alive'])
  await pass(fake, 5000)
  t.strictSame(memberStatuses(server.membership), ['c1 alive', 'c2 failed', 's1 alive'])
})

void t.test('a client agent that becomes a server moves from a shared liveness lease to its own lease', async t => {
  const fake = new FakeClock()
  const { store } = countingStore(fake)
  const given = { memory: store, fake, network: fakeRpcNetwork(), store: 'external-etcd' as const, expect: 0 }
  const s1 = await startServer(t, serverInfo('s1', 'a', { address: '127.0.0.1' }), given)
  await pass(fake, 1000)
  await Promise.all([speakUp(s1, 'x', 'b'), speakUp(s1, 'c1', 'c'), pass(fake, 10)])
  const shared = s1.catalog.livenessMarkers.get(uuid('c'))?.lease
  t.equal(s1.catalog.livenessMarkers.get(uuid('b'))?.lease, shared)
  const x = await startServer(t, serverInfo('x', 'b', { address: '127.0.0.9' }), given)
  await pass(fake, 1000)
  t.not(s1.catalog.livenessMarkers.get(uuid('b'))?.lease, shared)
  t.equal(s1.catalog.livenessMarkers.get(uuid('c'))?.lease, shared, 'the other agent still has the shared lease')
  await Promise.all([speakUp(s1, 'c1', 'c'), pass(fake, 10)])
  t.strictSame(memberStatuses(s1.membership), ['c1 alive', 's1 alive', 'x alive'])
  await x.stop()
  await s1.stop()
})

void t.test('a server does not delete the liveness marker of a client agent that has moved to another', async t => {
  const fake = new FakeClock()
  const memory = openMemoryStore({ clock: fake })
  const given = { memory, fake, network: fakeRpcNetwork(), store: 'external-etcd' as const, expect: 0 }
  const s1 = await startServer(t, serverInfo('s1', 'a', { address: '127.0.0.1' }), given)
  const s2 = await startServer(t, serverInfo('s2', 'b', { address: '127.0.0.2' }), given)
  await Promise.all([speakUp(s1, 'c1', 'c'), pass(fake, 10)])
  await Promise.all([speakUp(s2, 'c1', 'c'), pass(fake, 10)])
  const moved = s2.catalog.livenessMarkers.get(uuid('c'))
  t.equal(moved?.holder, uuid('b'))
  for (let heartbeat = 0; heartbeat < 5; heartbeat++) await Promise.all([speakUp(s2, 'c1', 'c'), pass(fake, 2000)])
  t.strictSame(s2.catalog.livenessMarkers.get(uuid('c')), moved, 'it was neither deleted nor written again')
  await s1.stop()
  await s2.stop()
})
