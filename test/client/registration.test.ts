import fs from 'node:fs'
import t from 'tap'
import { startAgent, type AgentProcess } from '../support/agent-process.js'
import { startApiStub } from '../support/api-stub.js'
import { until } from '../support/until.js'
import { recordingClient } from './recording-client.js'

const web = { name: 'web', port: 80, check: { ttl: 1 } }

const ports = async (agent: AgentProcess): Promise<number[]> =>
  Object.values((await (await agent.api('/v1/agent/services')).json()) as Record<string, { Port: number }>).map(
    ({ Port }) => Port,
  )

const isPassing = async (agent: AgentProcess): Promise<boolean> =>
  (await (await agent.api('/v1/agent/checks')).text()).includes('"passing"')

t.test('a client library registration passes at once, and ends with a scope that throws', async t => {
  const agent = await startAgent(t)
  const { client, warnings } = recordingClient(agent.http)
  const fields = { id: 'a b/ü?#', address: '192.0.2.1', port: 80, tags: ['v1'], meta: { zone: 'a' } }
  const registration = await client.register({ name: 'web', ...fields, check: { ttl: 3600 } })
  t.ok(await isPassing(agent))
  t.match(await until('it is in the catalog', async () => (await client.lookup('web'))[0]), fields)
  await t.rejects(
    Promise.reject(new Error('the work failed')).finally(() => registration[Symbol.asyncDispose]()),
    /the work failed/,
  )
  t.strictSame(await ports(agent), [])
  await registration.deregister()
  t.strictSame(warnings, [])

  await t.test('maintenance mode outlasts a restart of the application', async t => {
    const first = await client.register(web)
    await agent.api('/v1/agent/service/maintenance/web?enable=true&reason=drained', { method: 'PUT' })
    await first.deregister()
    const second = await client.register(web)
    t.match(await (await agent.api('/v1/agent/checks')).text(), 'drained')
    await second.deregister()
    t.notMatch(warnings.join(), 'maintenance')
  })
})

t.test('a client library registration sends heartbeats, and restores a lost TTL check', async t => {
  const agent = await startAgent(t)
  const registration = await recordingClient(agent.http).client.register(web)
  t.teardown(() => registration.deregister())
  for (const action of ['fail', 'deregister']) {
    t.equal((await agent.api(`/v1/agent/check/${action}/service:web`, { method: 'PUT' })).status, 200)
    await until(`the check passes after "${action}"`, () => isPassing(agent))
  }
})

t.test('a client library registration without a check survives outages of its agent, and reports them', async t => {
  let agent = await startAgent(t)
  const { client, warnings } = recordingClient(agent.http)
  await agent.stop('SIGKILL')
  const pending = client.register({ name: 'web', port: 80 }, { signal: AbortSignal.timeout(120_000) })
  t.match(await until('the wait is reported', () => warnings[0]), /waiting for the agent: .*ECONNREFUSED/)
  agent = await agent.restart()
  const registration = await pending
  t.teardown(() => registration.deregister())
  await agent.stop('SIGKILL')
  fs.rmSync(agent.dataDir, { recursive: true })
  agent = await agent.restart()
  await until('the service is registered again', async () => (await ports(agent)).length === 1)
  await agent.stop('SIGKILL')
  await registration.deregister()
  t.match(warnings.at(-1), /cannot deregister web/)
})

t.test('a client library registration yields to a successor with the same ID', async t => {
  const agent = await startAgent(t)
  const { client, warnings } = recordingClient(agent.http)
  const first = await client.register(web)
  t.teardown(() => first.deregister())
  const second = await client.register({ ...web, port: 81 })
  t.teardown(() => second.deregister())
  await until('the successor is reported', () => warnings.some(message => message.includes('the same ID')))
  t.strictSame(await ports(agent), [81])
  await second.deregister()
  await until('the first returns after a rollback', async () => (await ports(agent))[0] === 80)
  const third = await client.register(web)
  t.teardown(() => third.deregister())
  await first.deregister()
  await until('a successor with an equal definition stays', async () => (await ports(agent))[0] === 80)
})

t.test('the client library undoes a registration that is aborted during its request', async t => {
  const agent = await startAgent(t)
  const stop = new AbortController()
  const pending = recordingClient(agent.http).client.register(web, { signal: stop.signal })
  stop.abort(new Error('enough'))
  await t.rejects(pending, /enough/)
  t.strictSame(await ports(agent), [])
})

t.test('the client library throws for a service that is invalid or belongs to a file', async t => {
  const agent = await startAgent(t, {
    conf: { 'web.json': { service: { name: 'web', port: 81 } } },
  })
  const { client } = recordingClient(agent.http)
  await t.rejects(client.register(web), { status: 409, message: /is declared at/ })
  await t.rejects(client.register({ ...web, check: { ttl: 0 } }), /at least 1/)
  const misspelled = { name: 'web', checks: [] }
  await t.rejects(client.register(misspelled), /the key "checks"/)
  t.strictSame(await ports(agent), [81])
})

t.test('a client library registration reports a denial once, and retries', async t => {
  const stub = await startApiStub(t, {
    'PUT /v1/agent/service/register': {},
    'PUT /v1/agent/check/pass/service:web': {},
    'GET /v1/agent/service/web': { status: 403, body: 'ACL not found' },
  })
  const { client, warnings } = recordingClient(stub.port)
  const registration = await client.register(web)
  await until('three renewals are denied', () => stub.requests.length >= 6)
  await registration.deregister()
  t.match(warnings, [/cannot renew .*403 ACL not found/, /cannot deregister .*403 ACL not found/])
})
