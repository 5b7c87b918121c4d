import net from 'node:net'
import { buffer } from 'node:stream/consumers'
import t, { type Test } from 'tap'
import { upstreamRoute } from '../../src/cluster/index.js'
import { createRpcClient } from '../../src/cluster/rpc/index.js'
import { StreamRequest } from '../../src/cluster/rpc/multiplex/stream-messages.js'
import { readJson } from '../../src/cluster/rpc/read-json.js'
import { readBody, readBodyChunks } from '../../src/http/request/read-body.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { linkedAgents } from '../cluster/rpc/multiplex/linked-agents.js'
import { propertyRuns } from '../support/property-runs.js'
import { failedUploads } from '../support/random-uploads.js'
import { until } from '../support/until.js'
import { client, server } from './support/server-and-client.js'

void t.test('values of random sizes that arrive in random pieces are stored whole', async t => {
  const s1 = await server(t)
  const c1 = await client(t, [s1.address])
  t.strictSame(await failedUploads(`http://127.0.0.1:${s1.port}`, propertyRuns(400)), [], 'directly')
  t.strictSame(await failedUploads(`http://127.0.0.1:${c1.port}`, propertyRuns(400)), [], 'through a client agent')
})

/** A request whose body, "12345", is buffered in three chunks. */
function buffered(announced: string): StreamRequest {
  const request = new StreamRequest(['PUT', '/', ['Content-Length', announced]], new net.Socket())
  for (const chunk of ['1', '23', '45']) request.push(chunk)
  request.finish()
  return request
}

for (const [name, read] of Object.entries({
  readBody,
  readJson,
  readBodyChunks: (request: StreamRequest, limit: number) => buffer(readBodyChunks(request, limit)),
}))
  void t.test(`${name} returns all buffered chunks, or rejects a body that differs from its length`, async t => {
    t.equal(String(await read(buffered('5'), 100)), '12345')
    for (const announced of ['0', '4', '6', 'five'])
      await t.rejects(read(buffered(announced), 100), { code: 'HTTP_BODY_LENGTH' }, announced)
  })

function rpcClient(t: Test) {
  const rpc = createRpcClient({ clock: systemClock })
  t.teardown(() => rpc.close())
  return rpc
}

/** Forwards a write as an agent of 0.5.0 can on Node.js 26. */
const forwardPart = (t: Test, address: string, target: string) =>
  rpcClient(t).request(
    address,
    { method: 'PUT', target, headers: ['Content-Length', '9'], body: Buffer.from('part') },
    new AbortController().signal,
  )

void t.test('a server rejects a value that another agent has truncated', async t => {
  const s1 = await server(t)
  await s1.put('/v1/kv/a', 'previous')
  t.match(await forwardPart(t, s1.address, '/v1/kv/a'), {
    status: 500,
    body: 'the request body has 4 bytes, but its Content-Length is 9',
  })
  t.equal((await s1.get('/v1/kv/a?raw')).body, 'previous')
})

void t.test('a truncated value is not forwarded to another datacenter as a complete request', async t => {
  const { address, held } = await linkedAgents(t)
  const route = upstreamRoute(rpcClient(t), { addresses: () => [address] })
  const s1 = await server(t, 0, { forward: { datacenter: () => route } })
  const response = forwardPart(t, s1.address, '/v1/kv/held?dc=dc2')
  await until('the request has ended', () => held.some(({ destroyed, req }) => destroyed || req.complete))
  t.equal(held[0]?.req.complete, false)
  held[0]?.end()
  t.equal((await response).status, 500)
})
