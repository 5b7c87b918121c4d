import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { startCluster } from '../../support/cluster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const conf = {
  'web.json': { service: { name: 'web', port: 80, check: { ttl: '1h', status: 'passing' } } },
}

/** The number of healthy instances in DNS, in a prepared query, and in the HTTP API. */
async function counts(agent: ClusterAgent): Promise<string> {
  const service = await agent.dig('web.service.consul')
  const query = await agent.dig('any-web.query.consul')
  const health = await agent.get<unknown[]>('/v1/health/service/web?passing&stale')
  return [service.answer.length, query.answer.length, health.length].join()
}

t.test('without a leader, a server and a client agent stop serving their own failed instances', async t => {
  const cluster = await startCluster(t, { servers: 3, clients: 1, conf })
  const [server, ...others] = cluster.servers
  const [client] = cluster.clients
  if (server === undefined || client === undefined) throw new Error('no agents')
  const body = JSON.stringify({ Name: 'any-web', Service: { Service: 'web' } })
  await server.api('/v1/query', { method: 'POST', body })
  const destination = path.join(temporaryDirectory(t), 'web.txt')
  const contents = '{{ range service "web" }}{{ .Node }} {{ end }}'
  server.write('template.json', { templates: [{ contents, destination }] })
  const rendered = (): string => (fs.existsSync(destination) ? fs.readFileSync(destination, 'utf8') : '')
  await until('the template has all instances', () => rendered() === 'c1 s1 s2 s3 ')
  // Two reads, because the client agent must have a view before the outage.
  for (const agent of [server, client, client])
    await until(`${agent.name} serves all instances`, async () => (await counts(agent)) === '4,4,4')

  await Promise.all(others.map(agent => agent.crash()))
  await server.put('/v1/agent/check/fail/service:web')
  await until('the server omits its instance', async () => (await counts(server)) === '3,3,3')
  await until('its template omits the instance', () => rendered() === 'c1 s2 s3 ')
  await server.put('/v1/agent/check/pass/service:web')
  await until('the server serves its instance again', async () => (await counts(server)) === '4,4,4')
  await until('its template has the instance again', () => rendered() === 'c1 s1 s2 s3 ')

  await client.put('/v1/agent/check/fail/service:web')
  await until('the client agent omits its instance', async () => (await counts(client)) === '3,3,3')
  t.pass('each agent has answered with its own state')
})
