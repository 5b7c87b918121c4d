import { once } from 'node:events'
import t from 'tap'
import { AgentError, Client, pick, type Instance } from '../../client/src/index.js'
import { startAgent } from '../support/agent-process.js'
import { startApiStub, type StubResponse } from '../support/api-stub.js'
import { until } from '../support/until.js'

const web1 = { service: { id: 'web1', name: 'web', port: 8080 } }

/** An entry of a service's health, as Consul 1.10 returns it. */
const healthEntry = (id: string, status: string): unknown => ({
  Node: { Node: 'n1', Address: '192.0.2.1' },
  Service: {
    ID: id,
    Service: 'web',
    Address: '',
    Port: 80,
    Tags: null,
    Meta: null,
    Weights: { Passing: 5, Warning: 2 },
  },
  Checks: [{ Status: 'passing' }, { Status: status }],
})

t.test("the client library's service watch turns stale when its agent hangs, but retains its instances", async t => {
  const agent = await startAgent(t, { conf: { 'web.json': web1 } })
  const web = new Client({ address: `http://127.0.0.1:${agent.http}` }).service('web')
  const instances = web[Symbol.asyncIterator]()
  t.match(await instances.next(), { value: [{ id: 'web1', address: '127.0.0.1', port: 8080, status: 'passing' }] })
  const next = instances.next()
  agent.child.kill('SIGSTOP')
  await until('the watch is stale', () => web.stale)
  t.equal(web.instances.length, 1)
  agent.child.kill('SIGCONT')
  await until('the watch is current again', () => !web.stale)
  await agent.api('/v1/agent/service/register', { method: 'PUT', body: '{"ID":"web2","Name":"web","Port":8081}' })
  t.equal(((await next).value as Instance[]).length, 2, 'iteration continues with the next change')
})

t.test("the client library's service watch resets its blocking index after an error or a lower index", async t => {
  const responses: StubResponse[] = [
    { headers: { 'X-Consul-Index': '7' }, body: ['passing', 'warning', 'critical'].map(one => healthEntry(one, one)) },
    { status: 403, body: 'Permission denied' },
    { headers: { 'X-Consul-Index': '9' }, body: [] },
    { headers: { 'X-Consul-Index': '3' }, body: [healthEntry('back', 'passing')] },
    { headers: { 'X-Consul-Index': '3' }, body: [healthEntry('last', 'passing')] },
  ]
  const stub = await startApiStub(t, {
    'GET /v1/health/service/web': () => responses.shift() ?? { headers: { 'X-Consul-Index': '3' }, body: [] },
  })
  const client = new Client({ address: `http://127.0.0.1:${stub.port}`, token: 'secret' })
  const ending = new AbortController()
  const seen: (readonly Instance[])[] = []
  const web = client.service('web', { tag: 'v1', signal: ending.signal })
  const staleMessages: string[] = []
  web.on('stale', ({ message }) => staleMessages.push(message))
  for await (const instances of web) {
    seen.push(instances)
    if (instances[0]?.id === 'last') ending.abort()
  }
  t.strictSame(
    seen.map(instances => instances.map(({ id, weight }) => [id, weight])),
    [
      [
        ['passing', 5],
        ['warning', 2],
      ],
      [],
      [['back', 5]],
      [['last', 5]],
    ],
    'critical instances are omitted, and instances in warning have their warning weight',
  )
  t.strictSame(staleMessages, [`GET http://127.0.0.1:${stub.port}/v1/health/service/web: 403 Permission denied`])
  t.strictSame(
    stub.requests.map(line => new URL(line.split(' ')[1] ?? '', 'http://stub').searchParams.get('index')),
    ['0', '7', '0', '9', '0'],
    'the query after an error or a lower index does not block',
  )
  t.match(stub.requests[0], 'tag=v1')
  t.equal(stub.headers[0]?.['x-consul-token'], 'secret')
})

t.test("the client library's service watch throws if the agent rejects its first query", async t => {
  const stub = await startApiStub(t, { 'GET /v1/health/service/web': { status: 403, body: 'ACL not found' } })
  const loop = new Client({ address: `http://127.0.0.1:${stub.port}` }).service('web')[Symbol.asyncIterator]()
  await t.rejects(loop.next(), { name: 'AgentError', status: 403, message: /ACL not found/ })
})

t.test("the client library's service watch throws if ACLs hide the service, instead of yielding nothing", async t => {
  const root = 'b4d1c1a0-0000-4000-8000-000000000001'
  const agent = await startAgent(t, {
    conf: {
      'acl.json': {
        acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, default: '' } },
      },
      'web.json': { service: { id: 'web1', name: 'web', port: 8080, token: root } },
    },
  })
  const first = async (name: string, token?: string): Promise<readonly Instance[]> => {
    const watched = new Client({ address: `http://127.0.0.1:${agent.http}`, token }).service(name)
    const { value } = await watched[Symbol.asyncIterator]().next()
    return value ?? []
  }
  const put = async (path: string, body: unknown): Promise<{ readonly SecretID: string }> => {
    const headers = { 'x-consul-token': root }
    return (await agent.api(path, { method: 'PUT', headers, body: JSON.stringify(body) })).json() as Promise<{
      readonly SecretID: string
    }>
  }
  await until('the service is in the catalog', async () => (await first('web', root)).length === 1)
  t.strictSame(await first('none', root), [])
  await t.rejects(first('web'), { name: 'AgentError', status: 403, message: /without a token lacks/ })
  await put('/v1/acl/policy', { Name: 'other', Rules: 'service "other" { policy = "read" }' })
  const { SecretID } = await put('/v1/acl/token', { Policies: [{ Name: 'other' }] })
  await t.rejects(first('web', SecretID), { name: 'AgentError', status: 403, message: /service\/web: .*see|lacks/ })
})

