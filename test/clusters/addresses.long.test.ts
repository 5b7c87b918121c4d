import t from 'tap'
import { startCluster } from '../support/cluster.js'
import { loopbackPlace } from '../support/place.js'
import { propertyRuns } from '../support/property-runs.js'
import { startElsewhere } from './start-elsewhere.js'

t.test('a cluster recovers after all three servers are killed and restarted on new loopback addresses', async t => {
  const cluster = await startCluster(t, { servers: 3 })
  await (await cluster.leader()).put('/v1/kv/x', 'kept')
  for (let round = 0; round < propertyRuns(2); round++) {
    const before = cluster.servers.map(server => server.address)
    await Promise.all(cluster.servers.map(server => server.crash()))
    for (const server of cluster.servers) server.place = await loopbackPlace()
    await startElsewhere(t, cluster, before)
  }
})
