import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import { loopbackHost } from '../../support/agent-host.js'
import { propertyRuns } from '../../support/property-runs.js'
import { restartAtNewAddresses } from './restart-at-new-addresses.js'

t.test('a cluster recovers after all three servers are killed and restarted on new loopback addresses', async t => {
  const cluster = await startCluster(t, { servers: 3 })
  await (await cluster.leader()).put('/v1/kv/x', 'kept')
  for (let round = 0; round < propertyRuns(2); round++) {
    const before = cluster.servers.map(server => server.address)
    await Promise.all(cluster.servers.map(server => server.crash()))
    for (const server of cluster.servers) server.host = await loopbackHost()
    await restartAtNewAddresses(t, cluster, before)
  }
})
