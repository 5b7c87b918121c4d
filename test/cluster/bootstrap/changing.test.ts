import t from 'tap'
import { loopbackAddress } from '../../support/loopback-address.js'
import { until } from '../../support/until.js'
import { TestServers } from './test-servers.js'

t.test('Raft leadership can be transferred, and a removed peer rejoins by itself', async t => {
  const servers = new TestServers(t)
  const all = await servers.cluster(3)
  const leader = servers.leader(all)
  const [next, last] = all.filter(one => one !== leader)
  if (next === undefined || last === undefined) return
  await last.put('k', 'v')
  await last.formation.operator.transferLeader(next.id)
  await until('the chosen server is the leader', () => next.formation.leader.isSelf)
  await last.formation.operator.transferLeader(undefined)
  await until('leadership moves again', () => !next.formation.leader.isSelf && next.formation.leader.address !== '')
  await t.rejects(leader.formation.operator.transferLeader('nobody'), {
    code: 'CLUSTER_UNKNOWN_PEER',
    message: 'id "nobody" was not found in the Raft configuration',
  })
  await t.rejects(leader.formation.operator.removePeer({ address: '127.0.0.1:1' }), {
    code: 'CLUSTER_UNKNOWN_PEER',
    message: 'address "127.0.0.1:1" was not found in the Raft configuration',
  })
  t.equal(await leader.formation.remove('nobody'), false)

  const victim = all.find(one => !one.formation.leader.isSelf)
  const remover = all.find(one => one !== victim)
  if (victim === undefined || remover === undefined) return
  await remover.formation.operator.removePeer({ address: `${victim.address}:8300` })
  await until('the removed server starts to rejoin', () =>
    victim.log.messages('warn').some(message => message.includes('rejoining from scratch')),
  )
  await servers.waitForCluster(all)
  t.equal(await victim.get('k'), 'v')

  const health = await until('autopilot reports three healthy voters', async () => {
    const found = await victim.formation.operator.health()
    // The health report may be two seconds old, from before the rejoined server became a voter.
    const voters = found.servers.filter(({ voter }) => voter)
    return voters.length === 3 && found.healthy ? found : undefined
  })
  t.equal(health.failureTolerance, 1)
  t.strictSame(
    health.servers
      .map(({ name, voter, status, version }) => ({ name, voter, status, version }))
      .sort((a, b) => a.name.localeCompare(b.name)),
    ['s1', 's2', 's3'].map(name => ({ name, voter: true, status: 'alive', version: '1.0.0' })),
  )
  t.equal(health.servers.filter(({ leader }) => leader).length, 1)
})

t.test('a join tries every address of a host name, reports each failure, and stops at the retry limit', async t => {
  const servers = new TestServers(t)
  const one = await (await servers.make({ expect: 0 })).start()
  const nobody = await loopbackAddress()
  const two = await servers.make({
    expect: 0,
    resolve: host =>
      host === 'servers.test'
        ? Promise.resolve([one.address, nobody])
        : Promise.reject(new Error(`no such host ${host}`)),
  })
  await two.start()
  t.equal(await two.formation.join(['servers.test']), 1, 'one of two addresses responds')
  await t.rejects(two.formation.join(['nobody.test', '127.0.0.1:1']), {
    code: 'CLUSTER_JOIN_FAILED',
    message: /^Failed to join nobody\.test: no such host nobody\.test; Failed to join 127\.0\.0\.1:1: /,
  })
  await t.rejects(two.formation.join(['a b']), { message: 'Failed to join a b: not a valid host[:port]' })
  const three = await (
    await servers.make({
      startJoin: ['127.0.0.1:1'],
      retryJoin: { addresses: ['127.0.0.1:1'], interval: 10, maxAttempts: 3 },
    })
  ).start()
  await t.rejects(three.formation.started, { code: 'CLUSTER_JOIN_FAILED' })
  await until('the join is given up', () => three.exhausted === 'agent: max join LAN retry exhausted, exiting')
  t.equal(
    three.log.messages('warn').filter(message => message.includes('join failed')).length,
    1,
    'a repeated failure is logged once',
  )
  t.equal(one.formation.state.phase, 'waiting', 'without bootstrap_expect, no server bootstraps')
})

t.test('a server that is stopped while its etcd starts for a join retains its data, and resumes the join', async t => {
  const servers = new TestServers(t)
  const first = await (await servers.make({ expect: 1 })).start()
  await servers.waitForCluster([first])
  const second = await (await servers.make()).start()
  const start = second.process.start.bind(second.process)
  let stopping: Promise<void> | undefined
  // The member has caught up, so the leader may promote it, but the stop arrives before the start has returned.
  second.process.start = async how => {
    await start(how)
    stopping = second.stop()
    await until('etcd stops', () => second.process.state !== 'running')
    throw new Error('etcd was stopped')
  }
  await second.formation.join([first.address])
  await until('the server stops', () => stopping !== undefined)
  await stopping
  t.ok(second.process.hasData)
  await second.start()
  await servers.waitForCluster([first, second])
  await second.put('key', 'value')
  t.equal(await first.get('key'), 'value')
})
