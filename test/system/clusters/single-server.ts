import type { Test } from 'tap'
import { newCluster, type Cluster } from '../../support/cluster.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'

/** Starts a cluster with one server, for other agents to join. */
export async function startSingleServer(
  t: Test,
): Promise<{ readonly cluster: Cluster; readonly server: ClusterAgent }> {
  const cluster = newCluster(t)
  const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1 })).start()
  await cluster.leader()
  return { cluster, server }
}
