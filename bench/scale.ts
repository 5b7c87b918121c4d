import { spawn, type ChildProcess } from 'node:child_process'
import { builtProgram } from '../test/support/built-program.js'
import { Cluster, populate } from '../test/support/cluster.js'
import { cpuSeconds, residentMegabytes } from './support/memory.js'
import { quantiles, results, row } from './support/row.js'
import { timeUntil } from './support/until.js'
import { ms } from './support/wrk.js'

const processes = 4
/** Fraction of the agents that run in a separate process, which is killed. */
const killedShare = 1 / 20
const services = 10

/** Three servers and the processes of simulated agents. */
interface Fleet {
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
  const killed = Math.ceil(agents * killedShare)
  await withFleet('shared', fleet => converge(fleet, agents, killed))
  await withFleet('own', async fleet => {
    const { cluster, children } = fleet
    const baseMegabytes = megabytesOf(cluster)
    await converge(fleet, agents, killed)
    await new Promise(resolve => setTimeout(resolve, 20_000))
    const cpu = await idleCpu(cluster)
    const members = await (await cluster.leader()).api('/v1/agent/members')
    Object.assign(results.costs, {
      agents,
      baseMegabytes,
      agentMegabytes: (megabytesOf(cluster) - baseMegabytes) / agents,
      agentCpu: cpu / agents,
      memberBytes: (await members.text()).length / agents,
    })
    const killedAt = performance.now()
    children[0]?.kill('SIGKILL')
    await timeUntil(async () => (await passing(cluster)) === agents - killed, 100)
    row(
      'scale',
      `${killed} agents killed at once, until queries omit them all`,
      ms(performance.now() - killedAt),
      'detected by their closed connections, before their leases expire',
    )
  })
}

async function withFleet(connections: Fleet['connections'], work: (fleet: Fleet) => Promise<void>): Promise<void> {
  const fleet: Fleet = { cluster: new Cluster(), children: [], connections }
  try {
    await populate(fleet.cluster, { servers: 3, flags: ['-log-level=warn'] })
    await work(fleet)
  } finally {
    for (const child of fleet.children) child.kill('SIGKILL')
    await fleet.cluster.close()
  }
}

/** Starts all agents, with those to be killed in the first process, and prints the cost until all are visible. */
async function converge(fleet: Fleet, agents: number, killed: number): Promise<void> {
  const { cluster, children, connections } = fleet
  const startedAt = performance.now()
  await startSimulatedAgents(fleet, 0, killed)
  for (let number = 0, first = killed; number < processes; number++) {
    const count = Math.ceil((agents - first) / (processes - number))
    await startSimulatedAgents(fleet, first, count)
    first += count
  }
  await timeUntil(async () => (await passing(cluster)) === agents, 200)
  row(
    'scale',
    `${agents.toLocaleString('en')} agents with ${services} services each, until all are in the catalog`,
    ms(performance.now() - startedAt),
    connections === 'own' ? 'each with its own connections' : 'sharing a few connections, without events',
  )
  const seconds = (pids: readonly (number | undefined)[]): string =>
    pids.reduce<number>((sum, pid) => sum + cpuSeconds(pid ?? 0), 0).toFixed(1)
  row(
    'scale',
    'CPU time of the servers and etcd for that',
    `${seconds(cluster.servers.flatMap(one => [one.pid, ...one.etcd]))} s`,
    `simulated agents: ${seconds(children.map(({ pid }) => pid))} s`,
  )
}

/** Returns the number of agents whose first service a server reports as passing. */
async function passing({ servers: [server] }: Cluster): Promise<number> {
  if (server === undefined) throw new Error('no server')
  return (await server.get<unknown[]>('/v1/health/service/light-0?passing')).length
}

/** The median of the servers' resident memory, each with its etcd. */
const megabytesOf = ({ servers }: Cluster): number =>
  quantiles(servers.map(({ pid = 0, etcd }) => [pid, ...etcd].reduce((sum, one) => sum + residentMegabytes(one), 0)))
    .median

/** Every periodic task runs at least once in this time. */
const idleSeconds = 60

/** Returns the share of a core that the busiest server's process uses while nothing changes. */
async function idleCpu({ servers }: Cluster): Promise<number> {
  const used = (): number[] => servers.map(({ pid = 0 }) => cpuSeconds(pid))
  const before = used()
  await new Promise(resolve => setTimeout(resolve, idleSeconds * 1000))
  const share = Math.max(...used().map((seconds, at) => seconds - (before[at] ?? 0))) / idleSeconds
  row('scale', 'CPU of the busiest server while they are idle', `${(100 * share).toFixed(1)}% of a core`, 'goal <= 5%')
  return share
}

/** Resolves when all agents of the process are in the catalog. */
async function startSimulatedAgents(
  { cluster, children, connections }: Fleet,
  first: number,
  count: number,
): Promise<void> {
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
