import fs from 'node:fs'
import type { ClusterAgent } from '../../test/support/cluster-agent.js'
import { cpuSeconds, residentMegabytes } from '../support/memory.js'

/** What the busiest server uses together with its etcd. Each figure is the highest of any server. */
export interface ServerUsage {
  /** The average share of a core. */
  readonly cpu: number
  readonly megabytes: number
  readonly files: number
  /** What the agent process writes, which is almost all network traffic. */
  readonly bytesPerSecond: number
}

export const openFiles = ({ pid = 0 }: ClusterAgent): number => fs.readdirSync(`/proc/${pid}/fd`).length

export const sumOf = (pids: readonly number[], read: (pid: number) => number): number =>
  pids.reduce((sum, pid) => sum + read(pid), 0)

const writtenBytes = ({ pid = 0 }: ClusterAgent): number =>
  Number(/^wchar: (\d+)/m.exec(fs.readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1])

/** Measures the servers while `work` runs. Memory is the highest of a reading every second. */
export async function usageDuring(servers: readonly ClusterAgent[], work: () => Promise<void>): Promise<ServerUsage> {
  const pids = servers.map(({ pid = 0, etcd }) => [pid, ...etcd])
  const totals = () => ({ cpu: pids.map(one => sumOf(one, cpuSeconds)), bytes: servers.map(writtenBytes) })
  let megabytes = 0
  const sampler = setInterval(() => {
    megabytes = Math.max(megabytes, ...pids.map(one => sumOf(one, residentMegabytes)))
  }, 1000)
  const before = totals()
  const startedAt = performance.now()
  await work().finally(() => {
    clearInterval(sampler)
  })
  const after = totals()
  const seconds = (performance.now() - startedAt) / 1000
  const rate = (key: 'cpu' | 'bytes'): number =>
    Math.max(...after[key].map((total, at) => total - (before[key][at] ?? 0))) / seconds
  return { cpu: rate('cpu'), megabytes, files: Math.max(...servers.map(openFiles)), bytesPerSecond: rate('bytes') }
}
