import t from 'tap'
import { Client } from '../../client/src/index.js'
import { startAgent } from '../support/agent-process.js'
import { startApiStub } from '../support/api-stub.js'
import { until } from '../support/until.js'
import { recordingClient } from './recording-client.js'

t.test('the client library looks up the usable instances with a tag', async t => {
  const services = [
    { id: 'a', name: 'web', tags: ['v1'] },
    { id: 'b', name: 'web' },
    { id: 'critical', name: 'web', tags: ['v1'], check: { ttl: '1h' } },
  ]
  const { client } = recordingClient((await startAgent(t, { conf: { 'web.json': { services } } })).http)
  await until('the services are in the catalog', async () => (await client.lookup('web')).length === 2)
  t.strictSame(
    (await client.lookup('web', { tag: 'v1' })).map(({ id }) => id),
    ['a'],
  )
  t.strictSame(await client.lookup('none'), [])
})

t.test('the client library lists, watches and deletes the keys with a prefix', async t => {
  const { kv } = recordingClient((await startAgent(t, { dev: true })).http).client
  const keys = async (prefix: string): Promise<string[]> => (await kv.list(prefix)).map(({ key }) => key)
  const prefix = 'a b/ü%2F?&#/'
  const watch = kv.watch(prefix)[Symbol.asyncIterator]()
  t.strictSame((await watch.next()).value, [])
  for (const key of [`${prefix}2`, `${prefix}1`, 'a b/ü']) await kv.put(key, 'x')
  t.strictSame(await keys(prefix), [`${prefix}1`, `${prefix}2`])
  t.strictSame((await watch.next()).value, await kv.list(prefix))
  for (const empty of ['', '/']) await t.rejects(kv.deletePrefix(empty), /would delete all keys/)
  await kv.deletePrefix(prefix)
  t.strictSame((await watch.next()).value, [])
  t.strictSame(await keys(''), ['a b/ü'])
})

t.test("the client library's key watch yields another value whose index is equal or lower", async t => {
  const indexes = [9, 9, 3]
  const stub = await startApiStub(t, {
    'GET /v1/kv/a': () => {
      const index = indexes.shift() ?? 3
      const body = [{ Key: 'a', Value: btoa(String(indexes.length)), ModifyIndex: index }]
      return { headers: { 'X-Consul-Index': String(index) }, body }
    },
  })
  const values: string[] = []
  for await (const [entry] of recordingClient(stub.port).client.kv.watch('a')) {
    values.push(String(entry?.value))
    if (indexes.length === 0) break
  }
  t.strictSame(values, ['2', '1', '0'])
})

t.test('the client library throws if ACLs hide all keys with a prefix', async t => {
  const token = 'b4d1c1a0-0000-4000-8000-000000000001'
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: token } }
  const address = `127.0.0.1:${(await startAgent(t, { conf: { 'acl.json': { acl } } })).http}`
  const root = new Client({ address, token })
  await until('the key is written', () => root.kv.put('app/a', 'x'))
  t.strictSame(await root.kv.list('none/'), [])
  const { kv } = new Client({ address })
  await t.rejects(kv.list('app/'), { name: 'AgentError', status: 403 })
  await t.rejects(kv.watch('app/')[Symbol.asyncIterator]().next(), { name: 'AgentError', status: 403 })
  await t.rejects(kv.deletePrefix('app/'), { name: 'AgentError', status: 403 })
})

t.test('the client library returns port 0 for an instance whose port Consul omits', async t => {
  const body = [{ Node: {}, Service: { ID: 'web' }, Checks: [] }]
  const stub = await startApiStub(t, { 'GET /v1/health/service/web': { body } })
  t.equal((await recordingClient(stub.port).client.lookup('web'))[0]?.port, 0)
})
