import t from 'tap'
import { pathSegment } from '../../../src/lib/http/path-segment.js'
import { buildRelease } from '../../compat/build-release.js'
import { releases } from '../../compat/releases.js'
import { sendRequest } from '../../http/support/send-request.js'
import { startCluster } from '../../support/cluster.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { until } from '../../support/until.js'

const root = '11111111-0000-4000-8000-000000000001'
const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, default: root } }
const ids = [
  'a\r',
  'b\u00a0b',
  '\ufeffc',
  'd\nd',
  'e\0e',
  'f\ud800',
  '.',
  '..',
  'g//g',
  '/h/',
  'i?#%',
  '\u200b'.repeat(333),
]

/** Unlike `fetch`, it does not resolve the segment `%2E`. */
function request(agent: ClusterAgent, method: string, path: string) {
  const { hostname, port } = new URL(agent.url)
  return sendRequest(Number(port), path, { method, host: hostname })
}

void t.test('services, checks and nodes can be removed whatever their IDs contain', async t => {
  const command = [process.execPath, await buildRelease(releases[5])] as const
  const cluster = await startCluster(t, { servers: 1, clients: 1, command, conf: { 'agent.json': { acl } } })
  const [server, client] = cluster.agents as [ClusterAgent, ClusterAgent]
  const instances = (count: number) =>
    until(
      `the catalog has ${count} instances`,
      async () => (await server.get<unknown[]>('/v1/catalog/service/shop')).length === count,
    )
  const register = async (registered: readonly string[]): Promise<void> => {
    for (const ID of registered)
      await client.put('/v1/agent/service/register', { ID, Name: 'shop', Check: { CheckID: ID, TTL: '1h' } })
    await instances(registered.length)
  }

  await t.test('through the API, after an upgrade from 0.5.0', async t => {
    await until('the token is valid', async () => (await client.api('/v1/agent/self')).ok)
    await register(ids)
    for (const agent of cluster.agents) {
      await agent.stop('SIGKILL')
      agent.command = undefined
      await agent.start()
      await until(`${agent.name} is ready`, async () => (await agent.api('/v1/agent/ready')).ok)
    }
    for (const id of ids)
      for (const [method, route] of [
        ['GET', 'service'],
        ['PUT', 'check/pass'],
        ['GET', 'check/history'],
        ['GET', 'health/service/id'],
        ['PUT', 'service/maintenance'],
        ['PUT', 'check/deregister'],
        ['PUT', 'service/deregister'],
      ] as const) {
        const { status } = await request(client, method, `/v1/agent/${route}/${pathSegment(id)}?enable=true`)
        t.equal(status, 200, `${route} ${pathSegment(id).slice(0, 20)}`)
      }
    t.strictSame([await client.get('/v1/agent/services'), await client.get('/v1/agent/checks')], [{}, {}])
    await instances(0)
  })

  await t.test('with the CLI, on the same and on another machine', async t => {
    for (const [agent, some] of [
      [client, ['a\r', '..', 'f\ud800']],
      [server, ['a\r', 'b\u00a0b', '.']],
    ] as const) {
      await register(some)
      for (const id of some) {
        const { code, err } = await agent.cli('services', 'deregister', `-id=${id}`)
        t.strictSame([code, err], [0, agent === client ? '' : '  it belonged to node c1\n'], pathSegment(id))
      }
      await instances(0)
    }
  })

  await t.test('with the CLI, from an external node', async t => {
    for (const Node of ['db\r', '..']) {
      await server.put('/v1/catalog/register', { Node, Address: '192.0.2.1', Service: { Service: 'shop' } })
      t.equal((await client.cli('services', 'deregister', '-id=shop')).code, 0)
      await instances(0)
    }
  })

  await t.test('a stray character in an ID is still an error', async t => {
    await register(['plain'])
    for (const route of ['service', 'check'])
      t.match(await request(client, 'PUT', `/v1/agent/${route}/deregister/plain%0D`), {
        status: 400,
        body: 'the path holds unprintable characters',
      })
  })
})
