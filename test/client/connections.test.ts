import { getEventListeners, once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t, { type Test } from 'tap'
import { enqueue } from '../../client/src/request-queue.js'
import { startApiStub, type StubResponse } from '../support/api-stub.js'
import { until } from '../support/until.js'
import { recordingClient } from './recording-client.js'

async function serve(t: Test, handler: http.RequestListener): Promise<number> {
  const server = http.createServer(handler)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => {
    server.close().closeAllConnections()
  })
  return (server.address() as AddressInfo).port
}

/** Stops the clock that the client reads. */
function stoppedClock(t: Test): { now: number } {
  const clock = { now: performance.now() }
  t.capture(performance, 'now', () => clock.now)
  return clock
}

t.test('a burst of client library lookups shares eight connections, and may take longer than a timeout', async t => {
  const clock = stoppedClock(t)
  const sockets = new Set()
  const port = await serve(t, (request, response) => {
    sockets.add(request.socket)
    clock.now += 100
    response.end('[]')
  })
  await Promise.all(Array.from({ length: 300 }, () => recordingClient(port).client.lookup('web')))
  t.equal(sockets.size, 8)
})

t.test('stalled client library reads delay nothing else, can be aborted, and time out together', async t => {
  const held: http.ServerResponse[] = []
  const port = await serve(t, ({ url }, response) => {
    if (url?.startsWith('/v1/kv/slow') === true) held.push(response)
    else response.end('[]')
  })
  const { client } = recordingClient(port)
  const stop = new AbortController()
  const burst = (options = {}) =>
    Promise.all(Array.from({ length: 20 }, () => client.kv.list('slow', options).catch(String)))
  const stalled = burst()
  const aborted = burst({ signal: stop.signal })
  await client.lookup('web')
  await client.kv.watch('a')[Symbol.asyncIterator]().next()
  await (await client.register({ name: 'web', check: { ttl: 10 } })).deregister()
  t.equal(getEventListeners(stop.signal, 'abort').length, 1)
  stop.abort('enough')
  t.strictSame(new Set(await aborted), new Set(['enough']))
  await until('eight reads have arrived', () => held.length >= 8)
  const clock = stoppedClock(t)
  // Each call shows that the process is not blocked.
  for (let second = 0; second < 10; second++) {
    clock.now += 1000
    const probe = new AbortController()
    client.kv.list('slow', { signal: probe.signal }).catch(() => undefined)
    probe.abort()
  }
  for (const response of held) response.writeHead(500).end()
  t.match((await stalled).at(-1), 'no response within 10.0 s')
  t.equal(held.length, 8)
})

t.test('queued client library lookups succeed after the application was blocked for longer than a timeout', async t => {
  const clock = stoppedClock(t)
  let requests = 0
  const port = await serve(t, (_request, response) => response.writeHead(++requests <= 8 ? 500 : 200).end('[]'))
  const lookups = Array.from({ length: 20 }, () => recordingClient(port).client.lookup('web'))
  clock.now += 60_000
  t.equal((await Promise.allSettled(lookups)).filter(({ status }) => status === 'fulfilled').length, 12)
})

t.test('a queue of the client library that fails lets the event loop run', async t => {
  let hasRun = false
  setImmediate(() => (hasRun = true))
  await Promise.allSettled(Array.from({ length: 20 }, () => enqueue('a', undefined, () => Promise.reject(new Error()))))
  t.ok(hasRun)
})

t.test('the client library copes with a closed idle connection, and never repeats a write', async t => {
  const clock = stoppedClock(t)
  const used = new Set()
  const port = await serve(t, ({ socket, method }, response) => {
    if (used.has(socket)) socket.destroy()
    else response.end(method === 'GET' ? '[]' : 'true')
    used.add(socket)
  })
  const { client } = recordingClient(port)
  await client.lookup('web')
  t.strictSame(await client.lookup('web'), [])
  clock.now += 900
  t.equal(await client.kv.put('a', '', { cas: 0 }), true)
  await t.rejects(client.kv.put('a', '', { cas: 0 }), { name: 'AgentError' })
})

t.test('the client library retries at the connection limit, but not at another limit', async t => {
  const responses: StubResponse[] = [{ status: 429, body: 'too many concurrent connections' }, { body: true }]
  const stub = await startApiStub(t, { 'PUT /v1/kv/a': () => responses.shift() ?? { status: 429 } })
  const { kv } = recordingClient(stub.port).client
  t.equal(await kv.put('a', ''), true)
  await t.rejects(kv.put('a', ''), { name: 'AgentError', status: 429 })
  t.equal(stub.requests.length, 3)
})
