import { program } from '../test/support/agent-process.js'
import { Cluster, populate } from '../test/support/cluster.js'
import type { ClusterAgent } from '../test/support/cluster-agent.js'
import { connect } from './support/agent.js'
import { commandOf } from './support/launch.js'
import { quantiles, row } from './support/row.js'
import { timeUntil } from './support/until.js'
import { ms } from './support/wrk.js'

const services = 5000
const fileWrites = 50
const leaderKills = 5

/** Measures a new file, bulk registration and leader failover on three servers and two client agents. */
export async function run(): Promise<void> {
  const cluster = new Cluster()
  try {
    await populate(cluster, { servers: 3, clients: 2, flags: ['-log-level=warn'], command: commandOf(program) })
    await measureFiles(cluster)
    await measureFailover(cluster)
  } finally {
    await cluster.close()
  }
}

/** Measures how fast a client agent's files become visible on other nodes. */
async function measureFiles(cluster: Cluster): Promise<void> {
  const [client, other] = cluster.clients
  const [server] = cluster.servers
  if (client === undefined || other === undefined || server === undefined) throw new Error('no agents')
  for (const [where, agent] of [
    ['a server', server],
    ['another client agent', other],
  ] as const) {
    const dns = await connect(8600, agent.address)
    // Query the name once, so that the client agent creates a view for it.
    await dns.port('dropped.service.consul')
    const times: number[] = []
    for (let port = 1; port <= fileWrites; port++) {
      client.write('dropped.json', { service: { name: 'dropped', port } })
      times.push(await timeUntil(async () => (await dns.port('dropped.service.consul')) === port, 0))
    }
    const { median, p99 } = quantiles(times)
    row(
      'cluster',
      `file added on a client agent until DNS on ${where} answers`,
      ms(median),
      `99%: ${ms(p99)}; goal <= 150 ms`,
    )
    dns.close()
  }
  client.write('many.json', {
    services: Array.from({ length: services }, (_, i) => ({
      name: `many-${i}`,
      port: 1000 + i,
      check: { ttl: '1h', status: 'passing' },
    })),
  })
  row(
    'cluster',
    `${services.toLocaleString('en')} services with checks on one client agent until all are in the catalog`,
    ms(
      await timeUntil(
        async () =>
          Object.keys(await server.get<object>('/v1/catalog/services')).filter(name => name.startsWith('many-')).length
          === services,
        20,
      ),
    ),
    'goal <= 10,000 ms',
  )
}

async function measureFailover(cluster: Cluster): Promise<void> {
  const times: number[] = []
  for (let attempt = 0; attempt < leaderKills; attempt++) {
    const leader = await cluster.leader()
    const follower = cluster.servers.find(server => server !== leader)
    if (follower === undefined) throw new Error('no follower')
    await timeUntil(async () => (await follower.get<{ Healthy: boolean }>('/v1/operator/autopilot/health')).Healthy, 50)
    times.push(await measureOutage(follower, () => leader.crash()))
    await leader.start()
  }
  row(
    'cluster',
    `leader and its etcd killed until a write is acknowledged (${leaderKills} times)`,
    ms(quantiles(times).median),
    `slowest ${ms(Math.max(...times))}; goal <= 2000 ms`,
  )
}

/**
 * Returns the milliseconds from the kill until a write started after it is acknowledged. Uses several writers, so that
 * a hung request does not distort the result.
 */
async function measureOutage(agent: ClusterAgent, kill: () => Promise<void>): Promise<number> {
  const killed = kill()
  const startedAt = performance.now()
  let isDone = false
  const write = async (number: number): Promise<void> => {
    while (!isDone) {
      await agent.put(`/v1/kv/outage/${number}`, String(performance.now())).then(
        () => {
          isDone = true
        },
        () => undefined,
      )
    }
  }
  // Start a writer every 50 ms until one is acknowledged.
  const writers: Promise<void>[] = []
  while (!isDone) {
    if (writers.length < 100) writers.push(write(writers.length))
    await new Promise(resolve => setTimeout(resolve, 10))
  }
  const time = performance.now() - startedAt
  await Promise.all([killed, ...writers])
  return time
}
