import { once } from 'node:events'
import http from 'node:http'
import { buffer } from 'node:stream/consumers'
import t from 'tap'
import { wasNotSent } from '../../../../src/cluster/rpc/index.js'
import { closingController } from '../../../../src/lib/async/closing-controller.js'
import { sendRequest } from '../../../http/support/send-request.js'
import { until } from '../../../support/until.js'
import { failure } from '../failure.js'
import { linkedAgents } from './linked-agents.js'
import { noRequirements } from '../../../support/rpc-without-acls.js'

const large = Buffer.alloc(24 * 1024 * 1024, 'a pattern of 23 bytes. ')

for (const isSecured of [false, true])
  void t.test(`5,000 blocking queries share one ${isSecured ? 'TLS' : 'plaintext'} connection`, async t => {
    const { links, held, beat, get, put } = await linkedAgents(t, { isSecured })
    const targets = Array.from({ length: 5000 }, (_, at) => `/v1/held/${at}?index=1`)
    await get('/v1/quick')
    const responses = Promise.all(targets.map(async target => (await get(target)).body))
    await put('/v1/quick')
    t.ok(held.length < targets.length, 'a write overtakes them')
    await until('all queries wait on the server', () => held.length === targets.length)
    t.equal(await beat(), 'ok')
    t.equal(links.length, 2, 'heartbeats have the other one')
    for (const response of held.reverse()) response.end(response.req.url)
    t.equal((await responses).join(), targets.join())
  })

void t.test('a server starts a write before a burst of blocking queries that arrived with it', async t => {
  const { held, get, put } = await linkedAgents(t)
  await get('/v1/quick')
  for (let i = 0; i < 100; i++) void failure(get('/v1/held?index=1'))
  void failure(put('/v1/held'))
  await until('all have started', () => held.length === 101)
  t.equal(held.at(-1)?.req.method, 'GET')
})

void t.test('the response to a write overtakes those of thousands of blocking queries', async t => {
  const { held, get, put } = await linkedAgents(t)
  let handled = 0
  const queries = Array.from({ length: 5000 }, () => get('/v1/held?index=1').then(() => handled++))
  await until('all are waiting', () => held.length === 5000)
  const write = put('/v1/held')
  await until('the write has arrived', () => held.length === 5001)
  for (const response of held) response.end('1')
  await write
  t.ok(handled < 2500, `${handled} were handled before it`)
  await Promise.all(queries)
})

void t.test('a response overtakes thousands of lines of a stream, which stay in order', async t => {
  const { server, client, address, held, put } = await linkedAgents(t)
  const sent = Array.from({ length: 5000 }, (_, at) => at)
  const received = [] as unknown[]
  server.handleStream('test/lines', noRequirements, async (_body, _caller, sink) => {
    for (const line of sent) sink.send(line)
    held[0]?.end('1')
  })
  const write = put('/v1/held')
  await until('the write has arrived', () => held[0])
  const stream = client.stream(address, 'test/lines', {}, line => received.push(line), new AbortController().signal)
  await write
  t.ok(received.length < 2500, `${received.length} were handled before it`)
  await stream
  t.equal(received.join(), sent.join())
})

void t.test('canceled and aborted requests leave the others on their connection alone', async t => {
  const { links, held, get } = await linkedAgents(t)
  const canceled = closingController()
  const aborted = failure(get('/v1/held'))
  const remaining = get('/v1/held')
  for (let i = 0; i < 2000; i++) void failure(get('/v1/held?index=1', canceled.signal))
  await until('all have arrived', () => held.length === 2002)
  canceled.abort()
  await until('the server has stopped them', () => held.filter(({ destroyed }) => destroyed).length === 2000)
  held[0]?.destroy()
  t.match(await aborted, { code: 'CLUSTER_UNREACHABLE' })
  held[1]?.end('late')
  t.strictSame([(await remaining).body, links.length], ['late', 1])
})

void t.test('a client that does not read delays only its own response, which stays on the server', async t => {
  const { frontPort, held, get } = await linkedAgents(t)
  const request = http.get({ host: '127.0.0.1', port: frontPort, path: '/v1/held' })
  const sent = (await until('it has arrived', () => held[0])).end(large)
  const [response] = (await once(request, 'response')) as [http.IncomingMessage]
  for (let i = 0; i < 500; i++) await get('/v1/quick')
  t.notOk(sent.writableFinished)
  t.ok((await buffer(response)).equals(large))
})

