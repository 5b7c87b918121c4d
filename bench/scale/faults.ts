import { spawn } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import { setTimeout } from 'node:timers/promises'
import { memberTtl, shortestTimings } from '../../src/cluster/timings.js'
import { maxAbsenceMs } from '../../src/model/catalog/health.js'
import { program } from '../../test/support/agent-process.js'
import type { Cluster } from '../../test/support/cluster.js'
import type { ClusterAgent } from '../../test/support/cluster-agent.js'
import { commandOf } from '../support/launch.js'
import { row } from '../support/row.js'
import { timeUntil } from '../support/until.js'
import { ms } from '../support/wrk.js'
import { falseFailuresDuring } from './false-failures.js'
import type { Fleet } from './fleet.js'
import { openFiles } from './usage.js'

/** By then, the leases of the servers that are gone have expired, and the leader has judged their agents. */
const detectionMs = ({ running }: Fleet): number => 1.25 * memberTtl(running.size) + 20_000

const maxRebalanceMs = 300_000

export const sizeOf = ({ running }: Fleet): string => `${running.size.toLocaleString('en')} agents`

export async function killLeader(cluster: Cluster, fleet: Fleet): Promise<void> {
  const leader = await cluster.leader()
  const killed = await falseFailuresDuring(cluster.servers, fleet, async () => {
    await leader.crash()
    await setTimeout(detectionMs(fleet))
  })
  row('scale', `${sizeOf(fleet)}, leader and its etcd killed: agents marked as failed`, String(killed), '')

  const files = (): number[] => cluster.servers.map(openFiles)
  let failedQueries = 0
  let took = 0
  const returned = await falseFailuresDuring(cluster.servers, fleet, async () => {
    const startedAt = performance.now()
    await leader.start()
    for (; Math.max(...files()) > 1.2 * Math.min(...files()) && took < maxRebalanceMs; await setTimeout(10_000)) {
      failedQueries += await fleet.query()
      took = performance.now() - startedAt
    }
  })
  row(
    'scale',
    'it returns, until open files are within 20%',
    took < maxRebalanceMs ? `${Math.round(took / 1000)} s` : 'never',
    `${files().join(', ')} files; ${returned} agents marked as failed, ${failedQueries} DNS queries failed`,
  )
}

/** Ends the effect of `nice`, which requires root. On Linux, each thread has its own priority. */
function restorePriority({ pid = 0, etcd }: ClusterAgent): void {
  for (const one of [pid, ...etcd])
    for (const thread of fs.readdirSync(`/proc/${one}/task`)) os.setPriority(Number(thread), os.getPriority())
}

/** With `isStarved`, the servers run at a low priority for two leases, beside a busy loop on each core. */
export async function restartAll({ servers }: Cluster, fleet: Fleet, isStarved: boolean): Promise<void> {
  const starvedMs = isStarved ? 2 * memberTtl(fleet.running.size) : 0
  let took = 0
  let disconnected = 0
  await fleet.relapses()
  const failures = await falseFailuresDuring(servers, fleet, async () => {
    await Promise.all(servers.map(server => server.crash()))
    // Real agents notice a crash at once. Simulated ones need seconds, in which the servers would be back.
    await timeUntil(async () => (await fleet.disconnected()) === fleet.running.size, 500)
    const startedAt = performance.now()
    const loops = Array.from({ length: isStarved ? os.availableParallelism() : 0 }, () =>
      spawn(process.execPath, ['-e', 'for (;;);'], { timeout: starvedMs }),
    )
    try {
      for (const server of servers) server.command = isStarved ? ['nice', ...commandOf(program)] : commandOf(program)
      await Promise.all(servers.map(server => server.start()))
      await setTimeout(starvedMs)
    } finally {
      for (const loop of loops) loop.kill()
    }
    if (isStarved) servers.forEach(restorePriority)
    do {
      await setTimeout(1000)
      disconnected = await fleet.disconnected()
      took = performance.now() - startedAt
    } while (disconnected > 0 && took < maxAbsenceMs)
    await setTimeout(detectionMs(fleet))
  })
  const starved = isStarved ? `, short of CPU for ${starvedMs / 1000} s` : ''
  const outcome =
    `${disconnected === 0 ? 'all' : `${disconnected} not`} connected ${Math.round(took / 1000)} s after the start`
    + `, with a lease of ${memberTtl(fleet.running.size) / 1000} s; ${await fleet.relapses()} lost their server again`
  row(
    'scale',
    `${sizeOf(fleet)}, all servers killed and started${starved}: agents marked as failed`,
    String(failures),
    isStarved ? `${outcome}; while short, servers at nice 10, beside a busy loop on each core` : outcome,
  )
}

export async function killAgents({ servers: [server] }: Cluster, fleet: Fleet): Promise<void> {
  const critical = async (): Promise<number> => (await server?.get<unknown[]>('/v1/health/state/critical'))?.length ?? 0
  const before = await critical()
  const count = Math.ceil(fleet.running.size / 100)
  const [took] = await Promise.all([
    timeUntil(async () => (await critical()) >= before + count, 100),
    fleet.stop(count, 'exit'),
  ])
  const notes =
    `the lease is ${memberTtl(fleet.running.size) / 1000} s; `
    + `a closed connection usually shortens it to ${shortestTimings.leaseMs / 1000} s`
  row('scale', `${count} agents killed at once, until all are marked as failed`, ms(took), notes)
}
