import http from 'node:http'
import net, { type AddressInfo } from 'node:net'
import t, { type Test } from 'tap'
import { createRpcClient, isTimeout, wasNotSent, type RpcClient } from '../../src/cluster/rpc/index.js'
import { headers } from '../../src/cluster/rpc/protocol.js'
import { FakeClock } from '../support/fake-clock.js'
import { testIdentity } from '../support/identity.js'
import { until } from '../support/until.js'
import { failure } from '../cluster/rpc/failure.js'
import { errorCode } from '../../src/lib/errors.js'

async function listen(t: Test, server: net.Server): Promise<{ address: string; sockets: net.Socket[] }> {
  const sockets: net.Socket[] = []
  server.on('connection', socket => sockets.push(socket.on('error', () => undefined)))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, sockets }
}

function clientOn(t: Test, clock: FakeClock, isSecured = false): RpcClient {
  const client = createRpcClient({
    clock,
    ...(isSecured && { secured: { identity: testIdentity(), trusted: 'agents' } }),
  })
  t.teardown(() => {
    client.close()
  })
  return client
}

/**
 * A server of an earlier release that holds every request with `held` in its path, or all while `isFrozen`, and a
 * client on a fake clock.
 */
async function slowServer(t: Test) {
  const state = { pings: 0, isFrozen: false, retryAfterMs: 0, held: [] as http.ServerResponse[] }
  const server = http.createServer((request, response) => {
    response.setHeader('muster-protocol', '1-9')
    response.setHeader(headers.busy, state.retryAfterMs)
    state.pings += Number(request.url === '/rpc/ping' && request.method === 'GET')
    if (state.isFrozen || request.url?.includes('held') === true) state.held.push(response)
    else response.end('1')
  })
  const { address, sockets } = await listen(t, server)
  const clock = new FakeClock()
  const client = clientOn(t, clock)
  const call = (method: string, options = {}) => client.call(address, method, 1, options)
  const get = (target: string) => client.request(address, { method: 'GET', target }, new AbortController().signal)
  /** Advances one second at a time, and lets each ping get its response. */
  const pingsWithin = async (seconds: number): Promise<number> => {
    const before = state.pings
    for (let i = 0; i < seconds; i++) {
      await clock.advance(1000)
      await clock.advance(1)
      await until('the ping has a response', () => client.health(address).silentMs === 0)
    }
    return state.pings - before
  }
  const thaw = (): void => {
    state.isFrozen = false
    for (const response of state.held.splice(0)) response.end('1')
  }
  return { address, sockets, state, clock, client, call, get, pingsWithin, thaw }
}

void t.test('a silent peer is pinged less often the longer a request waits', async t => {
  const { state, call, get, pingsWithin } = await slowServer(t)
  await Promise.all([call('a'), call('b')])
  void failure(get('/v1/held'))
  await until('the request has arrived', () => state.held.length === 1)
  t.equal(await pingsWithin(2), 0)
  t.equal(await pingsWithin(2), 1)
  await pingsWithin(56)
  t.equal(await pingsWithin(60), 4)
})

void t.test('a continuous long poll makes its silent peer be pinged only every 15 s', async t => {
  const { state, call, get, pingsWithin } = await slowServer(t)
  void failure(call('held', { timeout: 65_000, isContinuous: true }))
  await until('the request has arrived', () => state.held.length === 1)
  await Promise.all([get('/v1/quick'), get('/v1/quick')])
  t.equal(await pingsWithin(14), 0, 'a completed request does not cause an earlier ping')
  t.equal(await pingsWithin(54), 4)
})

void t.test('a peer that holds only blocking queries is not slow, and gets further connections', async t => {
  const { address, state, clock, client, get } = await slowServer(t)
  void failure(get('/v1/held?index=1'))
  await until('the query has arrived', () => state.held.length === 1)
  await clock.advance(2000)
  t.equal(client.health(address).state, 'responsive')
  t.equal((await get('/v1/quick')).body, '1')
})

void t.test('an RPC that times out retains its connection, and its late response counts as contact', async t => {
  const { address, sockets, state, clock, client, call, thaw } = await slowServer(t)
  for (let round = 0; round < 5; round++) {
    const timedOut = failure(call('held', { timeout: 2000 }))
    await until('the call has arrived', () => state.held.length === 1)
    await clock.advance(2000)
    t.strictSame([isTimeout(await timedOut), client.health(address).state], [true, 'slow'])
    thaw()
    await until('the server is responsive', () => client.health(address).state === 'responsive')
  }
  t.equal(sockets.length, 1)
})

