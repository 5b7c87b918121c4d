import t from 'tap'
import { MemoryServers, type MemoryServer } from './memory-servers.js'

// The clock does not advance between a change and the reads, so no server has polled its etcd since.

async function calmCluster(): Promise<readonly [MemoryServers, MemoryServer, MemoryServer, MemoryServer]> {
  const world = new MemoryServers()
  const servers = await world.cluster(3)
  await world.clock.advance(20_000)
  const leader = world.leader(servers)
  const [follower, other] = servers.filter(server => server !== leader) as [MemoryServer, MemoryServer]
  return [world, leader, follower, other]
}

/** The servers in the Raft configuration and in the health report, with a star for the leader. */
async function listed(world: MemoryServers, { formation: { operator } }: MemoryServer): Promise<readonly string[]> {
  const reports = await world.settle(Promise.all([operator.raft({}), operator.health()]))
  return reports.map(({ servers }) =>
    servers
      .map(({ id, leader }) => `${id}${leader ? '*' : ''}`)
      .sort()
      .join(),
  )
}

const expected = (leader: MemoryServer, ...others: readonly MemoryServer[]): readonly string[] =>
  Array<string>(2).fill([`${leader.id}*`, ...others.map(({ id }) => id)].sort().join())

void t.test('no server lists a Raft peer after its removal', async t => {
  const [world, leader, follower, gone] = await calmCluster()
  await gone.kill()
  await world.settle(leader.formation.operator.removePeer({ id: gone.id }))
  t.equal(leader.formation.peers().length, 2)
  for (const server of [follower, leader]) t.strictSame(await listed(world, server), expected(leader, follower))
})

void t.test('two servers that remove the same Raft peer at once both succeed', async t => {
  const [world, leader, follower, gone] = await calmCluster()
  await gone.kill()
  const servers = [leader, follower]
  await world.settle(Promise.all(servers.map(({ formation }) => formation.operator.removePeer({ id: gone.id }))))
  for (const server of servers) t.strictSame(await listed(world, server), expected(leader, follower))
})

void t.test(
  'a leadership transfer to a peer that another server has just removed fails with CLUSTER_UNKNOWN_PEER',
  async t => {
    const [world, leader, follower, gone] = await calmCluster()
    await gone.kill()
    await world.settle(leader.formation.operator.removePeer({ id: gone.id }))
    await t.rejects(world.settle(follower.formation.operator.transferLeader(gone.id)), { code: 'CLUSTER_UNKNOWN_PEER' })
  },
)

void t.test('after a leadership transfer, every server lists the new leader and can transfer again', async t => {
  const [world, leader, next, other] = await calmCluster()
  await world.settle(leader.formation.operator.transferLeader(next.id))
  for (const server of [leader, other, next]) t.strictSame(await listed(world, server), expected(next, leader, other))
  await world.settle(next.formation.operator.transferLeader(leader.id))
  await world.settle(other.formation.operator.transferLeader(next.id))
  t.strictSame(await listed(world, leader), expected(next, leader, other))
})

void t.test('without a quorum, only a stale read lists the Raft servers and their health', async t => {
  const [world, leader, follower, other] = await calmCluster()
  await Promise.all([follower.kill(), other.kill()])
  const { operator } = leader.formation
  await t.rejects(world.settle(operator.raft({})), { code: 'STORE_NO_LEADER', message: 'No cluster leader' })
  t.equal((await operator.raft({ stale: true })).servers.length, 3)
  await t.rejects(world.settle(operator.health()), { code: 'STORE_NO_LEADER' })
  t.match(await world.settle(operator.health({ stale: true })), { healthy: false, servers: { length: 3 } })
})

void t.test('neither the only voter nor one that the remaining majority needs is removed from Raft', async t => {
  const [world, leader, follower, gone] = await calmCluster()
  await gone.kill()
  await world.clock.advance(5000)
  await t.rejects(world.settle(leader.formation.operator.removePeer({ id: follower.id })), { code: 'CLUSTER_UNSAFE' })
  for (const { id } of [gone, follower]) await world.settle(leader.formation.operator.removePeer({ id }))
  await t.rejects(world.settle(leader.formation.operator.removePeer({ id: leader.id })), {
    code: 'CLUSTER_LAST_SERVER',
  })
})

void t.test('a voter that etcd lists without a name is counted, and removed by its node ID', async t => {
  const [world, leader, follower, gone] = await calmCluster()
  for (const { id } of [follower, gone]) leader.etcd.hiddenNames.add(id)
  const { operator } = leader.formation
  t.strictSame(await listed(world, leader), expected(leader, follower, gone))
  await gone.kill()
  await world.clock.advance(5000)
  t.match(await world.settle(operator.health()), { healthy: false, failureTolerance: 0 })
  await world.settle(operator.removePeer({ id: gone.id }))
  t.equal(world.raft.clusters[0]?.members.length, 2)
})

void t.test('a voter that no server is known for is counted, and fails a removal that may mean it', async t => {
  for (const by of [{ id: 'e999' }, { address: '10.0.0.9:8300' }]) {
    const [world, leader] = await calmCluster()
    const { operator } = leader.formation
    const unnamed = { id: 'e999', name: '', peerUrls: ['http://10.0.0.9:8300'], learner: false }
    for (const cluster of world.raft.clusters) world.raft.commitMembers(cluster, [...cluster.members, unnamed])
    t.match(await world.settle(operator.health()), { failureTolerance: 0, servers: { length: 4 } })
    const rejection = { code: 'CLUSTER_UNIDENTIFIED_PEER', hint: 'remove-peer -id=e999' }
    await t.rejects(world.settle(operator.removePeer({ id: 'other' })), rejection)
    await t.rejects(world.settle(leader.formation.remove('other')), rejection)
    await world.settle(operator.removePeer(by))
    t.equal(world.raft.clusters[0]?.members.length, 3)
    t.equal(await world.settle(leader.formation.remove('other')), false)
  }
})

void t.test('a learner that has never started is removed by its address', async t => {
  const [world, leader] = await calmCluster()
  await leader.etcd.admin.addLearner(['http://10.0.0.9:8300'])
  await world.settle(leader.formation.operator.removePeer({ address: '10.0.0.9:8300' }))
  t.equal(world.raft.clusters[0]?.members.length, 3)
})
