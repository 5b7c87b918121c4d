import type { Cluster } from '../../support/cluster.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import type { Host, Network } from '../../support/net.js'
import { killAll } from '../../support/processes.js'

/** A failure that can be injected into a server and later repaired. */
interface Fault {
  readonly name: string
  inject(victim: ClusterAgent): Promise<void>
  repair(victim: ClusterAgent): Promise<void>
}

const noop = (): Promise<void> => Promise.resolve()

/** The faults for three servers on a test network. Each repair leaves all servers healthy. */
function faultsOf(cluster: Cluster, network: Network): readonly Fault[] {
  const hostOf = (agent: ClusterAgent): Host => {
    const host = network.hosts.find(one => one.address === agent.address)
    if (host === undefined) throw new Error(`${agent.name} has no host`)
    return host
  }
  const start = async (agent: ClusterAgent): Promise<void> => {
    if (!agent.running) await agent.start()
  }
  return [
    {
      name: 'kill the agent',
      inject: async victim => {
        await victim.stop('SIGKILL')
      },
      repair: start,
    },
    { name: 'kill agent and etcd', inject: victim => victim.crash(), repair: start },
    {
      name: 'kill etcd',
      inject: async victim => {
        killAll(victim.etcd)
      },
      repair: noop,
    },
    {
      name: 'stop the agent',
      inject: async victim => {
        await victim.stop('SIGTERM')
      },
      repair: start,
    },
    {
      name: 'kill all',
      inject: async () => {
        await Promise.all(cluster.servers.map(server => server.crash()))
      },
      repair: async () => {
        await Promise.all(cluster.servers.map(start))
      },
    },
    {
      name: 'pause agent and etcd',
      inject: async victim => {
        victim.pause()
      },
      repair: async victim => {
        victim.resume()
      },
    },
    {
      name: 'pause the agent',
      inject: async victim => {
        victim.pauseAgent()
      },
      repair: async victim => {
        victim.resume()
      },
    },
    {
      name: 'pause the agent repeatedly',
      inject: async victim => {
        for (let moment = 0; moment < 8; moment++) {
          victim.pauseAgent()
          await new Promise(resolve => setTimeout(resolve, 50 + 200 * moment))
          victim.resume()
          await new Promise(resolve => setTimeout(resolve, 150))
        }
      },
      repair: noop,
    },
    {
      name: 'transfer leadership',
      inject: async victim => {
        await victim.api('/v1/operator/raft/transfer-leader', { method: 'POST' }).catch(() => undefined)
      },
      repair: noop,
    },
    {
      name: 'pause etcd',
      inject: async victim => {
        killAll(victim.etcd, 'SIGSTOP')
      },
      repair: async victim => {
        killAll(victim.etcd, 'SIGCONT')
      },
    },
    { name: 'partition', inject: victim => network.partition(hostOf(victim)), repair: () => network.heal() },
    {
      name: 'one-way partition',
      inject: async victim => {
        for (const other of network.hosts) if (other !== hostOf(victim)) await network.cut(hostOf(victim), other)
      },
      repair: () => network.heal(),
    },
    {
      name: 'lose packets',
      inject: victim => network.loss(hostOf(victim), 30),
      repair: victim => network.loss(hostOf(victim), 0),
    },
  ]
}

/**
 * Injects and repairs one fault at a time until `running` returns false. At least half of them target the leader.
 * Resolves with a timestamped log.
 */
export async function injectFaults(
  cluster: Cluster,
  network: Network,
  plan: { readonly random: () => number; readonly running: () => boolean },
): Promise<readonly string[]> {
  const { random, running } = plan
  const done: string[] = []
  const startedAt = performance.now()
  const wait = async (least: number, more: number): Promise<void> => {
    const end = performance.now() + least + random() * more
    while (running() && performance.now() < end) await new Promise(resolve => setTimeout(resolve, 50))
  }
  const faults = faultsOf(cluster, network)
  // Runs every fault once, in random order, before any repeats.
  let remaining: Fault[] = []
  await wait(1000, 1000)
  while (running()) {
    if (remaining.length === 0) remaining = [...faults]
    const [fault] = remaining.splice(Math.floor(random() * remaining.length), 1)
    const randomServer = cluster.servers[Math.floor(random() * cluster.servers.length)]
    const victim =
      random() < 0.5 ? await cluster.leader(cluster.servers, 10_000).catch(() => randomServer) : randomServer
    if (fault === undefined || victim === undefined) continue
    done.push(`${((performance.now() - startedAt) / 1000).toFixed(1)} s: ${fault.name}, ${victim.name}`)
    await fault.inject(victim)
    await wait(500, 5500)
    await fault.repair(victim)
    await wait(500, 3000)
  }
  return done
}
