import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import t, { type Test } from 'tap'
import { upstreamRoute } from '../../../src/cluster/index.js'
import { ClusterGuard, createRpcClient, pinAddress, wasNotSent } from '../../../src/cluster/rpc/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { sendRequest } from '../../http/support/send-request.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { noRequirements } from '../../support/rpc-without-acls.js'

async function startAgent(t: Test, id: string | undefined, isServer = true) {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const served = [] as string[]
  const guard = new ClusterGuard({ isServer, clock, log })
  guard.setSource(() => id)
  const server = testRpcServer({ guard, wan: { bind: '127.0.0.1', port: 0, allowed: [] } })
  server.handle('test/call', { ...noRequirements, wan: true }, () => Promise.resolve(served.push('call')))
  server.handleStream('test/stream', noRequirements, () => Promise.resolve(void served.push('stream')))
  server.serveApi((request, response) => {
    void text(request).then(body => response.end(String(served.push(`${request.method ?? ''} ${body}`))))
  })
  await server.start()
  const client = createRpcClient({ clock: systemClock, guard })
  t.teardown(async () => {
    client.close()
    await server.close()
  })
  const [lan = '', wan = ''] = [server.ports.lan, server.ports.wan].map(port => `127.0.0.1:${port}`)
  return { guard, client, clock, log, served, lan, wan }
}

for (const [name, callerId, peerId, isServer, isServed] of [
  ['an agent of the same cluster serves a call', 'a', 'a', true, true],
  ['a server of another cluster rejects a call', 'a', 'b', true, false],
  ['a client agent of another cluster rejects a call', 'a', 'b', false, false],
  ['a caller without a cluster ID matches any', undefined, 'b', true, true],
  ['a client agent without a cluster ID matches any', 'a', undefined, false, true],
  ['a server that has no cluster yet rejects a caller that has one', 'a', undefined, true, false],
] as const) {
  void t.test(name, async t => {
    const caller = await startAgent(t, callerId)
    const peer = await startAgent(t, peerId, isServer)
    const outcome = await caller.client.call(peer.lan, 'test/call', {}).then(() => 'served', wasNotSent)
    t.strictSame([outcome, peer.served.length], isServed ? ['served', 1] : [true, 0])
    t.equal(caller.guard.problems().length, Number(!isServed && peerId !== undefined))
  })
}

void t.test('an address of another cluster is unreachable, and is reported while it is tried', async t => {
  const { client, guard, log, clock } = await startAgent(t, 'a')
  const other = await startAgent(t, 'b')
  const { signal } = new AbortController()
  const error = { code: 'CLUSTER_UNREACHABLE', message: /belongs to another cluster \(b\)/ }
  await t.rejects(
    client.stream(other.lan, 'test/stream', {}, () => undefined, signal),
    error,
  )
  await t.rejects(client.request(other.lan, { method: 'GET', target: '/v1/kv/a' }, signal), error)
  t.strictSame([other.served, client.health(other.lan).state], [[], 'unreachable'])
  t.match(guard.problems(), [{ code: 'cluster-mismatch', subject: other.lan }])
  t.strictSame(log.messages('warn'), ['skipping an address that belongs to another cluster'])
  await clock.advance(30_000)
  t.strictSame(guard.problems(), [])
})

void t.test('a join and a call to the WAN port reach another cluster', async t => {
  const { client } = await startAgent(t, 'a')
  const other = await startAgent(t, 'b')
  const ids: unknown[] = []
  t.equal(await client.call(other.lan, 'test/call', {}, { anyCluster: true, onClusterId: id => ids.push(id) }), 1)
  t.strictSame(ids, ['b'])
  t.equal(await client.call(other.wan, 'test/call', {}), 2)
})

void t.test('a pinned WAN address reaches only its cluster, and is reported until it does', async t => {
  const { client, guard } = await startAgent(t, 'a')
  const other = await startAgent(t, 'a')
  const pinned = pinAddress(other.wan, 'b')
  const message = `cannot reach ${other.wan}: the agent at this address belongs to another cluster (a)`
  await t.rejects(client.call(pinned, 'test/call', {}), { message })
  t.match(guard.problems(), [{ code: 'cluster-mismatch', subject: other.wan, remedy: /join -wan/ }])
  other.guard.setSource(() => 'b')
  t.equal(await client.call(pinned, 'test/call', {}), 1)
  t.strictSame(guard.problems(), [])
})

for (const isBuffered of [false, true]) {
  void t.test(`${isBuffered ? 'a buffered' : 'a streamed'} write skips a server of another cluster`, async t => {
    const { client } = await startAgent(t, 'a')
    const other = await startAgent(t, 'b')
    const own = await startAgent(t, 'a')
    const route = upstreamRoute(client, { addresses: () => [other.lan, own.lan] })
    const front = http.createServer((request, response) => {
      if (isBuffered) void text(request).then(body => route.proxy(request, response, { body: Buffer.from(body) }))
      else void route.proxy(request, response)
    })
    await once(front.listen(0, '127.0.0.1'), 'listening')
    t.teardown(() => {
      front.close().closeAllConnections()
    })
    const { port } = front.address() as AddressInfo
    const options = { method: 'PUT', body: 'x', headers: { 'muster-cluster': 'b' } }
    const replies = await Promise.all([1, 2, 3].map(() => sendRequest(port, '/v1/kv/a', options)))
    t.strictSame(
      replies.map(({ status }) => status),
      [200, 200, 200],
    )
    t.strictSame([other.served, own.served], [[], ['PUT x', 'PUT x', 'PUT x']])
  })
}
