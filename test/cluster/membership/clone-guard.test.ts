import t, { type Test } from 'tap'
import { createSession, memberAlive, pushNode } from '../../../src/catalog/index.js'
import { memberMethods, type AgentInfo } from '../../../src/cluster/index.js'
import { replacedAgent } from '../../../src/cluster/membership/clone-guard.js'
import type { Finding } from '../../../src/cluster/membership/probes/suspects.js'
import { milliseconds, seconds } from '../../../src/lib/time/duration.js'
import { idOf, memoryCluster } from './probes/cluster.js'
import { agentInfo, heartbeatOf, pass, serverInfo, startServer, uuid } from './samples.js'

const id = idOf('c1')
const others = ['s1', 's2', 'c2']

/** A cluster in which `c1` holds a session. `startCopy` starts an agent with its ID on the host `c9`. */
async function withOriginal(t: Test) {
  const cluster = await memoryCluster(t, { servers: 2, clients: 2 })
  const { catalog, clock } = cluster
  const session = { id: uuid('5'), node: 'c1', name: '', behavior: '', ttl: '', lockDelay: milliseconds(0) }
  await catalog.execute(
    createSession({ ...session, nodeChecks: ['serfHealth'], serviceChecks: [], checks: [] }, seconds(10)),
  )
  const cloned: string[] = []
  return {
    ...cluster,
    cloned,
    startCopy: (given: Partial<AgentInfo> = {}, host = 'c9') =>
      Promise.all([
        cluster.start(host, { id, ...given }, { onCloned: reason => cloned.push(reason) }),
        pass(clock, 2500),
      ]),
    owner: () => {
      const { node, address } = [...catalog.nodes.all()].find(one => one.id === id) ?? {}
      return `${node} ${address}${catalog.sessions.get(session.id) === undefined ? '' : ' with its session'}`
    },
    cause: () => cluster.client('c9').membership.problems()[0]?.cause ?? '',
  }
}

const original = 'c1 10.0.1.1 with its session'

void t.test(
  'a clone with another name is notified to take a new ID, and cannot remove or restart the node',
  async t => {
    const cluster = await withOriginal(t)
    await cluster.startCopy()
    t.equal(cluster.cloned[0], `Node id ${id} belongs to c1, which is running at 10.0.1.1`)
    const { client } = cluster.open('c8')
    const info = agentInfo('c9', 'c1', { address: '10.0.1.9' })
    for (const method of [memberMethods.leave.name, memberMethods.restart.name]) {
      const call = client.call('10.0.0.1:8301', method, { id, info, grace: 1000, leaves: true })
      await Promise.all([t.rejects(call, { code: 'CLUSTER_ID_IN_USE' }), pass(cluster.clock, 100)])
    }
    t.strictSame([cluster.owner(), cluster.statusOf('c1')], [original, 'alive'])
  },
)

void t.test("a clone's sync does not rename or readdress the node", async t => {
  const { catalog, owner } = await withOriginal(t)
  const nothing = { services: [], checks: [] }
  for (const [name, address] of [
    ['c9', '10.0.1.1'],
    ['c1', '10.0.1.9'],
  ] as const) {
    const node = { id, node: name, address, taggedAddresses: null, meta: null }
    await t.rejects(pushNode(catalog, { node, put: nothing, remove: nothing }), { code: 'CLUSTER_ID_IN_USE' })
  }
  t.equal(owner(), original)
})

void t.test('a clone with the same name is rejected, also while the original restarts, until that fails', async t => {
  const cluster = await withOriginal(t)
  await cluster.startCopy({ name: 'c1' })
  t.match(cluster.cause(), /Node id .* belongs to c1, which is running at 10\.0\.1\.1/)
  t.strictSame(cluster.cloned, [])
  const { membership } = cluster.client('c1')
  await Promise.all([membership.announceRestart({ grace: 20_000, leaves: false }), pass(cluster.clock, 100)])
  cluster.kill('c1')
  await cluster.watch(15_000)
  t.equal(cluster.owner(), original)
  await cluster.watch(12_000)
  t.strictSame([cluster.owner(), cluster.cause()], ['c1 10.0.1.9', ''])
})

void t.test('a new clone waits while the original restarts', async t => {
  const cluster = await withOriginal(t)
  const { membership } = cluster.client('c1')
  await Promise.all([membership.announceRestart({ grace: 30_000, leaves: false }), pass(cluster.clock, 100)])
  cluster.kill('c1')
  await cluster.startCopy()
  await Promise.all([cluster.start('c1'), cluster.watch(5000)])
  t.equal(cluster.owner(), original)
  t.not(cluster.cloned.length, 0)
})

const unreachable: Record<string, (cluster: Awaited<ReturnType<typeof withOriginal>>) => void> = {
  'accepts no connections': cluster => {
    cluster.client('c1').end.server.handle('join/hello', {} as never, () => new Promise(() => undefined))
    cluster.client('c1').end.server.handle('member/probe', {} as never, () => new Promise(() => undefined))
  },
  'is reached only by a witness': cluster => {
    cluster.cut(['c1'], cluster.serverNames)
  },
}
for (const [condition, apply] of Object.entries(unreachable)) {
  void t.test(`an original that ${condition} retains its node, and the clone its ID`, async t => {
    const cluster = await withOriginal(t)
    apply(cluster)
    await cluster.startCopy()
    await cluster.watch(25_000)
    t.strictSame([cluster.owner(), cluster.cloned], [original, []])
    t.match(cluster.cause(), /Node id .* is in use by c1/)
  })
}

