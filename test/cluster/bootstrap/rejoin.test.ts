import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { until } from '../../support/until.js'
import { TestServers } from './test-servers.js'

t.test('when the leader leaves a two-server cluster, the other continues and the first can rejoin', async t => {
  const servers = new TestServers(t)
  const [one, two] = await servers.cluster(2)
  if (one === undefined || two === undefined) return
  await one.put('k', 'v')
  const leader = servers.leader([one, two])
  const other = leader === one ? two : one
  await leader.formation.leave()
  t.equal(leader.formation.state.phase, 'left')
  await servers.waitForCluster([other])
  await other.put('k', 'w')
  await until('the server that left is no longer listed', () => other.formation.servers().length === 1, 30_000)
  await leader.stop()
  await leader.start()
  await leader.formation.started
  t.equal(leader.formation.state.phase, 'waiting', 'it does not contact its previous peers by itself')
  t.equal(await leader.formation.join([other.address]), 1)
  await servers.waitForCluster([one, two])
  t.equal(await leader.get('k'), 'w')
})

t.test('a server that left rejoins its previous cluster when restarted with rejoinAfterLeave', async t => {
  const servers = new TestServers(t)
  const [one, two, three] = await servers.cluster(3)
  if (one === undefined || two === undefined || three === undefined) return
  await three.formation.leave()
  await servers.waitForCluster([one, two])
  await three.stop()
  await three.start({ rejoinAfterLeave: true })
  await servers.waitForCluster([one, two, three])
})

t.test('a server that was removed from Raft while it was down rejoins when it restarts', async t => {
  const servers = new TestServers(t)
  const [one, two, three] = await servers.cluster(3)
  if (one === undefined || two === undefined || three === undefined) return
  await three.kill()
  t.equal(await one.formation.remove(three.id), true)
  await servers.waitForCluster([one, two])
  await two.put('k', 'v')
  await three.start()
  await servers.waitForCluster([one, two, three])
  t.equal(await three.get('k'), 'v')
})

t.test('a server that lost its etcd data rejoins the cluster', async t => {
  const servers = new TestServers(t)
  const [one, two, three] = await servers.cluster(3)
  if (one === undefined || two === undefined || three === undefined) return
  await three.kill()
  three.process.discardData()
  await three.start()
  await servers.waitForCluster([one, two, three])
})

t.test('a server that is restored from a newer disk copy than the majority retains that data and rejoins', async t => {
  const servers = new TestServers(t)
  const all = await servers.cluster(3)
  const [one, two, three] = all
  if (one === undefined || two === undefined || three === undefined) return
  // A member stores that the last promotion is committed only with the next write.
  await one.put('k', 'first')
  for (const server of all) await server.get('k')
  const older = [one, two].map(({ directory }) => path.join(directory, 'etcd', 'data'))
  await Promise.all(all.map(server => server.kill()))
  for (const data of older) fs.cpSync(data, `${data}.copy`, { recursive: true })
  await Promise.all(all.map(server => server.start()))
  await three.put('k', 'lost')
  await Promise.all(all.map(server => server.kill()))
  for (const data of older) {
    fs.rmSync(data, { recursive: true })
    fs.renameSync(`${data}.copy`, data)
  }
  await Promise.all([one.start(), two.start()])
  await one.put('k', 'restored')
  await three.start()
  await servers.waitForCluster(all)
  t.equal(await three.get('k'), 'restored')
  t.strictSame(
    all.map(({ process }) => process.divergedCopies.length),
    [0, 0, 1],
  )
})

t.test('no data is lost when all servers are killed and restarted', async t => {
  const servers = new TestServers(t)
  const all = await servers.cluster(3)
  await all[1]?.put('k', 'v')
  await Promise.all(all.map(one => one.kill()))
  await Promise.all(all.map(one => one.start()))
  t.ok(all.every(one => one.formation.state.phase !== 'left'))
  await servers.waitForCluster(all)
  t.equal(await all[2]?.get('k'), 'v')
})
