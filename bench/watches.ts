import { setTimeout } from 'node:timers/promises'
import { program } from '../test/support/agent-process.js'
import { Cluster, populate } from '../test/support/cluster.js'
import {
  blockedOn,
  clusterConnections,
  declareTemplate,
  keyNames,
  setKeys,
  twentyOf,
} from '../test/support/watched-keys.js'
import { WatchingClients } from '../test/support/watching-clients.js'
import { median, withSides, type Sides } from './support/compare.js'
import type { Deployment } from './support/deployment.js'
import { commandOf } from './support/launch.js'
import { residentMegabytes } from './support/memory.js'
import { row } from './support/row.js'
import { securedSettings } from './support/secured.js'
import { timeUntil } from './support/until.js'
import { ms } from './support/wrk.js'

const requests = 2000
const rounds = 7
/** A change that takes longer counts as missed. */
const timeoutMs = 10_000

/** Measures how fast a change of twenty keys arrives while many keys are watched through one client agent. */
export async function run(keys = 20_000): Promise<void> {
  await withSides('cluster', measureRequests, { limits: { http_max_conns_per_client: 2 * requests } })
  await measureTemplate(keys)
}

async function measureRequests({ ours, peer }: Sides): Promise<void> {
  const own = await watchKeys(ours)
  const other = peer && (await watchKeys(peer))
  for (let round = 0; round < rounds; round++) for (const side of [own, other]) await side?.change(`round ${round}`)
  const result = own.finish()
  const compared = other?.finish()
  row(
    'watches',
    `${requests.toLocaleString('en')} blocking requests to a client agent: 20 changed keys arrive`,
    result.time,
    result.notes + (compared === undefined ? '' : `; peer ${compared.time}, ${compared.notes}`),
  )
}

async function watchKeys({ server, local }: Deployment) {
  const keys = keyNames(requests)
  const received = new Map<string, number>()
  const times: number[] = []
  let missed = 0
  await setKeys(server.url, keys, 'initial')
  const clients = await WatchingClients.open(
    [local.address],
    requests,
    (index, at) => `/v1/kv/${keys[at]}?raw&index=${index}`,
    ({ body }) => received.set(body, (received.get(body) ?? 0) + 1),
  )
  return {
    change: async (value: string): Promise<void> => {
      // There is no signal that all requests block, on both programs.
      await setTimeout(1000)
      const startedAt = performance.now()
      await setKeys(server.url, twentyOf(keys), value)
      await timeUntil(async () => received.get(value) === 20 || performance.now() - startedAt > timeoutMs)
      times.push(performance.now() - startedAt)
      missed += 20 - (received.get(value) ?? 0)
    },
    finish: () => {
      const notes = `${missed} missed, connections to the servers: ${clusterConnections(local.pid)}`
      clients.close()
      return { time: ms(median(times)), notes }
    },
  }
}

async function measureTemplate(count: number): Promise<void> {
  const cluster = new Cluster()
  try {
    await populate(cluster, {
      servers: 3,
      clients: 1,
      command: commandOf(program),
      conf: { 'agent.json': securedSettings },
    })
    const [server] = cluster.servers
    const [client] = cluster.clients
    const keys = keyNames(count)
    if (server === undefined || client === undefined) throw new Error('no agents')
    await setKeys(server.url, keys, 'initial')
    const megabytes = () => cluster.agents.map(({ pid = 0 }) => residentMegabytes(pid))
    const before = megabytes()
    const countOf = declareTemplate(client, keys)
    const times = [] as number[]
    const firstMs = await timeUntil(async () => countOf('initial') === count, 100)
    for (let round = 0; round < rounds; round++) {
      await timeUntil(async () => (await blockedOn(cluster.servers)) >= count, 100)
      const startedAt = performance.now()
      await setKeys(server.url, twentyOf(keys), `round ${round}`)
      await timeUntil(async () => countOf(`round ${round}`) === 20, 20)
      times.push(performance.now() - startedAt)
    }
    const added = megabytes().map((now, at) => Math.round(now - (before[at] ?? 0)))
    row(
      'watches',
      `a template with ${count.toLocaleString('en')} keys, with encryption and ACLs: 20 changed keys are in its file`,
      ms(median(times)),
      `slowest of ${rounds}: ${ms(Math.max(...times))}; first render ${ms(firstMs)}; connections to the servers: ${clusterConnections(client.pid)}; adds ${added.pop()} MB to the client agent and ${Math.max(...added)} MB to its server; goal <= 2000 ms`,
    )
  } finally {
    await cluster.close()
  }
}