t.test("the client library's service watch retains its instances when its token loses read permission", async t => {
  const responses: StubResponse[] = [
    { headers: { 'X-Consul-Index': '7' }, body: [healthEntry('one', 'passing')] },
    { headers: { 'X-Consul-Index': '8', 'X-Consul-Results-Filtered-By-ACLs': 'true' }, body: [] },
  ]
  const stub = await startApiStub(t, {
    'GET /v1/health/service/web': () => responses.shift() ?? { headers: { 'X-Consul-Index': '9' }, body: [] },
  })
  const web = new Client({ address: `http://127.0.0.1:${stub.port}` }).service('web')
  const staleMessages: string[] = []
  web.on('stale', ({ message }) => staleMessages.push(`${web.instances.length} ${message}`))
  const instances = web[Symbol.asyncIterator]()
  await instances.next()
  t.strictSame((await instances.next()).value, [], 'an unfiltered empty result clears the instances')
  t.strictSame(staleMessages, [
    `1 GET http://127.0.0.1:${stub.port}/v1/health/service/web: the results were filtered by ACLs`,
  ])
})

t.test("the client library's KV writes and deletes with cas succeed only if the index matches", async t => {
  const agent = await startAgent(t, { dev: true })
  const { kv } = new Client({ address: `http://127.0.0.1:${agent.http}` })
  for (const key of ['plain', 'a/../b', 'a b/ü%2F?&#', 'folder/']) {
    t.equal(await kv.get(key), undefined)
    t.equal(await kv.put(key, 'one', { cas: 0 }), true)
    t.equal(await kv.put(key, 'two', { cas: 0 }), false)
    const entry = await kv.get(key)
    t.match(entry, { key, value: Buffer.from('one') })
    t.equal(await kv.put(key, new Uint8Array([0, 255]), { cas: entry?.index ?? 0 }), true)
    t.strictSame((await kv.get(key))?.value, Buffer.from([0, 255]))
    t.equal(await kv.delete(key, { cas: entry?.index ?? 0 }), false)
    t.equal(await kv.delete(key), true)
    t.equal(await kv.get(key), undefined)
  }
  await t.rejects(kv.get('..'), TypeError, 'the key would change the URL path')
})

t.test('a client library lock has one holder at a time, and is lost when its agent stops responding', async t => {
  const agent = await startAgent(t, { conf: { 'agent.json': { session_ttl_min: '1s' } } })
  const client = new Client({ address: `http://127.0.0.1:${agent.http}` })
  const first = await client.lock('job', { value: 'first' })

  const giveUp = new AbortController()
  const impatient = client.lock('job', { signal: giveUp.signal })
  giveUp.abort(new Error('enough'))
  await t.rejects(impatient, { message: 'enough' })

  let released = false
  const waiting = client.lock('job', { ttl: 5, value: 'second' }).then(lock => {
    t.ok(released, 'the second holder comes after the first')
    return lock
  })
  t.equal(String((await client.kv.get('job'))?.value), 'first')
  released = true
  await first.release()
  t.equal(first.signal.aborted, false, 'a released lock does not count as lost')
  const second = await waiting

  const lost = new Promise(resolve => {
    second.signal.addEventListener('abort', resolve)
  })
  await new Promise(resolve => setTimeout(resolve, 6000))
  t.equal(second.signal.aborted, false, 'session renewal holds the lock beyond its TTL')
  await agent.stop('SIGKILL')
  await lost
  t.match(second.signal.reason, { message: 'the lock on job is lost: the agent has not responded for 5 s' })
  await second.release()
})

t.test('a lock that was lost to a stalled agent is free once it is released', async t => {
  const agent = await startAgent(t)
  const client = new Client({ address: `127.0.0.1:${agent.http}` })
  const lock = await client.lock('job', { ttl: 60 })
  agent.child.kill('SIGSTOP')
  await once(lock.signal, 'abort').finally(() => agent.child.kill('SIGCONT'))
  await lock.release()
  t.strictSame(await (await agent.api('/v1/session/list')).json(), [])
  t.notMatch(await (await agent.api('/v1/kv/job')).text(), '"Session"')
})

t.test('a failed client library request throws an AgentError that names the method and URL', async t => {
  const client = new Client({ address: 'http://127.0.0.1:1' })
  const error: unknown = await client.kv.get('x').catch((error: unknown) => error)
  t.type(error, AgentError)
  t.match(error, { message: /^GET http:\/\/127\.0\.0\.1:1\/v1\/kv\/x: /, status: undefined })
  t.throws(() => new Client({ token: 'sec\nret' }), { message: /^(?!.*sec)/s }, 'errors do not reveal the token')
})

t.test("the client library's pick() selects service instances by weight", async t => {
  const instances = [{ weight: 0 }, { weight: 1 }, { weight: 3 }]
  const picked = [0, 0.24, 0.25, 0.99].map(chance => pick(instances, () => chance)?.weight)
  t.strictSame(picked, [1, 1, 3, 3])
  const last = { weight: 0 }
  t.equal(
    pick([{ weight: 0 }, last], () => 0.5),
    last,
    'if all weights are 0, the choice is uniform',
  )
  t.equal(pick([]), undefined)
})
