import { setTimeout } from 'node:timers/promises'
import type { Cluster } from '../../test/support/cluster.js'
import { WatchingClients } from '../../test/support/watching-clients.js'
import { cpuSeconds } from '../support/memory.js'
import { row } from '../support/row.js'
import { createApplicationToken, rootToken } from '../support/secured.js'
import { timeUntil } from '../support/until.js'
import { ms } from '../support/wrk.js'
import { failedMembers } from './failed-members.js'
import { latencyOf } from './latency.js'

const watchers = 2000
const changeIntervalMs = 100
/** Each round ends with a change that every watcher must get. Their lengths differ, so that none ends in step. */
const roundsMs = [5000, 5100, 5200, 5300, 5400]

/** A service changes ten times a second, while all its watchers block on the leader, and then on a client agent. */
export async function measureFlapping(cluster: Cluster): Promise<void> {
  const leader = await cluster.leader()
  const { SecretID: token } = await createApplicationToken(leader)
  let port = 0
  let current = 0
  const change = (): Promise<string> => {
    current = 0
    return leader.put('/v1/catalog/register', {
      Node: 'flapping',
      Address: '10.0.0.1',
      Service: { Service: 'flapping', Port: ++port },
    })
  }
  for (const agent of [leader, ...cluster.clients]) {
    await change()
    const clients = await WatchingClients.open(
      [agent.address],
      watchers,
      index => `/v1/health/service/flapping?index=${index}&token=${token}`,
      ({ body }) => {
        if (Number(/"Port":\s*(\d+)/.exec(body)?.[1]) === port) current++
      },
    )
    await timeUntil(async () => current === watchers)
    const lastMs: number[] = []
    const writeMs: number[] = []
    const cpuBefore = cpuSeconds(agent.pid ?? 0)
    const startedAt = performance.now()
    for (const roundMs of roundsMs) {
      const writes = latencyOf({ url: `${agent.url}/v1/kv/quiet`, token: rootToken, isWrite: true }, roundMs)
      for (const until = performance.now() + roundMs; performance.now() < until;)
        await Promise.all([change(), setTimeout(changeIntervalMs)])
      await change()
      lastMs.push(await timeUntil(async () => current === watchers))
      writeMs.push((await writes).p99)
    }
    const cpu = (cpuSeconds(agent.pid ?? 0) - cpuBefore) / ((performance.now() - startedAt) / 1000)
    clients.close()
    row(
      'overload',
      `${watchers.toLocaleString('en')} watchers on ${agent === leader ? 'the leader' : 'a client agent'}, 10 changes a second: the last reaches all`,
      ms(Math.max(...lastMs)),
      `slowest of ${roundsMs.length}; ${(100 * cpu).toFixed(0)}% of a core; p99 of a write ${ms(Math.max(...writeMs))}; `
        + `${clients.errors} errors, ${failedMembers(cluster).length} agents marked as failed`,
    )
  }
}
