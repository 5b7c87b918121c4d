import { once } from 'node:events'
import http from 'node:http'
import net, { type AddressInfo } from 'node:net'
import t, { type Test } from 'tap'
import { createRpcClient } from '../../../src/cluster/rpc/index.js'
import { openToAgents } from '../../../src/cluster/index.js'
import { ignoreResponse } from '../../../src/cluster/rpc/outgoing-request.js'
import { Peers } from '../../../src/cluster/rpc/peers.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { sendRequest } from '../../http/support/send-request.js'
import { FakeClock } from '../../support/fake-clock.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { until } from '../../support/until.js'

/** A busy server with other agents' load, and a client on a fake clock. `served` lists what has reached a handler. */
async function busyServer(t: Test, { agents = 8, requestsEach = 13 } = {}) {
  const load = { retryAfterMs: 250 }
  const served: string[] = []
  const serverClock = new FakeClock()
  const server = testRpcServer({ clock: serverClock })
  let seen = 0
  server.setLoad(() => {
    seen++
    return load.retryAfterMs
  })
  server.handle('test/echo', openToAgents, async body => void served.push(String(body)))
  server.handleStream('test/stream', openToAgents, async body => void served.push(String(body)))
  server.serveApi((request, response) => response.end(String(served.push(request.url ?? ''))))
  await server.start()
  const address = `127.0.0.1:${server.ports.lan}`
  for (let i = 0; i < agents; i++) {
    const peers = new Peers({ clock: systemClock })
    const headers = ['muster-protocol', '1-1', 'muster-deferrable', '1']
    const request = { kind: 'long', method: 'POST', path: '/rpc/test/absent', headers, body: null } as const
    for (let j = 0; j < requestsEach; j++) peers.send(address, { ...request, isRepeatable: false }, ignoreResponse)
    await until('the server has seen the requests', () => seen >= (i + 1) * requestsEach)
    peers.close()
  }
  const clock = new FakeClock()
  const client = createRpcClient({ clock })
  t.teardown(async () => {
    client.close()
    await server.close()
  })
  const { signal } = new AbortController()
  const deferrable = () =>
    Promise.all([
      client.call(address, 'test/echo', 'sync', { mayDefer: true, timeout: 15_000 }),
      client.stream(address, 'test/stream', 'stream', () => undefined, signal, { mayDefer: true }),
      client.request(address, { method: 'GET', target: '/v1/read', mayDefer: true }, signal),
    ])
  return { load, served, clock, serverClock, client, address, deferrable }
}

void t.test('a busy server defers the requests that can wait, and serves the others at once', async t => {
  const { load, served, clock, client, address, deferrable } = await busyServer(t)
  const deferred = deferrable()
  await until('all three are deferred', () => clock.pending === 5 && client.health(address).isBusy)
  await client.call(address, 'test/echo', 'heartbeat')
  t.strictSame(served, ['heartbeat'])
  load.retryAfterMs = 0
  await clock.advance(500)
  await deferred
  t.strictSame(served.toSorted(), ['/v1/read', 'heartbeat', 'stream', 'sync'])
  t.strictSame([client.health(address).isBusy, client.health(address).state], [false, 'responsive'])
})

for (const [name, load, agoMs] of [
  ['few requests', { agents: 20, requestsEach: 1 }, 0],
  ['the requests of a few agents', { agents: 2, requestsEach: 60 }, 0],
  ['a load that has ended', {}, 2000],
] as const)
  void t.test(`a busy server defers nothing because of ${name}`, async t => {
    const { served, clock, serverClock, client, address, deferrable } = await busyServer(t, load)
    await serverClock.advance(agoMs)
    await client.call(address, 'test/echo', 'heartbeat')
    const all = deferrable()
    await clock.advance(2)
    await until('all are served', () => served.length === 4)
    await all
    t.ok(client.health(address).isBusy, 'its agents still expect slow responses')
  })

void t.test('a server that stays busy serves a deferred request after a quarter of the lease', async t => {
  const { served, clock, client, address, deferrable } = await busyServer(t)
  await client.call(address, 'test/echo', 'heartbeat')
  const deferred = deferrable()
  await clock.advance(1900)
  await client.call(address, 'test/echo', 'heartbeat')
  t.equal(served.length, 2)
  await clock.advance(100)
  await until('all are served', async () => (await clock.advance(0), served.length === 5))
  await deferred
})

void t.test('an application gets neither a deferral nor the header of a busy server', async t => {
  const { client, address } = await busyServer(t)
  const agent = http.createServer((request, response) => void client.proxy(address, request, response))
  await once(agent.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => agent.close().closeAllConnections())
  const { port } = agent.address() as AddressInfo
  const { status, headers } = await sendRequest(port, '/v1/kv/a', { headers: { 'muster-deferrable': '1' } })
  t.strictSame([status, headers['muster-busy']], [200, undefined])
})

void t.test(
  'the accept queue counts as full for as long as each turn of the event loop accepts a connection',
  async t => {
    const clock = new FakeClock()
    const server = testRpcServer({ clock })
    await server.start()
    const sockets = Array.from({ length: 30 }, () => net.connect(server.ports.lan, '127.0.0.1'))
    t.teardown(async () => {
      for (const socket of sockets) socket.destroy()
      await server.close()
    })
    let longest = 0
    // Each step is a turn of 20 ms.
    for (let turn = 0; turn < 200; turn++) {
      await clock.advance(20)
      longest = Math.max(longest, server.acceptDelayMs)
    }
    t.ok(longest >= 500, `${longest} ms`)
    t.equal(server.acceptDelayMs, 0)
  },
)