void t.test('a response that its client never reads times out', async t => {
  const { frontPort, held } = await linkedAgents(t)
  http.get({ host: '127.0.0.1', port: frontPort, path: '/v1/held' }, response => response.on('error', () => undefined))
  const sent = (await until('it has arrived', () => held[0])).end(large).setTimeout(50)
  await until('it is aborted', () => sent.destroyed)
  t.notOk(sent.writableFinished)
})

void t.test('an upload that its handler does not read yet is not buffered', async t => {
  const { frontPort, held, get } = await linkedAgents(t)
  const reply = sendRequest(frontPort, '/v1/held', { method: 'PUT', body: large })
  const response = await until('it has arrived', () => held[0])
  for (let i = 0; i < 200; i++) await get('/v1/quick')
  t.ok(response.req.readableLength < 1024 * 1024)
  response.end(String((await buffer(response.req)).equals(large)))
  t.equal((await reply).body, 'true')
})

void t.test('a response that is not valid HTTP fails its request, and no other', async t => {
  const { frontPort, links, held, get } = await linkedAgents(t)
  for (const headers of [
    ['Content-Length', '2'],
    ['Content-Length', '9'],
    ['X-Name', 'a\r\nb'],
  ]) {
    const reply = sendRequest(frontPort, '/v1/held').then(
      ({ status }) => status,
      () => 'closed',
    )
    const response = await until('it has arrived', () => held.pop())
    response.writeHead(200, headers).end('four')
    t.ok([502, 'closed'].includes(await reply), headers.join())
  }
  const tooLong = get('/v1/held')
  const response = await until('it has arrived', () => held.pop())
  response.writeHead(200, ['Content-Length', '2']).end('four')
  await t.rejects(tooLong, { message: /does not match its head/ })
  t.strictSame([(await get('/v1/quick')).body, links.length], ['ok', 1])
})

void t.test('a request that is not valid HTTP, or too long, reaches no handler', async t => {
  const { links, get } = await linkedAgents(t)
  t.equal((await get('/v1/a\nb')).status, 400)
  await t.rejects(get(`/v1/${'a'.repeat(5_000_000)}`), { code: 'CLUSTER_HEADERS' })
  t.strictSame([(await get('/v1/quick')).body, links.length], ['ok', 1])
})

void t.test(
  "blocking queries beyond an agent's share of the memory get a 429, but its other requests work",
  async t => {
    const { server, clock, held, beat, get, put } = await linkedAgents(t, { requestBytes: 1024 * 1024 })
    for (const round of [1, 2]) {
      const responses = Array.from({ length: 60 }, () => get('/v1/held?index=1'))
      await until('the admitted ones wait', () => held.length >= 50)
      t.strictSame([await beat(), (await put('/v1/quick')).body], ['ok', 'ok'])
      for (const response of held.splice(0)) response.end('1')
      t.equal((await Promise.all(responses)).filter(({ status }) => status === 429).length, 10, `round ${round}`)
    }
    t.match(server.problems(), [{ code: 'watch-limit', subject: 'blocking queries from 127.0.0.1' }])
    await clock.advance(45_000)
    t.strictSame(server.problems(), [])
  },
)

void t.test('an agent that closes its port finishes the requests in flight, and runs no new ones', async t => {
  const { server, held, put } = await linkedAgents(t)
  const early = put('/v1/held')
  const response = await until('it has arrived', () => held[0])
  const closed = server.close()
  t.ok(wasNotSent(await failure(put('/v1/quick'))))
  response.end('done')
  t.equal((await early).body, 'done')
  await closed
})

void t.test('RPCs for applications wait unsent while their connection is full, and heartbeats pass', async t => {
  const { client, address, links, beat, get } = await linkedAgents(t)
  await get('/v1/quick')
  await beat()
  links[0]?.pause()
  const options = { isForApplication: true, token: 'x'.repeat(500_000) }
  const calls = Array.from({ length: 100 }, () => failure(client.call(address, 'test/beat', {}, options)))
  t.equal(await beat(), 'ok')
  client.interrupt(address, true)
  t.ok(wasNotSent((await Promise.all(calls)).at(-1)))
})
