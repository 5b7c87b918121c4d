import t, { type Test } from 'tap'
import { Catalog, createSession } from '../../../src/catalog/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { milliseconds, seconds } from '../../../src/lib/time/duration.js'
import { openEtcdStore, openMemoryStore, type Store } from '../../../src/store/index.js'
import { startEtcd } from '../../support/etcd.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import {
  agentInfo,
  fakeRpcNetwork,
  heartbeatOf,
  pass,
  serverInfo,
  memberStatuses,
  startServer,
  uuid,
} from './samples.js'

const session = (id: string, node: string) => ({
  id,
  node,
  name: '',
  behavior: '',
  ttl: '10s',
  lockDelay: milliseconds(0),
  nodeChecks: [],
  serviceChecks: [],
  checks: [],
})
const at = (last: number) => ({ address: `127.0.0.${last}`, wanAddress: `127.0.0.${last}` })

/** Two servers on one store in memory, in fake time. */
async function twoServers(t: Test) {
  const fake = new FakeClock()
  const memory = openMemoryStore({ clock: fake })
  const network = fakeRpcNetwork()
  const given = { memory, fake, network, store: 'external-etcd' as const, expect: 0 }
  const s1 = await startServer(t, serverInfo('s1', 'a', at(1)), given)
  await pass(fake, 10)
  const s2 = await startServer(t, serverInfo('s2', 'b', at(2)), given)
  await pass(fake, 1000)
  t.teardown(async () => {
    await s1.stop()
    await s2.stop()
    await memory.close()
  })
  return { s1, s2, fake, network, memory }
}

void t.test(
  'one of two servers runs the cluster-wide background tasks; when it stops, the other takes over and marks it failed',
  async t => {
    const { s1, s2, fake } = await twoServers(t)
    t.strictSame([s1.membership.isTaskLeader, s2.membership.isTaskLeader], [true, false])
    for (const { membership } of [s1, s2]) {
      t.strictSame(memberStatuses(membership), ['s1 alive', 's2 alive'])
      t.equal(membership.leader(), '127.0.0.1:8300')
      t.strictSame([...membership.peers()].sort(), ['127.0.0.1:8300', '127.0.0.2:8300'])
      t.strictSame(
        membership
          .servers()
          .map(({ name }) => name)
          .sort(),
        ['s1', 's2'],
      )
      t.match(membership.wanMembers(), [{ name: 's1.dc1' }, { name: 's2.dc1' }])
    }
    await pass(fake, 120_000)
    t.strictSame([s1.membership.isTaskLeader, s2.membership.isTaskLeader], [true, false], 'the leader is stable')
    await s1.stop()
    await pass(fake, 1000)
    t.equal(s2.membership.isTaskLeader, true)
    await pass(fake, 30_000)
    t.strictSame(memberStatuses(s2.membership), ['s1 failed', 's2 alive'])
    t.equal(s2.catalog.checks.get('s1', 'serfHealth')?.status, 'critical')
    t.strictSame(
      s2.membership.servers().map(({ name }) => name),
      ['s2'],
    )
  },
)

void t.test('a member stays alive as long as it sends heartbeats to any server', async t => {
  const { s1, s2, fake } = await twoServers(t)
  const beat = heartbeatOf(agentInfo('c1', 'c'))
  for (let i = 0; i < 20; i++) {
    await Promise.all([(i % 2 === 0 ? s1 : s2).calls.call('member/heartbeat', beat), pass(fake, 3000)])
  }
  t.strictSame(memberStatuses(s2.membership), ['c1 alive', 's1 alive', 's2 alive'])
  t.equal([...s1.log.lines, ...s2.log.lines].filter(({ message }) => /back|failed/.test(message)).length, 0)
  await pass(fake, 20_000)
  t.strictSame(memberStatuses(s2.membership), ['c1 failed', 's1 alive', 's2 alive'])
  // Heartbeats to both servers at once revive the member only once.
  await Promise.all([s1.calls.call('member/heartbeat', beat), s2.calls.call('member/heartbeat', beat), pass(fake, 100)])
  t.strictSame(memberStatuses(s1.membership), ['c1 alive', 's1 alive', 's2 alive'])
})

