import { once } from 'node:events'
import fs from 'node:fs/promises'
import net from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { Cluster } from '../../test/support/cluster.js'
import type { ClusterAgentOptions, ClusterAgent } from '../../test/support/cluster-agent.js'
import { timeUntil } from '../support/until.js'

/** CPU time in ms, and bytes allocated so far and now in use on the JavaScript heap, in MB. */
export interface Usage {
  readonly cpu: number
  readonly allocated: number
  readonly heap: number
}

export interface ProbedAgent {
  readonly agent: ClusterAgent
  /** @param collect run the garbage collector first */
  usage(collect?: boolean): Promise<Usage>
}

const managementToken = '5c0b6b1e-1c0d-4f4e-9a52-6a0f5a3d0001'

const settings = {
  acl: {
    enabled: true,
    default_policy: 'deny',
    tokens: { initial_management: managementToken, agent: managementToken, default: managementToken },
  },
  telemetry: { prometheus_retention_time: '1m' },
}

/** Runs a server and a client agent with ACLs, both with `usage-probe.ts` preloaded. */
export async function withProbedCluster<Result>(
  work: (server: ProbedAgent, client: ProbedAgent) => Promise<Result>,
): Promise<Result> {
  const cluster = new Cluster()
  try {
    const server = await start(cluster, { name: 'server', role: 'server', expect: 1 })
    const flags = [`-retry-join=${server.agent.address}`]
    return await work(server, await start(cluster, { name: 'client', role: 'client', flags }))
  } finally {
    await cluster.close()
  }
}

async function start(cluster: Cluster, plan: Omit<ClusterAgentOptions, 'host' | 'directory'>): Promise<ProbedAgent> {
  const socketPath = path.join(os.tmpdir(), `muster-probe-${process.pid}-${Date.now()}`)
  const agent = await cluster.add({
    ...plan,
    flags: ['-log-level=error', ...(plan.flags ?? [])],
    conf: { 'agent.json': settings },
    nodeFlags: ['--expose-gc', `--import=${path.resolve('build/bench/support/usage-probe.js')}`],
    env: { USAGE_PROBE: socketPath },
  })
  await agent.start()
  await timeUntil(async () => (await agent.api('/v1/agent/ready')).ok, 50)
  const socket = net.connect(socketPath).on('error', () => undefined)
  await once(socket, 'connect')
  await fs.rm(socketPath)
  return {
    agent,
    usage: async (collect = false) => {
      socket.write(collect ? 'collect\n' : '\n')
      return JSON.parse(String((await once(socket, 'data'))[0])) as Usage
    },
  }
}
