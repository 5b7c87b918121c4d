import { program } from '../../test/support/agent-process.js'
import { Cluster } from '../../test/support/cluster.js'
import type { ClusterAgent } from '../../test/support/cluster-agent.js'
import { commandOf } from './launch.js'
import { timeUntil } from './until.js'

/** Runs a durable single server with these configuration files, and stops it afterwards. */
export async function withSingleServer(
  conf: Readonly<Record<string, unknown>>,
  work: (agent: ClusterAgent) => Promise<void>,
): Promise<void> {
  const cluster = new Cluster()
  try {
    const command = commandOf(program)
    const flags = ['-log-level=warn']
    const agent = await cluster.add({ name: 'bench', role: 'server', expect: 1, conf, command, flags })
    await agent.start()
    await timeUntil(async () => (await agent.api('/v1/agent/ready')).status === 200)
    await work(agent)
  } finally {
    await cluster.close()
  }
}
