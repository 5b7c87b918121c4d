import { setTimeout } from 'node:timers/promises'
import type { Cluster } from '../../test/support/cluster.js'
import type { ClusterAgent } from '../../test/support/cluster-agent.js'
import { row } from '../support/row.js'
import { securedSettings } from '../support/secured.js'
import { timeUntil } from '../support/until.js'
import { CpuLimit } from './cpu-limit.js'
import { failedMembers } from './failed-members.js'
import { runApplications } from '../support/applications.js'

const agents = 30
/** The limit of each server with its etcd. It should just suffice for steady work; OVERLOAD_CORES adjusts it. */
const cores = Number(process.env.OVERLOAD_CORES ?? 0.06)
/** In ms: how long the agents run before the restart, and the interval and timeout of the writes after it. */
const durationMs = { before: 15_000, interval: 1500, timeout: 10_000 }

/** Restarts all servers under a CPU limit: without client agents, and with real ones that serve applications. */
export async function measureLimitedRestart(cluster: Cluster): Promise<void> {
  if (process.getuid?.() !== 0) {
    console.log('skipping the restart under a CPU limit: only root can create a cgroup')
    return
  }
  const { servers, clients } = cluster
  const limits = servers.map(server => {
    const limit = new CpuLimit(server.name)
    server.command = limit.wrap(server.command ?? [])
    return limit
  })
  const done = new AbortController()
  try {
    await Promise.all(clients.map(client => client.stop()))
    for (const limit of limits) limit.set(cores)
    const aloneMs = await restart(servers)
    for (const limit of limits) limit.set(Infinity)
    await startAgents(cluster)
    for (const client of clients) void runApplications(client, done.signal)
    for (const limit of limits) limit.set(cores)
    await setTimeout(durationMs.before)
    const tookMs = await restart(servers)
    const writes = await writeThrough(clients)
    row(
      'overload',
      `${agents} agents, all servers restart with ${Math.round(100 * cores)}% of a core each: first write`,
      `${(tookMs / 1000).toFixed(0)} s`,
      `${(aloneMs / 1000).toFixed(0)} s without the agents; then ${writes.filter(Boolean).length} of ${writes.length} writes through them succeed; ${failedMembers(cluster).length} agents marked as failed`,
    )
  } finally {
    done.abort()
    for (const limit of limits) limit.set(Infinity)
    await Promise.all(servers.map(server => server.crash()))
    for (const limit of limits) await timeUntil(async () => (limit.remove(), true), 100)
  }
}

async function startAgents(cluster: Cluster): Promise<void> {
  const [first] = cluster.clients
  const options = { role: 'client', conf: { 'agent.json': securedSettings }, command: first?.command } as const
  while (cluster.clients.length < agents)
    await cluster.add({ ...options, name: `c${cluster.clients.length + 1}`, flags: first?.flags ?? [] })
  for (const client of cluster.clients) await client.start()
  await cluster.waitForMembers(Object.fromEntries(cluster.agents.map(({ name }) => [name, 'alive'])), cluster.servers)
}

/** Returns the milliseconds from the start of the servers until one of them has accepted a write. */
async function restart(servers: readonly ClusterAgent[]): Promise<number> {
  await Promise.all(servers.map(server => server.crash()))
  const startedAt = performance.now()
  await Promise.all(servers.map(server => server.start()))
  await timeUntil(async () => (await servers[0]?.put('/v1/kv/written', String(startedAt))) === 'true', 500)
  return performance.now() - startedAt
}

/** Writes through each agent in turn, and returns whether each write succeeded in time. */
const writeThrough = (clients: readonly ClusterAgent[]): Promise<readonly boolean[]> =>
  Promise.all(
    clients.map(async (client, at) => {
      await setTimeout(at * durationMs.interval)
      const init = { method: 'PUT', body: String(at), signal: AbortSignal.timeout(durationMs.timeout) }
      return client.api('/v1/kv/written', init).then(
        ({ ok }) => ok,
        () => false,
      )
    }),
  )
