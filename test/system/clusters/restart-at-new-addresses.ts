import type { Test } from 'tap'
import type { Cluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

/**
 * Starts servers that were killed and given new addresses, without editing their files. Asserts that they form one
 * cluster with its previous data.
 */
export async function restartAtNewAddresses(t: Test, cluster: Cluster, oldAddresses: readonly string[]): Promise<void> {
  const join = cluster.servers.map(server => `-retry-join=${server.address}`)
  for (const server of cluster.servers) server.flags = [...join, '-retry-interval=1s']
  await Promise.all(cluster.servers.map(server => server.start()))
  await cluster.leader()
  for (const server of cluster.servers) {
    t.equal(
      await until('the server responds', async () => {
        const response = await server.api('/v1/kv/x?raw&consistent')
        return response.status === 200 && response.text()
      }),
      'kept',
    )
    await until('all peers have their new addresses', async () => {
      const peers = await server.get<string[]>('/v1/status/peers')
      return (
        JSON.stringify([...peers].sort()) === JSON.stringify(cluster.servers.map(one => `${one.address}:8300`).sort())
      )
    })
  }
  await cluster.waitForMembers(Object.fromEntries(cluster.servers.map(server => [server.name, 'alive' as const])))
  for (const server of cluster.servers) {
    // A member's address changes with its next heartbeat, which may still be in flight when all are listed as alive.
    await until('no old address is left', async () => {
      const members = await server.get<{ Name: string; Addr: string }[]>('/v1/agent/members')
      return !members.some(member => oldAddresses.includes(member.Addr))
    })
  }
}