void t.test('a frozen server retains its connections and gets one more every 20 s, whatever the load', async t => {
  const { sockets, state, clock, call, get, thaw } = await slowServer(t)
  await call('a')
  const waiting = get('/v1/held?index=1')
  await until('the query has arrived', () => state.held.length === 1)
  state.isFrozen = true
  void failure(call('a', { timeout: 500 }))
  await until('the call has arrived', () => state.held.length === 2)
  await clock.advance(2000)
  for (let step = 0; step < 380; step++) {
    void failure(call('a', { timeout: 500 }))
    await clock.advance(100)
  }
  t.strictSame(
    sockets.map(({ closed }) => closed),
    [false, false, true, false],
    'only an attempt has timed out',
  )
  thaw()
  t.equal((await waiting).body, '1')
})

void t.test('a few quick RPCs share a connection to a busy peer', async t => {
  const { sockets, state, call, thaw } = await slowServer(t)
  state.retryAfterMs = 250
  await call('a')
  const calls = ['held', 'b', 'c', 'd'].map(method => call(method))
  await until('the first call has arrived', () => state.held.length === 1)
  thaw()
  await Promise.all(calls)
  t.equal(sockets.length, 1)
})

void t.test('a redirect is recorded in the health of its server', async t => {
  const { address, state, client, get } = await slowServer(t)
  const failed = failure(get('/v1/held'))
  await until('the request has arrived', () => state.held.length === 1)
  t.notOk(client.health(address).isRedirecting)
  state.held[0]?.writeHead(503, { [headers.elsewhere]: '1' }).end()
  await failed
  t.ok(client.health(address).isRedirecting)
})

void t.test('a peer that breaks off a blocking query is unreachable only if it did so at once', async t => {
  const { address, state, clock, client, get } = await slowServer(t)
  for (const [heldMs, expected] of [
    [2000, 'responsive'],
    [0, 'unreachable'],
  ] as const) {
    const failed = failure(get('/v1/held?index=1'))
    await until('the query has arrived', () => state.held.length === 1)
    await clock.advance(heldMs)
    state.held.pop()?.destroy()
    await failed
    t.equal(client.health(address).state, expected)
  }
})

void t.test('requests to a peer that never responds fail after a minute instead of hanging', async t => {
  const { state, clock, get } = await slowServer(t)
  await get('/v1/kv/a')
  state.isFrozen = true
  const failed = failure(get('/v1/kv/a'))
  await until('the request has arrived', () => state.held.length === 1)
  t.equal(await Promise.race([failed, clock.advance(59_000)]), undefined)
  t.match(await Promise.race([failed, clock.advance(10_000)]), {
    code: 'CLUSTER_UNREACHABLE',
    message: /stopped responding/,
  })
})

void t.test('a TLS handshake outlives the RPCs that wait for it, and there is one at a time', async t => {
  const { address, sockets } = await listen(t, net.createServer())
  const clock = new FakeClock()
  const client = clientOn(t, clock, true)
  const call = () => failure(client.call(address, 'a', 1, { timeout: 2000 }))
  const first = call()
  await until('the handshake has started', () => sockets[0]?.read() as unknown)
  await clock.advance(2000)
  t.ok(wasNotSent(await first))
  for (let step = 0; step < 170; step++) {
    void call()
    await clock.advance(100)
  }
  t.strictSame([sockets.length, client.health(address).state], [1, 'slow'])
  await clock.advance(1100)
  t.equal(client.health(address).state, 'unreachable')
})

void t.test('a blocking query leaves the last connection to the heartbeats', async t => {
  const { sockets, state, call, get } = await slowServer(t)
  await call('a')
  void failure(get('/v1/held?index=1'))
  await until('the query has arrived', () => state.held.length === 1)
  t.equal(sockets.length, 2)
})

void t.test(
  'interrupting all requests to a peer fails its writes too, and retains the connection of an RPC',
  async t => {
    const { address, sockets, state, client, call, thaw } = await slowServer(t)
    const failed = [failure(call('held', { mayRetry: true })), failure(call('held'))] as const
    await until('both have arrived', () => state.held.length === 2)
    client.interrupt(address, false)
    t.equal(await Promise.race(failed.map((one, at) => one.then(() => at)).reverse()), 0)
    client.interrupt(address, true)
    t.notOk(wasNotSent(await failed[1]))
    thaw()
    await until('the responses have arrived', () => client.health(address).silentMs === 0)
    await call('a')
    t.notOk(sockets.some(({ closed }) => closed))
  },
)

void t.test('a blocking query that an earlier release has no room for is rejected, and delays nothing', async t => {
  const { state, call, get } = await slowServer(t)
  const queries = Array.from({ length: 5000 }, () => failure(get('/v1/held?index=1')))
  await until('the first queries have arrived', () => state.held.length === 1024)
  const errors = await Promise.all([...queries.slice(1024), failure(get('/v1/held?index=1'))])
  t.strictSame(new Set(errors.map(errorCode)), new Set(['CLUSTER_OLD_SERVER']))
  t.strictSame([await call('beat'), (await get('/v1/quick?index=0')).body], [1, '1'])
})
