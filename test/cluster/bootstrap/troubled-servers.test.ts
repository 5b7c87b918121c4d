import t from 'tap'
import { MemoryServers, type MemoryServer } from './memory-servers.js'

/** Whether a server has opened its store, and so may acknowledge writes. */
async function hasStore({ formation, world }: MemoryServer): Promise<boolean> {
  let isOpen = false
  formation.store.then(
    () => (isOpen = true),
    () => undefined,
  )
  await world.clock.advance(0)
  return isOpen
}

const reasons = ({ formation }: MemoryServer): string =>
  formation
    .failures()
    .map(({ reason }) => reason)
    .join('; ')

/** Starts servers that all expect each other, and join through the first. */
function startAll(world: MemoryServers, size: number): readonly MemoryServer[] {
  const retryJoin = { addresses: ['10.0.0.1'], interval: 1000, maxAttempts: 0 }
  return Array.from({ length: size }, () => world.make({ expect: size, retryJoin }).start())
}

/** Returns three servers of which only the first has joined Raft, because its Raft port is closed. */
async function withClosedRaftPort(world: MemoryServers): Promise<readonly [MemoryServer, MemoryServer, MemoryServer]> {
  world.raft.closedPorts.add('10.0.0.1')
  const servers = startAll(world, 3)
  await world.clock.advance(10_000)
  return servers as [MemoryServer, MemoryServer, MemoryServer]
}

t.test('a new cluster has no store and no leader until a majority of bootstrap_expect has joined Raft', async t => {
  const world = new MemoryServers()
  const all = await withClosedRaftPort(world)
  const [first] = all
  for (const when of ['at first', 'after a restart']) {
    t.strictSame(first.formation.state, { phase: 'forming', voters: { count: 1, needed: 2 } }, when)
    t.strictSame([await hasStore(first), first.formation.leader.address], [false, ''], when)
    for (const one of all) t.match(reasons(one), /cannot reach the Raft port of server s1 at 10.0.0.1:8300/, one.name)
    await first.kill()
    first.start()
    await world.clock.advance(10_000)
  }
  world.raft.closedPorts.clear()
  await world.waitForCluster(all)
  await world.clock.advance(5000)
  for (const one of all) t.strictSame([await hasStore(one), reasons(one)], [true, ''], one.name)
})

t.test('a server that joins a new cluster of five waits for the third voter too', async t => {
  const world = new MemoryServers()
  const [first, second, ...others] = startAll(world, 5) as [MemoryServer, MemoryServer, ...MemoryServer[]]
  await world.until('the first server has won', () => first.phase === 'forming')
  for (const one of others) await one.kill()
  await world.clock.advance(10_000)
  for (const one of [first, second]) {
    t.strictSame(one.formation.state, { phase: 'forming', voters: { count: 2, needed: 3 } })
    t.notOk(await hasStore(one))
  }
  await world.waitForCluster([first, second, ...others.slice(0, 1).map(one => one.start())])
})

t.test('a restart with a lower bootstrap_expect ends the wait for the first majority', async t => {
  const world = new MemoryServers()
  const [first] = await withClosedRaftPort(world)
  await first.stop()
  await world.waitForCluster([first.start({ expect: 1 })])
  t.ok(await hasStore(first))
})

t.test('a cluster that has formed serves with one server after the others have left, also after a restart', async t => {
  const world = new MemoryServers()
  const [first, ...others] = (await world.cluster(3)) as [MemoryServer, ...MemoryServer[]]
  for (const one of others) await world.settle(one.formation.leave())
  await first.kill()
  await world.waitForCluster([first.start()])
  t.ok(await hasStore(first))
})

t.test('a server learns from the others that its Raft port is closed, and they list it too', async t => {
  const world = new MemoryServers()
  const all = await world.cluster(3)
  const [leader, , last] = all as [MemoryServer, MemoryServer, MemoryServer]
  world.raft.closedPorts.add(last.host)
  world.raft.markStopped(last.disk.data?.member ?? '')
  await world.clock.advance(10_000)
  const cause = /server s1 cannot reach the Raft port of server s3/
  t.match(reasons(last), cause)
  t.match(leader.formation.peerFailures(), [{ reason: cause, hint: /open TCP port 8300/ }])
})

t.test('a server whose retry_join reaches only itself reports the other addresses, and tries them again', async t => {
  const world = new MemoryServers()
  world.network.cut('10.0.0.1', '10.0.0.2')
  const retryJoin = { addresses: ['10.0.0.1', '10.0.0.2'], interval: 5000, maxAttempts: 0 }
  const both = [world.make({ expect: 2, retryJoin }).start(), world.make({ expect: 2, retryJoin }).start()] as const
  await world.clock.advance(60_000)
  t.match(reasons(both[0]), /^failed to join 10.0.0.2: cannot reach 10.0.0.2:8301: [^;]*$/)
  world.network.heal()
  await world.waitForCluster(both)
})

t.test('a server whose log has diverged retains its data and rejoins', async t => {
  const changes = {
    'nothing': () => undefined,
    'another entry': ({ disk }: MemoryServer) => (disk.hasDiverged = true),
    'more entries than the leader': ({ disk: { data } }: MemoryServer) => data && (data.index += 100),
  }
  for (const [change, hasLeader, starts, copies, restarts] of [
    ['nothing', true, ['restart'], 0, 0],
    ['nothing', false, ['restart'], 0, 0],
    ['another entry', true, ['join'], 1, 0],
    ['more entries than the leader', true, ['join'], 1, 0],
    ['another entry', false, ['restart', 'join'], 1, 1],
  ] as const) {
    const world = new MemoryServers()
    const all = await world.cluster(3)
    const [first, second, last] = all as [MemoryServer, MemoryServer, MemoryServer]
    await last.kill()
    changes[change](last)
    if (!hasLeader) for (const one of [first, second]) await one.kill()
    last.start()
    await world.clock.advance(3000)
    if (!hasLeader) for (const one of [first, second]) one.start()
    await world.clock.advance(5000)
    await world.waitForCluster(all)
    t.strictSame(
      [last.starts, all.flatMap(({ etcd }) => etcd.divergedCopies).length, last.restarts],
      [starts, copies, restarts],
      `it has ${change}; the others have a leader at its start: ${hasLeader}`,
    )
  }
})
