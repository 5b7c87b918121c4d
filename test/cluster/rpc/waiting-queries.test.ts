import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t from 'tap'
import { systemClock } from '../../../src/lib/async/clock.js'
import { createRpcClient } from '../../../src/cluster/rpc/index.js'
import { sendRequest } from '../../http/support/send-request.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { until } from '../../support/until.js'
import type { ServedResponse } from '../../../src/lib/http/messages.js'

void t.test('over a thousand forwarded blocking queries do not delay other forwarded reads and writes', async t => {
  const server = testRpcServer()
  let waiting = 0
  server.serveApi((request, response) => {
    if (request.url?.includes('index=') === true) waiting++
    else response.end('at once')
  })
  await server.start()
  const client = createRpcClient({ clock: systemClock })
  const agent = http.createServer((request, response) => {
    void client.proxy(`127.0.0.1:${server.ports.lan}`, request, response)
  })
  await new Promise<void>(resolve => agent.listen(0, '127.0.0.1', resolve))
  t.teardown(async () => {
    client.close()
    agent.closeAllConnections()
    agent.close()
    await server.close()
  })
  const { port } = agent.address() as AddressInfo
  for (let i = 0; i < 1100; i++) void sendRequest(port, '/v1/kv/a?index=1').catch(() => undefined)
  await until('all queries wait on the server', () => waiting === 1100)
  for (const method of ['GET', 'PUT']) t.equal((await sendRequest(port, '/v1/kv/a', { method })).body, 'at once')
})

void t.test(
  "interrupting the RPC client's requests to a server fails its blocking queries, but lets writes finish",
  async t => {
    const server = testRpcServer()
    const held: ServedResponse[] = []
    server.serveApi((_request, response) => held.push(response))
    await server.start()
    const client = createRpcClient({ clock: systemClock })
    t.teardown(async () => {
      client.close()
      await server.close()
    })
    const address = `127.0.0.1:${server.ports.lan}`
    const { signal } = new AbortController()
    const query = client.request(address, { method: 'GET', target: '/v1/kv/a?index=1' }, signal)
    const write = client.request(address, { method: 'PUT', target: '/v1/kv/a?index=1' }, signal)
    await until('both have arrived', () => held.length === 2)
    t.strictSame(client.longPollAddresses(), [address])
    client.interrupt(address, false)
    await t.rejects(query, { code: 'CLUSTER_UNREACHABLE' })
    t.strictSame(client.longPollAddresses(), [])
    for (const response of held) response.end('true')
    t.match(await write, { status: 200, body: 'true' })
  },
)
