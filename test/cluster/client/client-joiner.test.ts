import t, { type Test } from 'tap'
import { ClientJoiner, type JoinReason } from '../../../src/cluster/client/client-joiner.js'
import {
  lanAddress,
  memberMethods,
  registerAgeHandler,
  ServerPool,
  type ServerInfo,
} from '../../../src/cluster/index.js'
import { ClusterGuard, createRpcClient } from '../../../src/cluster/rpc/index.js'
import { methods } from '../../../src/cluster/server-messages.js'
import { systemClock as clock } from '../../../src/lib/async/clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { noRequirements } from '../../support/rpc-without-acls.js'
import { newRandom } from '../../support/seeded.js'
import { until } from '../../support/until.js'
import { agentInfo, serverInfo } from '../membership/samples.js'

/** A server, or with `servers` a client agent that knows them. Without an ID, it is of an earlier release. */
async function startPeer(t: Test, name: string, id: string | undefined, servers?: readonly ServerInfo[]) {
  const guard = new ClusterGuard({ isServer: servers === undefined, clock, log: new RecordingLog() })
  guard.setSource(() => id)
  const rpc = testRpcServer(id === undefined ? {} : { guard })
  await rpc.start()
  t.teardown(() => rpc.close())
  const info = serverInfo(name, name, { ports: { raft: 0, lan: rpc.ports.lan, wan: 0 } })
  const self = { ...info, server: servers === undefined }
  rpc.handle(methods.hello.name, noRequirements, () =>
    Promise.resolve({ self, datacenter: 'dc1', servers: servers ?? [] }),
  )
  rpc.handle(memberMethods.heartbeat.name, noRequirements, () => Promise.resolve({}))
  registerAgeHandler(rpc, () => 0)
  return { info, address: lanAddress(info), stop: () => rpc.close() }
}

/** A client agent of cluster `a`, and a server of that cluster and of cluster `b`. */
async function setUp(t: Test) {
  const own = await startPeer(t, 'a1', 'a')
  const other = await startPeer(t, 'b1', 'b')
  const log = new RecordingLog()
  const guard = new ClusterGuard({ isServer: false, clock, log })
  const rpc = createRpcClient({ clock, guard })
  const agentRpc = createRpcClient({ clock, guard })
  const pool = new ServerPool({ agentId: 'c', initial: [own.info], rpc, clock, random: newRandom(), log })
  guard.setSource(() => pool.clusterId)
  t.teardown(() => {
    for (const one of [pool.selector, rpc, agentRpc]) one.close()
  })
  await pool.call(memberMethods.heartbeat.name, {})
  return {
    own,
    other,
    pool,
    joiner: new ClientJoiner({ self: () => agentInfo('c', 'c'), pool, agentRpc, guard, port: 8301 }),
    state: () => [pool.clusterId, ...pool.servers().map(({ name }) => name)].join(' '),
    skipped: () => guard.problems().map(({ subject }) => subject),
    outage: async () => {
      await own.stop()
      pool.selector.checkNow()
      await until('the outage is detected', () => pool.isDown)
    },
  }
}

for (const [reason, isDown, moves] of [
  ['request', false, true],
  ['retry', false, false],
  ['retry', true, true],
  ['search', true, true],
] satisfies [JoinReason, boolean, boolean][]) {
  const title = `a ${reason} at a given address ${moves ? 'moves' : 'does not move'} a client agent to another cluster`
  void t.test(`${title} while its servers are ${isDown ? 'down' : 'up'}`, async t => {
    const { other, pool, joiner, state, skipped, outage } = await setUp(t)
    if (isDown) await outage()
    t.equal(await joiner.join([other.address], reason), 1)
    t.strictSame([state(), skipped()], moves ? ['b b1', []] : ['a a1', [other.address]])
    t.equal(pool.clusterChange.remainingMs > 30_000, moves)
  })
}

void t.test('a client agent stays in its cluster if one of the given addresses is a server of it', async t => {
  const { own, other, joiner, state, skipped } = await setUp(t)
  await joiner.join([other.address, own.address], 'request')
  t.strictSame([state(), skipped()], ['a a1', [other.address]])
})

void t.test('a client agent moves through a client agent of another cluster only if its servers respond', async t => {
  const { other, joiner, state } = await setUp(t)
  const gone = await startPeer(t, 'd1', 'd')
  await gone.stop()
  await joiner.join([(await startPeer(t, 'd2', 'd', [gone.info])).address], 'request')
  t.equal(state(), 'a a1')
  await joiner.join([(await startPeer(t, 'b2', 'b', [other.info])).address], 'request')
  t.equal(state(), 'b b1')
})

void t.test('a client agent learns servers only from remembered members of its own cluster', async t => {
  const { other, joiner, state, skipped, outage } = await setUp(t)
  await outage()
  const replacement = await startPeer(t, 'a2', 'a')
  const members = [await startPeer(t, 'a3', 'a', [replacement.info]), await startPeer(t, 'b2', 'b', [other.info])]
  t.equal(await joiner.queryRemembered(members.map(({ address }) => address)), 1)
  t.strictSame([state(), skipped()], ['a a1 a2', [members[1]?.address]])
})

void t.test('a server of an earlier release matches any cluster ID, and may get another one later', async t => {
  const { pool, joiner, state, outage } = await setUp(t)
  await outage()
  await joiner.queryRemembered([(await startPeer(t, 'e1', undefined)).address])
  await pool.call(memberMethods.heartbeat.name, {}, { mayRetry: true })
  t.strictSame([state(), pool.clusterChange.remainingMs], [' a1 e1', 0])
})

void t.test('a client agent ignores the servers of another datacenter that a peer lists', async t => {
  const { own, joiner, state } = await setUp(t)
  const remote = await startPeer(t, 'e1', 'a')
  const peer = await startPeer(t, 'c2', 'a', [own.info, { ...remote.info, datacenter: 'dc2' }])
  await joiner.join([peer.address], 'request')
  t.equal(state(), 'a a1')
})
