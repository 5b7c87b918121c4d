import fs from 'node:fs'
import os from 'node:os'
import { program } from '../test/support/agent-process.js'
import { Cluster, populate } from '../test/support/cluster.js'
import { until } from '../test/support/until.js'
import type { FleetStatus } from '../src/model/fleet-status.js'
import { run as runProgram } from '../test/support/run.js'
import { Fleet } from './scale/fleet.js'
import { commandOf } from './support/launch.js'
import { row } from './support/row.js'
import { createApplicationToken, securedSettings } from './support/secured.js'
import { median } from './support/compare.js'

const rounds = 15

/**
 * Times `muster status` with encryption and ACLs. Each simulated agent has ten services, and reports a problem.
 * Starting them takes about twelve minutes on two cores.
 */
export async function run(agents = 2500): Promise<void> {
  const cluster = new Cluster()
  let fleet: Fleet | undefined
  try {
    // All simulated agents connect from one address. Hundreds share an event loop, which slows their handshakes.
    const limits = { rpc_max_conns_per_client: 0, rpc_handshake_timeout: '30s' }
    const conf = { 'agent.json': { ...securedSettings, limits } }
    await populate(cluster, { servers: 3, flags: ['-log-level=warn'], conf, command: commandOf(program) })
    const server = await cluster.leader()
    fleet = new Fleet(agents, cluster.servers, (await createApplicationToken(server)).SecretID)
    await fleet.start(agents)
    await fleet.addProblem()
    await until(
      'all have reported',
      async () => (await server.get<FleetStatus>('/v1/status/fleet')).Agents.Differing === agents,
    )
    await measure(server.url, agents, 'the simulated agents compete for the cores')
    // Real agents have their own machines. On Linux, each thread has its own priority.
    for (const thread of fleet.pids.flatMap(pid => fs.readdirSync(`/proc/${pid}/task`)))
      os.setPriority(Number(thread), 19)
    await measure(server.url, agents, 'the simulated agents at nice 19')
    const { Agents } = await server.get<FleetStatus>('/v1/status/fleet')
    if (Agents.Differing !== agents) throw new Error(`only ${Agents.Differing} agents still reported at the end`)
  } finally {
    await fleet?.close()
    await cluster.close()
  }
}

async function measure(url: string, agents: number, condition: string): Promise<void> {
  const times = { status: [] as number[], narrowed: [] as number[], version: [] as number[] }
  for (let round = 0; round < rounds; round++)
    for (const [command, expected, ...args] of [
      ['status', 2, 'status'],
      ['narrowed', 2, 'status', '-node=*1?', '-revision=4f2a91c', '-wait=0s'],
      ['version', 0, 'version'],
    ] as const) {
      const startedAt = performance.now()
      const { code, err } = await runProgram(process.execPath, [program, ...args], {
        env: { MUSTER_HTTP_ADDR: url },
      })
      if (code !== expected) throw new Error(`${command} exited with ${code}: ${err}`)
      times[command].push(Math.round(performance.now() - startedAt))
    }
  const notes = `slowest ${Math.max(...times.status)} ms; muster version: ${median(times.version)} ms`
  row(
    'status',
    `muster status, ${agents} agents that all report a problem`,
    `${median(times.status)} ms`,
    `${notes}; ${condition}`,
  )
  const slowest = `slowest ${Math.max(...times.narrowed)} ms`
  row(
    'status',
    'the same for a revision on a tenth of the agents',
    `${median(times.narrowed)} ms`,
    `${slowest}; ${condition}`,
  )
}
