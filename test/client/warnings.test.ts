import t from 'tap'
import type { Client } from '../../client/src/index.js'
import { startApiStub, type StubResponse } from '../support/api-stub.js'
import { recordingClient } from './recording-client.js'

t.test('a client library watch reports each reason for its retries once', async t => {
  const stop = new AbortController()
  const responses: StubResponse[] = [200, 503, 503, 403, 403, 200, 503].map(status => ({ status, body: [] }))
  const stub = await startApiStub(t, {
    'GET /v1/health/service/web': () => {
      if (responses.length === 0) stop.abort()
      return responses.shift() ?? {}
    },
  })
  const { client, warnings } = recordingClient(stub.port)
  for await (const instances of client.service('web', { signal: stop.signal })) t.strictSame(instances, [])
  t.strictSame(
    warnings.map(message => /waiting for the agent: .*: (\d+)/.exec(message)?.[1]),
    ['503', '403', '503'],
  )
})

t.test('a client library lock reports why it waits for its agent', async t => {
  const responses: StubResponse[] = [{ status: 500, body: 'No cluster leader' }]
  const stub = await startApiStub(t, { 'GET /v1/kv/job': () => responses.shift() ?? { status: 403 } })
  const { client, warnings } = recordingClient(stub.port)
  await t.rejects(client.lock('job'), { name: 'AgentError', status: 403 })
  t.match(warnings, [/the lock on job is waiting for the agent: .*No cluster leader/])
})

t.test('the client library warns about milliseconds, and a URL as an address', async t => {
  const signal = AbortSignal.abort()
  const warningsOf = async (call: (client: Client) => Promise<unknown>): Promise<string> => {
    const { client, warnings } = recordingClient((await startApiStub(t, {})).port)
    await call(client).catch(() => undefined)
    return warnings.join()
  }
  const register = (fields: object) => warningsOf(client => client.register({ name: 'web', ...fields }, { signal }))
  const lock = (options: object) => warningsOf(client => client.lock('job', { ...options, signal }))
  t.match(await register({ check: { tcp: 'web:3000', interval: 10_000 } }), '"interval" is in seconds')
  t.match(await lock({ ttl: '15000' }), '"ttl" is in seconds')
  for (const address of ['http://web', '10.0.0.1:80']) t.match(await register({ address }), '"address" must be a host')
  t.equal(await register({ address: '::1', check: { ttl: '15000ms', deregisterAfter: 3600 } }), '')
})
