import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import { killAll } from '../../support/processes.js'
import { someOf } from '../../support/property-runs.js'
import { until } from '../../support/until.js'
import { Ledger, waitForAllAlive, followers } from './ledger.js'

t.test('a cluster recovers from restarts of its agents and their etcd processes', async t => {
  const cluster = await startCluster(t, { servers: 3, conf: { 'web.json': { service: { name: 'web', port: 80 } } } })
  const ledger = new Ledger()

  await t.test('a killed etcd on a follower, the leader or all servers is restarted without losing writes', async t => {
    await ledger.write(await cluster.leader())
    const leader = await cluster.leader()
    const [follower] = followers(cluster, leader)
    if (follower === undefined) throw new Error('no follower')
    for (const victims of [[follower], [leader], cluster.servers]) {
      for (const { etcd } of victims) {
        t.equal(etcd.length, 1)
        killAll(etcd)
      }
      for (const server of cluster.servers) await ledger.write(server)
      await until('every server has an etcd', () => cluster.servers.every(server => server.etcd.length === 1))
      await ledger.verify(t, cluster.servers)
    }
    t.ok(cluster.servers.every(server => server.running))
  })

  await t.test('a killed agent adopts its still running etcd at the next start', async t => {
    const server = await cluster.leader()
    const [other] = followers(cluster, server)
    if (other === undefined) throw new Error('no follower')
    const before = server.etcd
    const { Config } = await server.get<{ Config: { NodeID: string } }>('/v1/agent/self')
    await server.stop('SIGKILL')
    t.strictSame(server.etcd, before, 'etcd outlives its agent')
    // Its etcd is still the leader, but has no agent to report server health, so the queried server determines it.
    t.match(await other.get('/v1/operator/autopilot/state'), {
      Healthy: false,
      Leader: Config.NodeID,
      Servers: { [Config.NodeID]: { Healthy: false, Status: 'leader' } },
    })
    t.equal((await other.api('/v1/operator/autopilot/health')).status, 429)
    t.match(await other.cli('operator', 'autopilot', 'state'), { code: 0, out: /^Healthy: +false$/m })
    await server.start()
    await waitForAllAlive(cluster)
    t.strictSame(server.etcd, before)
    await server.stop()
    t.strictSame(server.etcd, [], 'a graceful stop also stops etcd')
    await server.start()
    await waitForAllAlive(cluster)
  })

  await t.test('a cluster recovers its data and members after all servers restart without join flags', async t => {
    for (const server of cluster.servers) await ledger.write(server)
    for (const signal of someOf(['SIGKILL', 'SIGTERM'])) {
      await Promise.all(cluster.servers.map(server => (signal === 'SIGKILL' ? server.crash() : server.stop(signal))))
      // Without join flags, the servers must find each other from their persisted state.
      for (const server of cluster.servers) server.flags = []
      await Promise.all(cluster.servers.map(server => server.start()))
      await cluster.leader()
      await waitForAllAlive(cluster)
      await ledger.verify(t, cluster.servers)
      for (const server of cluster.servers)
        await until(
          'DNS has all three instances of web',
          async () => (await server.dig('web.service.consul')).answer.length === 3,
        )
      await ledger.write(await cluster.leader())
    }
  })
})
