import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import { startNetwork } from '../../support/net.js'
import { propertyRuns } from '../../support/property-runs.js'
import { restartAtNewAddresses } from './restart-at-new-addresses.js'

t.test('a cluster recovers after all three servers are killed and their hosts get new addresses', async t => {
  const network = await startNetwork(t, 3)
  const cluster = await startCluster(t, { servers: 3, hosts: network.hosts })
  await (await cluster.leader()).put('/v1/kv/x', 'kept')
  for (let round = 0; round < propertyRuns(2); round++) {
    const before = cluster.servers.map(server => server.address)
    await Promise.all(cluster.servers.map(server => server.crash()))
    for (const server of cluster.servers) {
      const host = network.hosts.find(one => one.address === server.address)
      if (host === undefined) throw new Error(`no host has ${server.address}`)
      server.host = await network.readdress(host)
    }
    await restartAtNewAddresses(t, cluster, before)
  }
})