void t.test('a session can be renewed at any server, and the renewal fails if the leader is unreachable', async t => {
  const { s1, s2, fake, network } = await twoServers(t)
  await Promise.all([s2.catalog.execute(createSession(session(uuid('1'), 's2'), seconds(10))), pass(fake, 10)])
  for (let i = 0; i < 6; i++) {
    const [renewed] = await Promise.all([s2.catalog.renewSession(uuid('1')), pass(fake, 15_000)])
    t.equal(renewed?.id, uuid('1'))
  }
  t.ok(s1.catalog.sessions.get(uuid('1')))
  network.cut.add('127.0.0.1:8301')
  const rejection = t.rejects(s2.catalog.renewSession(uuid('1')), {
    code: 'STORE_NO_LEADER',
    message: 'No cluster leader',
  })
  await pass(fake, 10_000)
  await rejection
  await pass(fake, 20_000)
  t.equal(s2.catalog.sessions.get(uuid('1')), undefined)
  t.equal(await s2.catalog.renewSession(uuid('1')), undefined)
  await t.rejects(s2.calls.call('session/renew', { id: uuid('1') }), { code: 'CLUSTER_NOT_STEWARD' })
})

void t.test('a new leader restarts the TTL of all sessions', async t => {
  const { s1, s2, fake } = await twoServers(t)
  await Promise.all([s2.catalog.execute(createSession(session(uuid('1'), 's2'), seconds(10))), pass(fake, 10)])
  await pass(fake, 15_000)
  await s1.stop()
  await pass(fake, 18_000)
  t.ok(s2.catalog.sessions.get(uuid('1')))
  await pass(fake, 8000)
  t.equal(s2.catalog.sessions.get(uuid('1')), undefined)
})

void t.test('a server that leaves rejects membership RPCs, and another deregisters it and takes over', async t => {
  const { s1, s2, fake } = await twoServers(t)
  await Promise.all([s1.membership.leave(), pass(fake, 3000)])
  const client = agentInfo('c1', 'c')
  for (const [method, body] of [
    ['member/heartbeat', heartbeatOf(client)],
    ['member/list', {}],
    ['member/leave', { id: client.id, info: client }],
  ] as const)
    await t.rejects(s1.calls.call(method, body), { code: 'CLUSTER_UNREACHABLE' }, 'the caller must try another server')
  await s1.stop()
  await pass(fake, 1000)
  t.strictSame(memberStatuses(s2.membership), ['s1 left', 's2 alive'])
  t.strictSame(
    [...s2.catalog.nodes.all()].map(({ node }) => node),
    ['s2'],
  )
  t.equal(s2.membership.isTaskLeader, true)
})

void t.test('a server whose leave fails goes on with its heartbeats and its leader tasks', async t => {
  const { s1, s2, fake } = await twoServers(t)
  const execute = s1.catalog.execute.bind(s1.catalog)
  s1.catalog.execute = async (...args) => {
    s1.catalog.execute = execute
    await execute(...args)
    throw new Error('timed out')
  }
  await Promise.all([t.rejects(s1.membership.leave(), /timed out/), pass(fake, 60_000)])
  for (const { membership } of [s1, s2]) t.strictSame(memberStatuses(membership), ['s1 alive', 's2 alive'])
  await s2.stop()
  await pass(fake, 30_000)
  t.strictSame(memberStatuses(s1.membership), ['s1 alive', 's2 failed'])
})

