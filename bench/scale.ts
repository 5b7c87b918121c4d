import { setTimeout } from 'node:timers/promises'
import { program } from '../test/support/agent-process.js'
import { Cluster, populate } from '../test/support/cluster.js'
import { falseFailuresDuring } from './scale/false-failures.js'
import { killAgents, killLeader, restartAll, sizeOf } from './scale/faults.js'
import { Fleet } from './scale/fleet.js'
import { sumOf, usageDuring, type ServerUsage } from './scale/usage.js'
import { commandOf } from './support/launch.js'
import { cpuSeconds } from './support/memory.js'
import { results, row } from './support/row.js'
import { createApplicationToken, rootToken, securedRpcClient, securedSettings } from './support/secured.js'

/** The idle servers are measured at these sizes, at half of the largest and at the largest. */
const steps = [100, 1000]
const durationMs = { settle: 15_000, idle: 60_000, churnStep: 6000 }
const churnMinutes = Number(process.env.SCALE_MINUTES ?? 10)

/**
 * Runs simulated agents with ten services each against three servers, with encryption and ACLs: idle, with churn, and
 * through faults. All share this machine (two slow cores hold half the default). SCALE_MINUTES shortens the churn.
 */
export async function run(agents = 5000): Promise<void> {
  const cluster = new Cluster()
  let fleet: Fleet | undefined
  try {
    // All simulated agents connect from one address. Hundreds share an event loop, which slows their handshakes.
    const conf = {
      'agent.json': { ...securedSettings, limits: { rpc_max_conns_per_client: 0, rpc_handshake_timeout: '30s' } },
    }
    await populate(cluster, { servers: 3, flags: ['-log-level=warn'], conf, command: commandOf(program) })
    fleet = new Fleet(agents, cluster.servers, (await createApplicationToken(await cluster.leader())).SecretID)
    // Reconnecting all simulated agents at once takes much more CPU than running them, so it is done at half the size.
    const half = Math.ceil(agents / 2)
    for (const size of [...steps.filter(step => step < half), half]) await measureIdle(cluster, fleet, size)
    if (process.getuid?.() === 0) await restartAll(cluster, fleet, true)
    else console.log("skipping the restart while short of CPU: only root can restore the servers' priority")
    await restartAll(cluster, fleet, false)
    await measureIdle(cluster, fleet, agents)
    await churn(cluster, fleet)
    await killLeader(cluster, fleet)
    await killAgents(cluster, fleet)
  } finally {
    await fleet?.close()
    await cluster.close()
  }
}

const summary = ({ cpu, megabytes, files, bytesPerSecond }: ServerUsage): string =>
  `${(100 * cpu).toFixed(1)}% of a core, ${megabytes.toFixed(0)} MB, ${files} files, ${(bytesPerSecond / 1e3).toFixed(0)} KB/s`

async function measureIdle(cluster: Cluster, fleet: Fleet, agents: number): Promise<void> {
  const added = agents - fleet.running.size
  const startedAt = performance.now()
  await fleet.start(added)
  console.log(`${added} more agents have synced after ${((performance.now() - startedAt) / 1000).toFixed(0)} s`)
  await setTimeout(durationMs.settle)
  const idle = await usageDuring(cluster.servers, () => setTimeout(durationMs.idle))
  const bytes = await memberListBytes(cluster, fleet)
  console.log(`${agents} idle agents: ${summary(idle)}; a join: ${bytes.change} of ${bytes.list} bytes`)
  results.sizes.push({ agents, ...idle, changeBytes: bytes.change, listBytes: bytes.list })
  await fleet.query()
}

/** Replaces one agent, and returns the sizes of the whole member list and of the change when the new one joined. */
async function memberListBytes(cluster: Cluster, fleet: Fleet): Promise<{ list: number; change: number }> {
  const rpc = securedRpcClient()
  const address = `${(await cluster.leader()).address}:8301`
  await fleet.stop(1, 'leave')
  const list = (await rpc.call(address, 'member/list', {}, { token: rootToken })) as { revision: number }
  await fleet.start(1)
  const change = await rpc.call(address, 'member/list', { since: list.revision }, { token: rootToken })
  rpc.close()
  return { list: JSON.stringify(list).length, change: JSON.stringify(change).length }
}

/** Replaces 1% of the agents each minute. Half of them leave, and the others are killed. */
async function churn({ servers }: Cluster, fleet: Fleet): Promise<void> {
  const count = Math.ceil((fleet.running.size / 100) * (durationMs.churnStep / 60_000))
  const cpuBefore = sumOf(fleet.pids, cpuSeconds)
  const startedAt = performance.now()
  let failures = 0
  const usage = await usageDuring(servers, async () => {
    failures = await falseFailuresDuring(servers, fleet, async () => {
      for (let step = 1; step * durationMs.churnStep <= churnMinutes * 60_000; step++) {
        await Promise.all([fleet.stop(count, step % 2 === 0 ? 'leave' : 'exit'), fleet.start(count)])
        // A view that nobody reads is dropped.
        if (step % 20 === 0) await fleet.query()
        await setTimeout(Math.max(0, startedAt + step * durationMs.churnStep - performance.now()))
      }
    })
  })
  const simulator = (sumOf(fleet.pids, cpuSeconds) - cpuBefore) / ((performance.now() - startedAt) / 1000)
  row(
    'scale',
    `${sizeOf(fleet)}, 1% replaced each minute for ${churnMinutes} minutes: others marked as failed`,
    String(failures),
    `busiest server with etcd: ${summary(usage)}; simulated agents: ${(100 * simulator).toFixed(0)}% of a core`,
  )
}
