import t from 'tap'
import { Client } from '../../client/src/index.js'
import { startSingleServer } from '../system/clusters/single-server.js'
import { startApiStub } from '../support/api-stub.js'
import { until } from '../support/until.js'
import { recordingClient } from './recording-client.js'

t.test("the client library uses a client agent's old data while the servers are down", async t => {
  const { cluster, server } = await startSingleServer(t)
  const conf = { 'services.json': { services: [{ name: 'web' }, { name: 'db' }] } }
  const agent = await (
    await cluster.add({ name: 'c1', role: 'client', conf, flags: [`-join=${server.address}`] })
  ).start()
  const client = new Client({ address: agent.url, onWarning: () => undefined })
  for (const name of ['web', 'db'])
    await until(`${name} is in the catalog`, async () => (await client.lookup(name)).length === 1)
  const stop = new AbortController()
  t.teardown(() => {
    stop.abort()
  })
  const web = client.service('web', { signal: stop.signal })
  const sizes: number[] = []
  void (async () => {
    for await (const instances of web) sizes.push(instances.length)
  })()
  await until('the watch is current', () => sizes.length > 0 && !web.stale)

  await server.stop('SIGKILL')
  await until('the watch is stale', () => web.stale)
  t.equal(web.instances.length, 1)
  t.match(await client.lookup('db'), [{ id: 'db' }], 'a service that was only looked up')
  const db = client.service('db')
  t.match(await db[Symbol.asyncIterator]().next(), { value: [{ id: 'db' }] }, 'a new watch')
  t.equal(db.stale, true)
  await t.rejects(client.lookup('uncached'), { name: 'AgentError' })

  await server.start()
  await until('the watch is current again', () => !web.stale)
})

t.test('a client library watch is stale only if its data has an age and no leader is known', async t => {
  for (const [leader, age, isStale] of [
    ['false', '0', false],
    ['true', '40', false],
    ['false', '4000', true],
  ] as const) {
    const headers = { 'X-Consul-KnownLeader': leader, 'X-Consul-LastContact': age }
    const stub = await startApiStub(t, { 'GET /v1/health/service/web': { headers, body: [] } })
    const web = recordingClient(stub.port).client.service('web')
    await web[Symbol.asyncIterator]().next()
    t.equal(web.stale, isStale, JSON.stringify(headers))
  }
})