void t.test('a machine that crashes and returns at once with a new address retains its node and sessions', async t => {
  const cluster = await withOriginal(t)
  cluster.kill('c1')
  cluster.cut(['c1'], others)
  await cluster.startCopy({ name: 'c1' })
  t.strictSame(await cluster.watch(10_000), {})
  t.equal(cluster.owner(), 'c1 10.0.1.9 with its session')
})

void t.test('a machine that crashes and returns with a new name renames its node without waiting', async t => {
  const cluster = await withOriginal(t)
  cluster.kill('c1')
  await Promise.all([cluster.start('c1', { name: 'renamed' }), pass(cluster.clock, 200)])
  t.equal(cluster.owner(), 'renamed 10.0.1.1')
})

void t.test('of two clones of a stopped machine that start together, one gets the node', async t => {
  const cluster = await withOriginal(t)
  cluster.kill('c1')
  await cluster.watch(10_000)
  const owners = new Set<string>()
  const starts = ['c8', 'c9'].map(host =>
    cluster.start(host, { id }, { onCloned: reason => cluster.cloned.push(reason) }),
  )
  for (let step = 0; step < 500; step++) {
    await cluster.clock.advance(10)
    owners.add(cluster.owner())
  }
  await Promise.all(starts)
  owners.delete('c1 10.0.1.1')
  t.equal(owners.size, 1)
  t.match(cluster.cloned[0], `belongs to ${cluster.owner().split(' ')[0]}`)
})

void t.test('a cloned server on a shared etcd neither replaces nor removes the original', async t => {
  const cluster = await withOriginal(t)
  const { servers, clock, open, catalog } = cluster
  const options = { memory: servers[0]?.store, fake: clock, store: 'external-etcd', calls: open('s9').calls } as const
  const clone = await startServer(t, serverInfo('s9', 'a1', { address: '10.0.0.9' }), options as never)
  await cluster.watch(5000)
  t.match(clone.membership.conflict?.message, /belongs to s1, which is running at 10\.0\.0\.1/)
  const before = catalog.nodes.find('s1')
  await Promise.all([clone.membership.leave(), cluster.watch(2000)])
  t.match(before, { address: '10.0.0.1' })
  t.equal(catalog.nodes.find('s1'), before)
})

void t.test('of two first heartbeats with one ID that arrive together, only one is accepted', async t => {
  const { calls } = await startServer(t, serverInfo('s1', 'a'))
  const beats = ['one', 'other'].map(name =>
    calls.call(memberMethods.heartbeat.name, heartbeatOf(agentInfo(name, 'c'))),
  )
  t.match(await Promise.allSettled(beats), [{ status: 'fulfilled' }, { reason: { code: 'CLUSTER_ID_IN_USE' } }])
})

void t.test('an agent cannot replace another one than the server has found to be stopped', async t => {
  const { catalog, owner } = await withOriginal(t)
  const info = agentInfo('c9', 'c1')
  const replaces = agentInfo('earlier', 'c1')
  await t.rejects(catalog.execute(memberAlive({ info, tags: {}, replaces })), { code: 'CLUSTER_ID_IN_USE' })
  t.equal(owner(), original)
})

void t.test('a server that has just started draws no conclusion from the silence of an original', async t => {
  const { catalog, clock } = await withOriginal(t)
  const after = (ms: number) => ({
    catalog,
    clock,
    respondingSince: () => clock.monotonic() - ms,
    investigate: () => Promise.resolve(['dead'] as const),
    agentRpc: { call: () => Promise.reject(new Error('timeout')) },
  })
  const beat = heartbeatOf(agentInfo('c9', 'c1'))
  await t.rejects(replacedAgent(after(1000), beat), { code: 'CLUSTER_ID_IN_USE' })
  t.match(await replacedAgent(after(5000), beat), { name: 'c1' })
})

void t.test('an original is replaced only if the servers have found that it has stopped', async t => {
  const { catalog, clock, network } = await startServer(t, serverInfo('s1', 'a'))
  const info = agentInfo('web', '1')
  await catalog.execute(memberAlive({ info, tags: {} }))
  const replace = (finding: Finding) =>
    replacedAgent(
      {
        catalog,
        clock,
        agentRpc: network.client,
        investigate: () => Promise.resolve([finding]),
        respondingSince: () => -Infinity,
      },
      heartbeatOf({ ...info, name: 'clone', address: '192.0.2.9' }),
    )
  for (const finding of ['heartbeating', 'reached', 'overloaded'] as const)
    await t.rejects(replace(finding), { code: 'CLUSTER_ID_IN_USE' }, finding)
  t.strictSame(await replace('dead'), info)
})
