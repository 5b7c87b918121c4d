import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import net, { type AddressInfo, type Server } from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { waitForPorts, startAgent } from './support/agent.js'
import { cpuSeconds, residentMegabytes } from './support/memory.js'
import { row } from './support/row.js'
import { timeUntil } from './support/until.js'

const services = 5000
/** Checks are spread evenly over this many ports. With one port, the kernel would be slow to find a free local port. */
const listeners = 100
const seconds = 40

/** Measures memory and CPU time of an agent with 5,000 services, each with a TTL check and a TCP check every 10 s. */
export async function run(): Promise<void> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  const servers = await Promise.all(Array.from({ length: listeners }, listen))
  try {
    const ports = servers.map(server => (server.address() as AddressInfo).port)
    const conf = path.join(directory, 'conf')
    fs.mkdirSync(conf)
    for (let i = 0; i < services; i++)
      fs.writeFileSync(path.join(conf, `service-${i}.json`), declaration(i, ports[i % listeners] ?? 0))
    const ours = await agentCpu(directory, conf)
    const bare = await bareCpu(ports)
    row(
      'checks',
      `resident memory, ${services} services, tcp and ttl check each`,
      `${ours.megabytes.toFixed(0)} MB`,
      `after ${seconds} s`,
    )
    row(
      'checks',
      `CPU for their ${services / 10} connections per second`,
      percent(ours.cpu),
      `of a core; net.connect at the same rate: ${percent(bare)}`,
    )
  } finally {
    for (const server of servers) server.close()
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

async function listen(): Promise<Server> {
  const server = net.createServer(socket => {
    socket.on('error', () => undefined).end()
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return server
}

const declaration = (i: number, port: number): string =>
  JSON.stringify({
    service: {
      name: `service-${i}`,
      port,
      tags: ['bench'],
      checks: [
        { name: 'port', tcp: `127.0.0.1:${port}`, interval: '10s' },
        { name: 'told', ttl: '1h', status: 'passing' },
      ],
    },
  })

const percent = (share: number): string => `${(share * 100).toFixed(1)}%`

/** Runs the agent until every check passes, then measures it for four intervals. */
async function agentCpu(
  directory: string,
  conf: string,
): Promise<{ readonly cpu: number; readonly megabytes: number }> {
  const agent = startAgent(directory, conf)
  try {
    const { http } = await waitForPorts(agent)
    const getJson = async (path: string): Promise<object> =>
      (await (await fetch(`http://127.0.0.1:${http}${path}`)).json()) as object
    await timeUntil(async () => Object.keys(await getJson('/v1/catalog/services')).length > services, 500)
    await timeUntil(async () => Object.keys(await getJson('/v1/health/state/critical')).length === 0, 500)
    const cpu = await cpuOver(agent.pid ?? 0, seconds)
    return { cpu, megabytes: residentMegabytes(agent.pid ?? 0) }
  } finally {
    agent.kill('SIGKILL')
    await once(agent, 'exit')
  }
}

/** Baseline: a process that only opens the same number of connections. */
async function bareCpu(ports: readonly number[]): Promise<number> {
  const script = `const net = require('node:net'); const ports = ${JSON.stringify(ports)}; let i = 0
    setInterval(() => { for (let k = 0; k < 5; k++) { const socket = net.connect(ports[i++ % ports.length], '127.0.0.1', () => socket.destroy()) } }, ${(1000 * 50) / services})`
  const child = spawn(process.execPath, ['-e', script], { stdio: 'inherit' })
  try {
    return await cpuOver(child.pid ?? 0, seconds / 4)
  } finally {
    child.kill('SIGKILL')
    await once(child, 'exit')
  }
}

/** Returns the CPU usage of a process as a fraction of one core. */
async function cpuOver(pid: number, duration: number): Promise<number> {
  const before = cpuSeconds(pid)
  const startedAt = performance.now()
  await new Promise(resolve => setTimeout(resolve, duration * 1000))
  return (cpuSeconds(pid) - before) / ((performance.now() - startedAt) / 1000)
}
