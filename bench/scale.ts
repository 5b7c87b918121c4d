import { spawn, type ChildProcess } from 'node:child_process'
import { builtProgram } from '../test/support/built-program.js'
import { Cluster, populate } from '../test/support/cluster.js'
import type { ClusterAgent } from '../test/support/cluster-agent.js'
import { cpuSeconds, residentMegabytes } from './support/memory.js'
import { row } from './support/row.js'
import { timeUntil } from './support/until.js'
import { ms } from './support/wrk.js'

const processes = 4
/** Fraction of the agents that run in a separate process, which is killed. */
const dyingShare = 1 / 20
const services = 10

/** Three servers and the processes of simulated agents. */
interface Crowd {
  readonly cluster: Cluster
  readonly children: ChildProcess[]
  /** `shared`: only heartbeats and sync, over a few connections. `own`: like real client agents, with events. */
  readonly connections: 'own' | 'shared'
}

/**
 * Runs simulated agents (2,000 by default) with ten services each against three servers. Measures time to converge,
 * idle cost and mass failure. The agents compete with the servers for CPU and spend half of it on connections, so
 * convergence is also measured with shared connections.
 */
export async function run(agents = 2000): Promise<void> {
  const dying = Math.ceil(agents * dyingShare)
  await withCrowd('shared', crowd => converge(crowd, agents, dying))
  await withCrowd('own', async crowd => {
    const { cluster, children } = crowd
    await converge(crowd, agents, dying)
    await new Promise(resolve => setTimeout(resolve, 10_000))
    await rest(cluster, 'from 10 to 30 s later', 20)
    // Every periodic task runs at least once a minute.
    await rest(cluster, 'in the minute after that', 60)
    const died = performance.now()
    children[0]?.kill('SIGKILL')
    await timeUntil(async () => (await passing(cluster)) === agents - dying, 100)
    row(
      'scale',
      `${dying} agents die at once, until none is answered any more`,
      ms(performance.now() - died),
      'their connections end with them, long before their leases would',
    )
  })
}

async function withCrowd(connections: Crowd['connections'], work: (crowd: Crowd) => Promise<void>): Promise<void> {
  const crowd: Crowd = { cluster: new Cluster(), children: [], connections }
  try {
    await populate(crowd.cluster, { servers: 3, flags: ['-log-level=warn'] })
    await work(crowd)
  } finally {
    for (const child of crowd.children) child.kill('SIGKILL')
    await crowd.cluster.close()
  }
}

/** Starts all agents, with those to be killed in the first process, and prints the cost until all are visible. */
async function converge(crowd: Crowd, agents: number, dying: number): Promise<void> {
  const { cluster, children, connections } = crowd
  const begun = performance.now()
  await lightAgents(crowd, 0, dying)
  for (let number = 0, first = dying; number < processes; number++) {
    const count = Math.ceil((agents - first) / (processes - number))
    await lightAgents(crowd, first, count)
    first += count
  }
  await timeUntil(async () => (await passing(cluster)) === agents, 200)
  row(
    'scale',
    `${agents.toLocaleString('en')} agents with ${services} services each, until all are seen`,
    ms(performance.now() - begun),
    `${connections} connections; started in turn, ${processes + 1} processes on the servers' machine`,
  )
  const seconds = (pids: readonly (number | undefined)[]): string =>
    pids.reduce<number>((sum, pid) => sum + cpuSeconds(pid ?? 0), 0).toFixed(1)
  row(
    'scale',
    'CPU time of that: servers and their etcds',
    `${seconds(cluster.servers.flatMap(one => [one.pid, ...one.etcd]))} s`,
    `the agents ${seconds(children.map(({ pid }) => pid))} s: together at least so long on one core`,
  )
}

/** Returns the number of agents whose first service a server reports as passing. */
async function passing({ servers: [server] }: Cluster): Promise<number> {
  if (server === undefined) throw new Error('no server')
  return (await server.get<unknown[]>('/v1/health/service/light-0?passing')).length
}

/** Measures the resource usage of the servers and their etcd processes while idle. */
async function rest(cluster: Cluster, when: string, seconds: number): Promise<void> {
  const pidsOf = (server: ClusterAgent): number[] => [server.pid ?? 0, ...server.etcd]
  const cpu = (): number[][] => cluster.servers.map(server => pidsOf(server).map(cpuSeconds))
  const before = cpu()
  await new Promise(resolve => setTimeout(resolve, seconds * 1000))
  const after = cpu()
  for (const [at, server] of cluster.servers.entries()) {
    const [agent = 0, etcd = 0] = (after[at] ?? []).map(
      (value, i) => (100 * (value - (before[at]?.[i] ?? 0))) / seconds,
    )
    const [agentMemory = 0, etcdMemory = 0] = pidsOf(server).map(residentMegabytes)
    row('scale', `${server.name} ${when}, CPU`, `${agent.toFixed(1)}% of a core`, `etcd ${etcd.toFixed(0)}%`)
    row('scale', `${server.name} ${when}, memory`, `${agentMemory.toFixed(0)} MB`, `etcd ${etcdMemory.toFixed(0)} MB`)
  }
}

/** Resolves when all agents of the process are in the catalog. */
async function lightAgents({ cluster, children, connections }: Crowd, first: number, count: number): Promise<void> {
  const program = builtProgram('bench/support/light-agents')
  const child = spawn(
    process.execPath,
    [
      program,
      connections,
      String(first),
      String(count),
      String(services),
      ...cluster.servers.map(server => `${server.address}:8301`),
    ],
    { stdio: ['pipe', 'pipe', 'inherit'] },
  )
  children.push(child)
  await new Promise<void>((resolve, reject) => {
    child.stdout.once('data', () => {
      resolve()
    })
    child.once('exit', code => {
      reject(new Error(`light agents exited with ${code}`))
    })
  })
}
