// Simulates many client agents in one process. Each sends heartbeats, syncs services and watches events, but has no
// configuration, checks, HTTP or DNS. Prints `registered` once all are in the catalog, and exits when stdin closes.
// CONNECTIONS is `own` (per agent) or `shared` (a few for all agents, and no event watches).
//   light-agents CONNECTIONS FIRST COUNT SERVICES SERVER...
import { randomUUID } from 'node:crypto'
import { createRpcClient, type RpcClient } from '../../src/cluster/rpc/index.js'
import { systemClock } from '../../src/lib/async/clock.js'

const [first = 0, count = 0, services = 0] = process.argv.slice(3, 6).map(Number)
const servers = process.argv.slice(6)
const shared = process.argv[2] === 'shared' ? createRpcClient({ clock: systemClock }) : undefined
let failures = 0

/** Watches events, as every client agent does. */
async function watchEvents(rpc: RpcClient, server: string, node: string): Promise<void> {
  for (let since: number | undefined; ;) {
    try {
      const response = await rpc.call(server, 'event/since', { since, node }, { timeout: 65_000, isContinuous: true })
      since = (response as { revision: number }).revision
    } catch {
      await new Promise(resolve => setTimeout(resolve, 1000))
    }
  }
}

async function runAgent(number: number): Promise<void> {
  const rpc = shared ?? createRpcClient({ clock: systemClock })
  const name = `light-${number}`
  // Nothing listens on this address, as with an agent that has exited.
  const address = `127.${200 + (number >> 16)}.${(number >> 8) & 255}.${number & 255}`
  const id = randomUUID()
  const server = servers[number % servers.length] ?? ''
  const info = {
    id,
    name,
    datacenter: 'dc1',
    address,
    wanAddress: address,
    ports: { raft: 0, lan: 8301, wan: 0 },
    build: '1.10.0',
    server: false,
  }
  const sendHeartbeat = async (): Promise<number> => {
    const { dueIn } = (await rpc.call(
      server,
      'member/heartbeat',
      { info, tags: { role: 'node', dc: 'dc1', id }, members: 0 },
      { timeout: 10_000 },
    )) as { dueIn: number }
    return dueIn
  }
  const scheduleHeartbeat = (dueIn: number): void => {
    setTimeout(() => {
      sendHeartbeat().then(scheduleHeartbeat, () => {
        failures++
        scheduleHeartbeat(1000)
      })
    }, dueIn)
  }
  for (;;) {
    try {
      scheduleHeartbeat(await sendHeartbeat())
      break
    } catch (error) {
      if (failures++ > 1000) throw error
      await new Promise(resolve => setTimeout(resolve, 500 * Math.random()))
    }
  }
  const localServices = Array.from({ length: services }, (_, i) => ({
    node: name,
    id: `s${i}`,
    name: `light-${i}`,
    kind: '',
    tags: ['light'],
    address: '',
    taggedAddresses: {},
    meta: {},
    port: 1000 + i,
    socketPath: '',
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
  }))
  const checks = localServices.map(({ id: serviceId }) => ({
    node: name,
    id: `service:${serviceId}`,
    name: 'up',
    status: 'passing',
    notes: '',
    output: '',
    serviceId,
    type: 'ttl',
    definition: {},
  }))
  await rpc.call(
    server,
    'sync/write',
    {
      node: { node: name, id, address, taggedAddresses: {}, meta: {} },
      put: { services: localServices, checks },
      remove: { services: [], checks: [] },
    },
    { timeout: 30_000 },
  )
  if (shared === undefined) void watchEvents(rpc, server, name)
}

const waiting = Array.from({ length: count }, (_, i) => first + i)
await Promise.all(
  Array.from({ length: 16 }, async () => {
    for (let number = waiting.shift(); number !== undefined; number = waiting.shift()) await runAgent(number)
  }),
)
console.log('registered')
process.stdin.resume().once('end', () => {
  process.exit()
})