void t.test('when servers share an external etcd, a join succeeds only for addresses of existing members', async t => {
  const { s1, s2, network } = await twoServers(t)
  t.equal(await s1.membership.join(['127.0.0.1', '127.0.0.2:8301'], false), 2)
  // This agent belongs to a server of another cluster.
  const stranger = {
    self: agentInfo('x', 'f'),
    datacenter: 'dc1',
    expect: 0,
    carries: false,
    servers: [serverInfo('s9', 'e')],
  }
  network.endpoints.set('127.0.0.3:8301', { ...s2.calls, call: () => Promise.resolve(stranger) })
  network.endpoints.set('127.0.0.4:8301', {
    ...s2.calls,
    call: () => Promise.resolve({ ...stranger, datacenter: 'dc2' }),
  })
  await t.rejects(s1.membership.join(['127.0.0.3'], false), {
    code: 'CLUSTER_JOIN_FAILED',
    message: /not a member of this cluster/,
  })
  await t.rejects(s1.membership.join(['127.0.0.4'], false), { message: /Member 'x' part of wrong datacenter 'dc2'/ })
})

void t.test('a server has no leader and rejects heartbeats until its catalog is loaded', async t => {
  const fake = new FakeClock()
  const memory = openMemoryStore({ clock: fake })
  const arrived: { store?: (store: Store) => void } = {}
  const catalog = Catalog.openDeferred({
    store: new Promise<Store>(resolve => {
      arrived.store = resolve
    }),
    clock: fake,
  })
  const server = await startServer(t, serverInfo('s1', 'a'), {
    memory,
    fake,
    catalog,
    store: 'external-etcd',
    expect: 3,
  })
  t.teardown(async () => {
    await server.stop()
    await memory.close()
  })
  t.strictSame(memberStatuses(server.membership), ['s1 alive'])
  t.equal(server.membership.leader(), '')
  const rejection = t.rejects(server.calls.call('member/heartbeat', heartbeatOf(agentInfo('c1', 'c'))), {
    code: 'STORE_NO_LEADER',
    message: 'No cluster leader',
  })
  await pass(fake, 8000)
  await rejection
  arrived.store?.(memory)
  await pass(fake, 3000)
  t.equal(server.membership.isTaskLeader, true)
  t.equal(catalog.checks.get('s1', 'serfHealth')?.status, 'passing')
})

void t.test('with two servers on one etcd, a silent client agent and a killed server are marked as failed', async t => {
  const etcd = await startEtcd(t)
  const network = fakeRpcNetwork()
  const start = async (name: string, digit: string, last: number) => {
    const store = openEtcdStore({
      connection: { endpoints: [etcd.socket] },
      prefix: 'muster/',
      instance: uuid(digit),
    })
    const catalog = await Catalog.open({ store, clock: systemClock })
    const server = await startServer(t, serverInfo(name, digit, at(last)), {
      memory: store,
      catalog,
      clock: systemClock,
      network,
      store: 'external-etcd',
      expect: 0,
    })
    t.teardown(async () => {
      await server.stop()
      await store.close()
    })
    return server
  }
  const s1 = await start('s1', 'a', 1)
  await until('the first server leads', () => s1.membership.isTaskLeader)
  const s2 = await start('s2', 'b', 2)
  await s2.calls.call('member/heartbeat', heartbeatOf(agentInfo('c1', 'c')))
  await until('both servers list all members', () =>
    [s1, s2].every(({ membership }) => memberStatuses(membership).join() === 'c1 alive,s1 alive,s2 alive'),
  )
  await s1.stop()
  await until('c1 and s1 have failed', () => memberStatuses(s2.membership).join() === 'c1 failed,s1 failed,s2 alive')
  t.equal(s2.membership.isTaskLeader, true)
  t.equal(s2.catalog.checks.get('c1', 'serfHealth')?.status, 'critical')
  await s2.calls.call('member/heartbeat', heartbeatOf(agentInfo('c1', 'c')))
  t.strictSame(memberStatuses(s2.membership), ['c1 alive', 's1 failed', 's2 alive'])
})
