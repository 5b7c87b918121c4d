import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { closingController } from '../src/lib/async/closing-controller.js'
import { program } from '../test/support/agent-process.js'
import { Cluster, populate } from '../test/support/cluster.js'
import { blockedOn } from '../test/support/watched-keys.js'
import { runApplications } from './support/applications.js'
import { median } from './support/compare.js'
import { launchArguments } from './support/launch.js'
import { cpuSeconds } from './support/memory.js'
import { options } from './support/options.js'
import { row } from './support/row.js'
import { securedSettings } from './support/secured.js'
import { timeUntil } from './support/until.js'

const rounds = 3
/** Long enough for the servers to start, and for the agents to return. */
const observedMs = 15_000

/**
 * Measures what a client agent costs the servers when it returns after all of them have restarted. The cluster uses
 * encryption and ACLs, and each agent serves two watches and lookups. `--peer` must be a build of muster to be
 * compared, since Consul's agents report their liveness to each other.
 */
export async function run(agents = 30): Promise<void> {
  const builds = [program, ...(options.peer?.endsWith('.js') ? [options.peer] : [])]
  const sides = builds.map(build => ({
    build,
    cluster: new Cluster(),
    handshakes: [] as number[],
    cpuMs: [] as number[],
  }))
  try {
    for (const { build, cluster } of sides) {
      const probe = `--import=${path.resolve('build/bench/support/handshake-probe.js')}`
      const command = [process.execPath, probe, ...launchArguments(build)] as const
      await populate(cluster, { servers: 3, clients: agents, command, conf: { 'agent.json': securedSettings } })
      await suspend(cluster)
    }
    for (let round = 0; round < rounds; round++)
      for (const { cluster, handshakes, cpuMs } of sides) {
        const result = await measure(cluster)
        cpuMs.push(result.cpuMs)
        handshakes.push(...result.handshakes)
        await suspend(cluster)
      }
  } finally {
    await Promise.all(sides.map(({ cluster }) => cluster.close()))
  }
  const [ours, peer] = sides
  if (ours === undefined) return
  const label = `${agents} agents return after a restart of all servers`
  const mean = (counts: readonly number[]) => (counts.reduce((sum, one) => sum + one) / counts.length).toFixed(1)
  row(
    'reconnect',
    `${label}: TLS handshakes of each`,
    mean(ours.handshakes),
    `at most ${Math.max(...ours.handshakes)}${peer ? `; peer ${mean(peer.handshakes)}` : ''}; goal <= 3`,
  )
  const ratios = ours.cpuMs.map((own, at) => (own / (peer?.cpuMs[at] ?? NaN)).toFixed(2))
  row(
    'reconnect',
    `${label}: the servers' CPU for each`,
    `${median(ours.cpuMs).toFixed(0)} ms`,
    `in the first ${observedMs / 1000} s, above a start without agents${peer ? `; peer ${median(peer.cpuMs).toFixed(0)} ms, ratios ${ratios.join(' ')}` : ''}`,
  )
}

/** Leaves the machine to the other build. */
async function suspend({ servers, clients }: Cluster): Promise<void> {
  for (const client of clients) client.pauseAgent()
  await Promise.all(servers.map(server => server.crash()))
}

/** Starts the servers, and returns their CPU time in ms when `observedMs` have passed. */
async function startServers({ servers }: Cluster): Promise<number> {
  await Promise.all([setTimeout(observedMs), ...servers.map(server => server.start())])
  return 1000 * servers.reduce((sum, { pid = 0 }) => sum + cpuSeconds(pid), 0)
}

/** Restarts the servers twice: while the agents are suspended, and while they run. */
async function measure(cluster: Cluster): Promise<{ cpuMs: number; handshakes: readonly number[] }> {
  const { servers, clients } = cluster
  const lines = servers.map(({ address }) => `handshake with ${address}`)
  const counts = () => clients.map(({ output }) => output.split('\n').filter(line => lines.includes(line)).length)
  const allReturned = () => timeUntil(async () => (await blockedOn(servers)) >= clients.length, 500)
  const done = closingController()
  const aloneMs = await startServers(cluster)
  try {
    for (const client of clients) client.resume()
    for (const client of clients) void runApplications(client, done.signal)
    await Promise.all([allReturned(), setTimeout(observedMs)])
    await Promise.all(servers.map(server => server.crash()))
    const before = counts()
    const cpuMs = ((await startServers(cluster)) - aloneMs) / clients.length
    await allReturned()
    return { cpuMs, handshakes: counts().map((count, at) => count - (before[at] ?? 0)) }
  } finally {
    done.abort()
  }
}
