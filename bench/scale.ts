import { spawn, type ChildProcess } from 'node:child_process'
import { builtProgram } from '../test/support/built-program.js'
import { Cluster, populate } from '../test/support/cluster.js'
import type { ClusterAgent } from '../test/support/cluster-agent.js'
import { cpuSeconds, residentMegabytes } from './support/memory.js'
import { row } from './support/row.js'
import { timeUntil } from './support/until.js'
import { ms } from './support/wrk.js'

const processes = 4
/** Share of the agents that are in one more process, which dies. */
const dyingShare = 1 / 20
const services = 10

/** Three servers, and the processes of light agents around them. */
interface Crowd {
  readonly cluster: Cluster
  readonly children: ChildProcess[]
  /** `shared`: heartbeats and entries alone, over a few connections. `own`: as client agents do, events included. */
  readonly connections: 'own' | 'shared'
}

/**
 * Light agents with ten services each, two thousand unless another number is given, against three servers: time to
 * converge, what it costs at rest, and many deaths at once. The agents take their CPU time from the servers' machine,
 * and half of it goes into their connections, so they converge once without those as well.
 */
export async function run(agents = 2000): Promise<void> {
  const dying = Math.ceil(agents * dyingShare)
  await withCrowd('shared', crowd => converge(crowd, agents, dying))
  await withCrowd('own', async crowd => {
    const { cluster, children } = crowd
    await converge(crowd, agents, dying)
    await new Promise(resolve => setTimeout(resolve, 10_000))
    await rest(cluster, 'from 10 to 30 s later', 20)
    // Everything that recurs does so within a minute.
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

/** Starts all agents, those who are to die in the first process, and prints what it takes until all are seen. */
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

/** Of how many agents a server answers the first service. */
async function passing({ servers: [server] }: Cluster): Promise<number> {
  if (server === undefined) throw new Error('no server')
  return (await server.get<unknown[]>('/v1/health/service/light-0?passing')).length
}

/** What servers and their etcd use within so many seconds in which nothing changes. */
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
