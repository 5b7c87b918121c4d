import { Resolver } from 'node:dns/promises'
import t, { type Test } from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { startCluster, type Cluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'
import { Ledger } from './ledger.js'

/** Repeats `run`. Returns a function that stops it, after at least `minRuns` runs, and resolves with the failures. */
function repeat(pause: number, minRuns: number, run: () => Promise<string | undefined>) {
  const wrong: string[] = []
  let done = 0
  let ended = false
  const running = (async () => {
    while (!ended || done < minRuns) {
      const failure = await run()
      done++
      if (failure !== undefined) wrong.push(failure)
      await new Promise(resolve => setTimeout(resolve, pause))
    }
  })()
  return async () => {
    ended = true
    await running
    return { wrong, done }
  }
}

/** Polls a client agent's DNS for `web`. Anything but exactly one record is a failure. */
function pollDns(client: ClusterAgent) {
  const resolver = new Resolver({ timeout: 2000, tries: 1 })
  resolver.setServers([`${client.address}:8600`])
  return repeat(10, 0, () =>
    resolver.resolveSrv('web.service.consul').then(
      answer => (answer.length === 1 ? undefined : `${answer.length} answers`),
      (error: unknown) => String(error),
    ),
  )
}

/**
 * Polls agents for `web` over HTTP, with default and stale reads. Errors are allowed, but a missing instance is not.
 */
function pollHttp(agents: readonly ClusterAgent[]) {
  const targets = agents.flatMap(agent => ['', '&stale'].map(mode => ({ agent, mode })))
  return targets.map(({ agent, mode }) =>
    repeat(100, 51, async () => {
      const body = await agent.api(`/v1/health/service/web?passing${mode}`, { signal: AbortSignal.timeout(5000) }).then(
        response => (response.status === 200 ? response.text() : undefined),
        () => undefined,
      )
      return body === undefined || (JSON.parse(body) as unknown[]).length === 1
        ? undefined
        : `${agent.name}${mode}: ${body}`
    }),
  )
}

/** Starts three servers, a client agent with `web`, and another one to be paused. Each also has the service `own`. */
async function start(t: Test): Promise<{ cluster: Cluster; client: ClusterAgent; paused: ClusterAgent }> {
  const conf = { 'own.json': { service: { name: 'own', port: 80 } } }
  const cluster = await startCluster(t, { servers: 3, clients: 2, conf })
  const [client, paused] = cluster.clients
  if (client === undefined || paused === undefined) throw new Error('no client')
  await client.put('/v1/agent/service/register', { Name: 'web', Port: 80 })
  await until('all agents list web', async () =>
    (await Promise.all(cluster.agents.map(agent => agent.get<unknown[]>('/v1/health/service/web?passing')))).every(
      list => list.length === 1,
    ),
  )
  return { cluster, client, paused }
}

t.test('a rolling restart of the servers fails no DNS query and loses no data', async t => {
  const { cluster, client, paused } = await start(t)
  const ports = async (through: ClusterAgent): Promise<string> =>
    (await through.get<{ Node: string; ServicePort: number }[]>('/v1/catalog/service/own'))
      .map(({ Node, ServicePort }) => `${Node}:${ServicePort}`)
      .sort()
      .join()
  await until('all instances are listed', async () => (await ports(client)) === 'c1:80,c2:80,s1:80,s2:80,s3:80')
  const present = { s1: 'alive', s2: 'alive', s3: 'alive', c1: 'alive' } as const
  const reachable = [...cluster.servers, client]
  paused.pause()
  paused.write('own.json', { service: { name: 'own', port: 81 } })
  await cluster.waitForMembers({ ...present, c2: 'failed' }, [client])

  const ledger = new Ledger()
  await ledger.write(client)
  const stopDns = pollDns(client)
  const stopHttp = pollHttp(reachable)
  for (const server of cluster.servers) {
    t.equal(await server.stop(), 1)
    server.write('own.json', { service: { name: 'own', port: 82 } })
    await server.start()
    await cluster.waitForMembers({ ...present, c2: 'failed' }, reachable)
    await until(
      'all servers are healthy voters',
      async () => (await client.get<{ Healthy: boolean }>('/v1/operator/autopilot/health')).Healthy,
    )
    await ledger.write(client)
  }
  const { wrong, done } = await stopDns()
  t.strictSame(wrong, [], `${done} queries`)
  t.ok(done > 100)

  const leader = await cluster.leader()
  await leader.crash()
  await cluster.leader()
  await leader.start()
  await cluster.waitForMembers({ ...present, c2: 'failed' }, reachable)
  const seen = await Promise.all(stopHttp.map(end => end()))
  t.strictSame(
    seen.flatMap(({ wrong }) => wrong),
    [],
    'no read lacks the web instance while a server stops or a leader is elected',
  )
  t.ok(seen.every(({ done }) => done > 50))

  paused.resume()
  await until(
    'the resumed agent has synced its changed service file',
    async () => (await ports(paused)) === 'c1:80,c2:81,s1:82,s2:82,s3:82',
  )
  await cluster.waitForMembers({ ...present, c2: 'alive' })
  await until(
    'the resumed agent serves current DNS data',
    async () =>
      (await paused.dig('own.service.consul', 'SRV')).answer.filter(line => line.includes(' 82 ')).length === 3,
  )
  await ledger.verify(t, cluster.agents)
})
