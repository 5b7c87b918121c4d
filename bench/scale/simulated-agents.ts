// Runs many client agents in one process. Each is a whole agent with its own cluster port, connections and data
// directory; only its HTTP and DNS listeners and its coordinates are off. The parent sends commands over IPC.
//   simulated-agents DIRECTORY DEFAULT_TOKEN SERVER...
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { startDaemon, type Daemon } from '../../src/app/daemon.js'
import { readStartConfig } from '../../src/app/startup/read-config.js'
import { MoveFailures } from '../../src/app/roles/move-failures.js'
import { agentFlags } from '../../src/config/index.js'
import { lookup } from '../../src/dns/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { parseFlags } from '../../src/lib/process/flags.js'
import { createLogHub } from '../../src/lib/telemetry/index.js'
import { securedWith } from '../support/secured.js'
import { agentName, agentToken, servicesPerAgent, type FleetCommand, type FleetResponse } from './fleet-messages.js'

const [directory = '', defaultToken = '', ...servers] = process.argv.slice(2)
const logs = createLogHub({ level: 'error', json: false, stream: process.stderr, colors: false, clock: systemClock })
const agents = new Map<number, Daemon>()
const ignore = (): void => undefined

/** With 10,000 agents, each name has twenty instances. */
const serviceName = (agent: number, at: number): string => `service-${(agent * servicesPerAgent + at) % 5000}`

async function start(number: number): Promise<void> {
  const config = {
    ...securedWith({ agent: agentToken(number), default: defaultToken }),
    node_name: agentName(number),
    data_dir: path.join(directory, agentName(number)),
    bind_addr: `127.${200 + (number >> 16)}.${(number >> 8) & 255}.${number & 255}`,
    server: false,
    retry_join: servers,
    retry_interval: '1s',
    ports: { http: -1, dns: -1 },
    auto_reload_config: false,
    disable_coordinates: true,
    services: Array.from({ length: servicesPerAgent }, (_, at) => ({
      name: serviceName(number, at),
      port: 1000 + at,
      check: { ttl: '24h', status: 'passing' },
    })),
  }
  const flags = parseFlags(agentFlags, ['-hcl', JSON.stringify(config)])
  const daemon = await startDaemon({
    history: { hasChangedAddress: false },
    restartAtNewAddress: () => undefined,
    config: readStartConfig(flags, systemClock, logs.root),
    logs,
    clock: systemClock,
    random: Math.random,
    moveFailures: new MoveFailures(systemClock),
    isService: false,
    stop: ignore,
    restart: ignore,
    sharesProcess: true,
    stopOnCommand: () => Promise.resolve(undefined),
    onFatal: error => {
      throw error
    },
  })
  agents.set(number, daemon)
  while (!daemon.agent.readiness().ready) await setTimeout(20)
  await resolves(number, daemon)
}

/** Queries the agent's DNS, which opens or keeps its view stream. One agent in a hundred also lists the members. */
async function resolves(number: number, { dns, membership }: Daemon): Promise<boolean> {
  if (number % 100 === 0) await membership.cache?.follow()
  return (await lookup(dns, `${serviceName(number, 0)}.service.consul`, 'A')).Records.length > 0
}

async function stop(number: number, leaves: boolean): Promise<void> {
  const daemon = agents.get(number)
  agents.delete(number)
  if (leaves) await daemon?.membership.leave()
  await daemon?.close()
}

const isConnected = ({ membership }: Daemon): boolean => membership.leader() !== ''

/** Per agent, whether it was connected at the last sample, and how often it has been disconnected. */
let samples = new WeakMap<Daemon, { wasConnected: boolean; drops: number }>()
setInterval(() => {
  for (const daemon of agents.values()) {
    const { wasConnected = false, drops = 0 } = samples.get(daemon) ?? {}
    samples.set(daemon, {
      wasConnected: isConnected(daemon),
      drops: drops + Number(wasConnected && !isConnected(daemon)),
    })
  }
}, 250)

function takeRelapses(): number {
  const count = [...agents.values()].filter(daemon => (samples.get(daemon)?.drops ?? 0) > 1).length
  samples = new WeakMap([...agents.values()].map(daemon => [daemon, { wasConnected: isConnected(daemon), drops: 0 }]))
  return count
}

async function run(command: FleetCommand): Promise<number> {
  if (command.type === 'status') return [...agents.values()].filter(one => !isConnected(one)).length
  if (command.type === 'relapses') return takeRelapses()
  if (command.type === 'problem') {
    const problem = { code: 'config-error', subject: '/etc/muster/shop.json5:4', cause: '', remedy: '' } as const
    for (const { problems } of agents.values()) problems.add(() => [problem])
    return 0
  }
  if (command.type === 'query') {
    let failures = 0
    for (const [number, daemon] of [...agents]) if (!(await resolves(number, daemon)) && agents.has(number)) failures++
    return failures
  }
  const waiting = [...command.agents]
  const work = async (): Promise<void> => {
    for (let number = waiting.shift(); number !== undefined; number = waiting.shift()) await start(number)
  }
  // Starting an agent takes CPU that a real one would have on its own machine, so only a few start at a time.
  if (command.type === 'start') await Promise.all(Array.from({ length: 8 }, work))
  else await Promise.all(command.agents.map(number => stop(number, command.type === 'leave')))
  return 0
}

process.on('message', ({ id, command }: { id: number; command: FleetCommand }) => {
  void run(command).then(failures => process.send?.({ id, failures } satisfies FleetResponse))
})
process.once('disconnect', () => {
  process.exit()
})
