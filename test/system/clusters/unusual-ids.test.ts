import path from 'node:path'
import t, { type Test } from 'tap'
import { pathSegment } from '../../../src/lib/http/path-segment.js'
import { unpack } from '../../compat/archive.js'
import { fixtureOf, releaseNamed } from '../../compat/releases.js'
import { managementToken as root, unusualIds } from '../../compat/sample-data.js'
import { sendRequest } from '../../http/support/send-request.js'
import { startCluster } from '../../support/cluster.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, default: root } }

/** Unlike `fetch`, it does not resolve the segment `%2E`. */
function request(agent: ClusterAgent, method: string, target: string) {
  const { hostname, port } = new URL(agent.url)
  return sendRequest(Number(port), target, { method, host: hostname })
}

void t.test('services, checks and nodes can be removed whatever their IDs contain', async t => {
  const stored = temporaryDirectory(t)
  unpack(path.join(fixtureOf(releaseNamed('0.5.0-format-2')), 'unusual-ids.tar.gz'), stored)
  const dataDirs = [path.join(stored, 'data')]
  const cluster = await startCluster(t, { servers: 1, clients: 1, dataDirs, conf: { 'agent.json': { acl } } })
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

  const useAndRemoveAll = async (t: Test, agent: ClusterAgent): Promise<void> => {
    for (const id of unusualIds)
      for (const [method, route] of [
        ['GET', 'service'],
        ['PUT', 'check/pass'],
        ['GET', 'check/history'],
        ['GET', 'health/service/id'],
        ['PUT', 'service/maintenance'],
        ['PUT', 'check/deregister'],
        ['PUT', 'service/deregister'],
      ] as const) {
        const { status } = await request(agent, method, `/v1/agent/${route}/${pathSegment(id)}?enable=true`)
        t.equal(status, 200, `${route} ${pathSegment(id).slice(0, 20)}`)
      }
    t.strictSame([await agent.get('/v1/agent/services'), await agent.get('/v1/agent/checks')], [{}, {}])
    await instances(0)
  }

  await t.test('through the API, if 0.5.0 has stored them', async t => {
    await instances(unusualIds.length)
    await useAndRemoveAll(t, server)
  })

  await t.test('through the API of a client agent', async t => {
    await until('the token is valid', async () => (await client.api('/v1/agent/self')).ok)
    await register(unusualIds)
    await useAndRemoveAll(t, client)
  })

  await t.test('with the CLI, on the same and on another machine', async t => {
    for (const [agent, some] of [
      [client, ['a\r', '..']],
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
