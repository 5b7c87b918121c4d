import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t, { type Test } from 'tap'
import { createRpcClient, isUnreachable } from '../../../src/cluster/rpc/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import { failure } from './failure.js'

/** A server that responds only to `/v1/quick` and pings, and a client on a fake clock. */
async function silentServer(t: Test) {
  let pings = 0
  const server = http.createServer((request, response) => {
    if (request.url === '/v1/quick') response.setHeader('muster-protocol', '1-9').end()
    if (request.url !== '/rpc/ping') return
    pings++
    response.writeHead(204).end()
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const clock = new FakeClock()
  const client = createRpcClient({ clock })
  t.teardown(() => {
    client.close()
    server.closeAllConnections()
    server.close()
  })
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    clock,
    client,
    /**
     * Advances one second at a time and waits for each ping's response. Only the periodic check timer and the RPC
     * timeouts are pending then.
     */
    pingsWithin: async (seconds: number, calls = 0): Promise<number> => {
      const before = pings
      for (let i = 0; i < seconds; i++) {
        await clock.advance(1000)
        await until('the ping has a response', () => clock.pending === 1 + calls)
      }
      return pings - before
    },
  }
}

void t.test(
  'a silent RPC peer is pinged less often the longer a request waits, and at once after a timeout',
  async t => {
    const { address, clock, client, pingsWithin } = await silentServer(t)
    const given = new AbortController()
    const held = failure(client.request(address, { method: 'GET', target: '/v1/held' }, given.signal))
    await until('the request is sent', () => clock.pending === 1)
    t.equal(await pingsWithin(2), 0)
    t.equal(await pingsWithin(2), 1)
    await pingsWithin(56)
    t.equal(await pingsWithin(60), 4)
    const timedOut = failure(client.call(address, 'test/echo', 1, { timeout: 100 }))
    await until('the call is sent', () => clock.pending === 2)
    await clock.advance(100)
    t.ok(isUnreachable(await timedOut))
    t.equal(await pingsWithin(1), 1)
    given.abort()
    await held
  },
)

void t.test(
  'an RPC marked as a continuous long poll pings its silent peer only every 15 s, without faster pings at first',
  async t => {
    const { address, clock, client, pingsWithin } = await silentServer(t)
    const waiting = failure(client.call(address, 'test/events', 1, { timeout: 65_000, isContinuous: true }))
    await until('the call is sent', () => clock.pending === 2)
    await client.request(address, { method: 'GET', target: '/v1/quick' }, new AbortController().signal)
    t.equal(await pingsWithin(14, 1), 0, 'a completed request does not cause an earlier ping')
    t.equal(await pingsWithin(46, 1), 4)
    client.close()
    await waiting
  },
)
