import { execFile } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { Cluster } from '../../test/support/cluster.js'
import type { ClusterAgent } from '../../test/support/cluster-agent.js'
import { row } from '../support/row.js'
import { createApplicationToken } from '../support/secured.js'
import { ms, puts, rate } from '../support/wrk.js'
import { latencyOf } from './latency.js'

const durationMs = { warmUp: 3000, probe: 3000 }

const floods = [
  { name: 'cached reads', target: '/v1/health/service/consul?stale&cached' },
  { name: 'reads', target: '/v1/kv/quiet' },
  { name: 'writes', target: '/', lua: `local run = tostring(os.time())\n${puts}` },
] as const

/** One application floods a client agent or the leader on 64 connections, while another reads and writes there. */
export async function measureFloods(cluster: Cluster): Promise<void> {
  const leader = await cluster.leader()
  const heavy = await createApplicationToken(leader)
  const quiet = await createApplicationToken(leader)
  await leader.put('/v1/kv/quiet', 'v')
  for (const agent of [...cluster.clients, leader]) {
    const probe = async (): Promise<readonly [read: number, write: number]> => {
      const request = { url: `${agent.url}/v1/kv/quiet`, token: quiet.SecretID }
      const { median: read } = await latencyOf(request, durationMs.probe)
      return [read, (await latencyOf({ ...request, isWrite: true }, durationMs.probe)).median]
    }
    await probe()
    for (const flood of floods) {
      const before = await probe()
      const flooding = startFlood(agent, flood, heavy.SecretID)
      await setTimeout(durationMs.warmUp)
      const during = await probe()
      const isNamed = (await (await agent.api('/v1/agent/problems')).text()).includes(heavy.AccessorID)
      row(
        'overload',
        `${flood.name} flood ${agent === leader ? 'the leader' : 'a client agent'}: another caller's read, write`,
        during.map((one, at) => `${(one / (before[at] ?? 0)).toFixed(1)}x`).join(', '),
        `medians ${during.map(ms).join(', ')}; the flood gets ${rate(await flooding)} and is ${isNamed ? '' : 'not '}named`,
      )
    }
  }
}

/** Resolves with the requests per second. */
async function startFlood(agent: ClusterAgent, flood: (typeof floods)[number], token: string): Promise<number> {
  const script = path.join(agent.conf, '..', 'flood.lua')
  fs.writeFileSync(script, 'lua' in flood ? flood.lua : '')
  const seconds = (durationMs.warmUp + 2 * durationMs.probe) / 1000 + 1
  const args = ['-t1', '-c64', `-d${seconds}s`, '-s', script, '-H', `X-Consul-Token: ${token}`]
  const { stdout } = await promisify(execFile)('wrk', [...args, agent.url + flood.target])
  if (stdout.includes('Non-2xx')) throw new Error(`the flood got errors:\n${stdout}`)
  return Number(/Requests\/sec:\s+([\d.]+)/.exec(stdout)?.[1])
}
