import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t from 'tap'
import { Agent } from '../../client/src/agent.js'
import { startApiStub } from '../support/api-stub.js'
import { collectGarbage } from '../support/collect-garbage.js'

t.test('the client library times out when its agent hangs between the headers and the body', async t => {
  const server = http.createServer((_request, response) => {
    response.flushHeaders()
    // So that a request that misses its timeout fails the test instead of hanging.
    setTimeout(() => response.end('[]'), 20_000).unref()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const collecting = setInterval(collectGarbage, 300)
  t.teardown(() => {
    clearInterval(collecting)
    server.close().closeAllConnections()
  })
  const agent = new Agent(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, undefined)
  await t.rejects(agent.request('health/service/web', { wait: 0 }), /no response within 1.0 s/)
})

t.test('the client library does not follow a redirect', async t => {
  const stub = await startApiStub(t, {
    'GET /v1/kv/a': { status: 307, headers: { Location: '/v1/kv/b' } },
    'GET /v1/kv/b': { body: [] },
  })
  await t.rejects(new Agent(`http://127.0.0.1:${stub.port}`, 'secret').request('kv/a'), /kv\/a: 307/)
  t.strictSame(stub.requests, ['GET /v1/kv/a'])
})
