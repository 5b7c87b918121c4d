import { program } from '../test/support/agent-process.js'
import { Cluster, populate } from '../test/support/cluster.js'
import type { ClusterAgent } from '../test/support/cluster-agent.js'
import { testKeys } from '../test/support/identity.js'
import { commandOf } from './support/launch.js'
import { cpuSeconds } from './support/memory.js'
import { quantiles, row } from './support/row.js'
import { timeUntil } from './support/until.js'
import { hasWrk, perSecond, puts, rate } from './support/wrk.js'

/** Rounds per case. Plaintext and encrypted rounds alternate, so that a slowdown affects both. */
const rounds = 8
const roundSeconds = 1

/** Result of one round: the requests, and the CPU time per request of all agents and their etcd processes. */
interface RoundResult {
  readonly rate: number
  readonly microseconds: number
}

interface Side {
  readonly cluster: Cluster
  readonly follower: ClusterAgent
  readonly client: ClusterAgent
}

/** A request and the agent that receives it. */
interface Case {
  readonly label: string
  readonly agentOf: (side: Side) => ClusterAgent
  readonly target: string
  readonly lua?: string
}

const health = '/v1/health/service/few?passing'
const key = '/v1/kv/bench/7'

const cases: readonly Case[] = [
  { label: 'PUT kv through a follower', agentOf: ({ follower }) => follower, target: '', lua: puts },
  { label: 'GET kv through a follower', agentOf: ({ follower }) => follower, target: key },
  { label: 'PUT kv through a client agent', agentOf: ({ client }) => client, target: '', lua: puts },
  { label: 'GET kv through a client agent', agentOf: ({ client }) => client, target: key },
  { label: 'GET health through a client agent', agentOf: ({ client }) => client, target: health },
  { label: 'the same with ?cached', agentOf: ({ client }) => client, target: `${health}&cached` },
]

/**
 * Measures encryption overhead: two clusters of three servers and a client agent, with and without a key, loaded
 * alternately over 64 connections. CPU time stays meaningful on a busy machine. Requires `wrk`.
 */
export async function run(): Promise<void> {
  if (!hasWrk()) {
    row('encrypt', 'skipped', '', 'wrk is not installed (Debian: apt install wrk)')
    return
  }
  const clusters = [new Cluster(), new Cluster()] as const
  try {
    const plaintext = await startSide(clusters[0], {})
    const encrypted = await startSide(clusters[1], { 'encrypt.json': { encrypt: testKeys.one } })
    for (const one of cases) measure(one, plaintext, encrypted)
  } finally {
    for (const cluster of clusters) await cluster.close()
  }
}

async function startSide(cluster: Cluster, conf: Readonly<Record<string, unknown>>): Promise<Side> {
  await populate(cluster, { servers: 3, clients: 1, flags: ['-log-level=warn'], conf, command: commandOf(program) })
  const leader = await cluster.leader()
  const follower = cluster.servers.find(server => server !== leader)
  const [client] = cluster.clients
  if (follower === undefined || client === undefined) throw new Error('no agents')
  const few = { Service: 'few', Tags: ['v1', 'primary'], Port: 8000 }
  for (let i = 1; i <= 3; i++)
    await follower.put('/v1/catalog/register', { Node: `few-${i}`, Address: `10.0.1.${i}`, Service: few })
  for (let i = 0; i < 10; i++) await follower.put(`/v1/kv/bench/${i}`, 'v'.repeat(200))
  await timeUntil(async () => (await client.get<unknown[]>(`${health}&cached`)).length === 3)
  return { cluster, follower, client }
}

function measure({ label, agentOf, target, lua }: Case, plaintext: Side, encrypted: Side): void {
  const runRound = (side: Side): RoundResult => {
    const load = {
      url: agentOf(side).url + target,
      seconds: roundSeconds,
      warmUp: 0,
      ...(lua !== undefined && { lua }),
    }
    // Warm up: the servers released the read lease while the other cluster was under load.
    perSecond(load)
    const before = totalCpuSeconds(side)
    const reached = perSecond(load)
    return { rate: reached, microseconds: ((totalCpuSeconds(side) - before) * 1e6) / (reached * roundSeconds) }
  }
  const pairs = Array.from({ length: rounds }, (_, at): readonly [RoundResult, RoundResult] => {
    // Alternate the order, because the machine may be slower for the second run.
    if (at % 2 === 0) return [runRound(plaintext), runRound(encrypted)]
    const second = runRound(encrypted)
    return [runRound(plaintext), second]
  })
  const medianOf = (at: 0 | 1, figure: keyof RoundResult): number =>
    quantiles(pairs.map(pair => pair[at][figure])).median
  const before = medianOf(0, 'rate')
  const after = medianOf(1, 'rate')
  const cpu = ([0, 1] as const).map(at => medianOf(at, 'microseconds').toFixed(0))
  row(
    'encrypt',
    label,
    rate(after),
    `in the clear ${rate(before)} (${Math.round((100 * after) / before)}%); CPU a request ${cpu[1]} µs, in the clear ${cpu[0]} µs`,
  )
}

/** Total CPU time of all agents and their etcd processes, in seconds. */
const totalCpuSeconds = ({ cluster }: Side): number =>
  cluster.agents.flatMap(({ pid, etcd }) => [pid ?? 0, ...etcd]).reduce((sum, pid) => sum + cpuSeconds(pid), 0)
