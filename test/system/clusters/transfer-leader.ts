import type { ClusterAgent } from '../../support/cluster-agent.js'
import { until } from '../../support/until.js'

/** Makes a server the leader, by requests to `through`. */
export async function transferLeader(to: ClusterAgent, through = to, token = ''): Promise<void> {
  type Raft = { Servers: readonly { ID: string; Node: string; Leader: boolean }[] }
  await until(`${to.name} leads`, async () => {
    const { Servers } = await through.get<Raft>(`/v1/operator/raft/configuration?token=${token}`)
    const { ID = '', Leader = false } = Servers.find(({ Node }) => Node === to.name) ?? {}
    if (!Leader) await through.put(`/v1/operator/raft/transfer-leader?id=${ID}&token=${token}`)
    return Leader
  })
}
