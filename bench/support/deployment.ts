import { spawn } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { loopbackAddress } from '../../test/support/loopback-address.js'
import { isRunning, killAll, processesOf } from '../../test/support/processes.js'
import { commandOf } from './launch.js'
import { cpuSeconds } from './memory.js'
import { timeUntil } from './until.js'

export interface BenchAgent {
  readonly address: string
  readonly url: string
  readonly pid: number
  readonly dataDir: string
}

/** `single` is one durable server; `cluster` is three servers and a client agent. */
export type Topology = 'single' | 'cluster'

/** Running agents of muster or Consul. Both get the same configuration and the same data. */
export interface Deployment {
  /** The single server, or a follower. */
  readonly server: BenchAgent
  /** The agent that applications use: the client agent, or the single server. */
  readonly local: BenchAgent
  /** CPU time of all agents and their etcd processes so far. */
  cpuSeconds(): number
  close(): Promise<void>
}

/** Starts agents on loopback addresses of their own. The service `few` has 3 instances, and `many` has 100. */
export async function deploy(
  program: string,
  topology: Topology,
  settings: object = {},
  flags: readonly string[] = [],
): Promise<Deployment> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  const close = async (): Promise<void> => {
    const pids = processesOf([directory])
    killAll(pids)
    await timeUntil(async () => !pids.some(pid => isRunning(pid) && processesOf([directory]).includes(pid)))
    fs.rmSync(directory, { recursive: true, force: true })
  }
  try {
    const count = topology === 'single' ? 1 : 3
    const addresses = await Promise.all(Array.from({ length: topology === 'single' ? 1 : 4 }, loopbackAddress))
    const agents = addresses.map((address, at) =>
      start(program, path.join(directory, String(at)), address, flags, {
        ...(at < count ? { server: true, bootstrap_expect: count } : { server: false }),
        ...(topology === 'cluster' && { retry_join: addresses.slice(0, count), retry_interval: '1s' }),
        ...settings,
      }),
    )
    for (const { url } of agents)
      await timeUntil(
        async () => (await get<unknown[]>(`${url}/v1/health/service/consul?passing`)).length === count,
        20,
      )
    const first = agents[0]
    const local = agents.at(-1)
    if (first === undefined || local === undefined) throw new Error('no agents')
    await seed(first.url)
    const leader = await get<string>(`${first.url}/v1/status/leader`)
    const server = agents.slice(0, count).find(({ address }) => !leader.startsWith(`${address}:`)) ?? first
    const pids = processesOf([directory])
    return { server, local, cpuSeconds: () => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0), close }
  } catch (error) {
    await close()
    throw error
  }
}

function start(
  program: string,
  directory: string,
  address: string,
  flags: readonly string[],
  settings: object,
): BenchAgent {
  const dataDir = path.join(directory, 'data')
  const file = path.join(directory, 'agent.json')
  const common = { node_name: `n${path.basename(directory)}`, bind_addr: address, client_addr: address }
  fs.mkdirSync(directory)
  fs.writeFileSync(
    file,
    JSON.stringify({ ...common, data_dir: dataDir, log_level: 'err', disable_update_check: true, ...settings }),
  )
  const [command, ...args] = commandOf(program)
  const { pid } = spawn(command, [...args, 'agent', `-config-file=${file}`, ...flags], { stdio: 'ignore' })
  if (pid === undefined) throw new Error(`cannot start ${program}`)
  return { address, url: `http://${address}:8500`, pid, dataDir }
}

async function get<Body>(url: string): Promise<Body> {
  const response = await fetch(url)
  if (!response.ok) throw new Error(`${url}: ${await response.text()}`)
  return (await response.json()) as Body
}

async function seed(url: string): Promise<void> {
  const put = async (route: string, body: string): Promise<void> => {
    const response = await fetch(url + route, { method: 'PUT', body })
    if (!response.ok) throw new Error(`${route}: ${await response.text()}`)
  }
  await put('/v1/kv/bench/7', 'v'.repeat(200))
  for (const [network, [Service, count]] of Object.entries({ few: 3, many: 100 }).entries())
    for (let i = 1; i <= count; i++) {
      const Address = `10.0.${network}.${i}`
      const registration = {
        Node: `${Service}-${i}`,
        Address,
        NodeMeta: { rack: `r${i % 4}` },
        TaggedAddresses: { lan: Address, wan: `198.51.100.${i}` },
        Service: { Service, Tags: ['v1', 'primary'], Port: 8000 },
        Checks: [
          { CheckID: 'node', Name: 'Node is up', Status: 'passing', Output: 'Alive and reachable' },
          { CheckID: 'up', Name: 'up', Status: 'passing', ServiceID: Service },
        ],
      }
      await put('/v1/catalog/register', JSON.stringify(registration))
    }
}
