import { once } from 'node:events'
import http, { type ServerResponse } from 'node:http'
import net, { type AddressInfo, type Socket } from 'node:net'
import t, { type Test } from 'tap'
import { closeWhenIdle } from '../../src/http/serve/idle-connections.js'
import { FakeClock } from '../support/fake-clock.js'
import { ask } from './support/ask.js'
import { serve } from './support/serve.js'

const idleMs = 120_000

/** One connection to a server that leaves the answers to the test. */
async function connected(t: Test) {
  const clock = new FakeClock()
  const server = http.createServer({ keepAliveTimeout: 0 }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const client = net.connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [socket] = (await once(server, 'connection')) as [Socket]
  closeWhenIdle(socket, clock)
  t.teardown(() => {
    client.destroy()
    server.close()
  })
  /** Sends a request, and resolves with what answers it. */
  const request = async (): Promise<() => Promise<unknown>> => {
    client.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n')
    const [, response] = (await once(server, 'request')) as [unknown, ServerResponse]
    return () => Promise.all([once(response.end(), 'close'), once(client, 'data')])
  }
  return { clock, client, socket, request }
}

t.test('an idle connection is kept for as long as its client was told, and no more than twice as long', async t => {
  for (const usedAt of [0, idleMs - 1, idleMs, idleMs + 1]) {
    const { clock, socket, request } = await connected(t)
    await clock.advance(usedAt)
    const answer = await request()
    await answer()
    await clock.advance(idleMs)
    t.notOk(socket.destroyed, `kept, used last at ${usedAt} ms`)
    await clock.advance(idleMs)
    t.ok(socket.destroyed, `closed, used last at ${usedAt} ms`)
  }
})

t.test('a connection that is in use stays, also while a request waits', async t => {
  const { clock, socket, request } = await connected(t)
  for (const waits of [0, 0, 0, 5 * idleMs]) {
    const answer = await request()
    await clock.advance(waits)
    await answer()
    await clock.advance(idleMs)
    t.notOk(socket.destroyed, `answered after ${waits} ms`)
  }
})

t.test('a connection that has ended leaves no timer', async t => {
  const { clock, client, socket } = await connected(t)
  t.equal(clock.pending, 1)
  client.destroy()
  await once(socket, 'close')
  t.equal(clock.pending, 0)
})

t.test('a connection that has gone to another process is left to that one', async t => {
  const clock = new FakeClock()
  // Without a handle, as Node.js leaves a socket that it has sent.
  const socket = new net.Socket()
  closeWhenIdle(socket, clock)
  await clock.advance(3 * idleMs)
  t.strictSame([socket.destroyed, clock.pending], [false, 0])
})

t.test('answers of the API say how long their connection is kept', async t => {
  const { port } = await serve(t)
  const keepAlive = async (connection: string): Promise<unknown> =>
    (await ask(port, '/v1/status/leader', { headers: { connection } })).headers['keep-alive']
  t.equal(await keepAlive('keep-alive'), 'timeout=120')
  t.equal(await keepAlive('close'), undefined)
})
