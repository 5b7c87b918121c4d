// @requires posix
import { once } from 'node:events'
import http from 'node:http'
import path from 'node:path'
import { inspect } from 'node:util'
import t from 'tap'
import { parseAddress } from '../../client/src/address.js'
import { fromEnvironment } from '../../client/src/environment.js'
import { Client } from '../../client/src/index.js'
import { startApiStub } from '../support/api-stub.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

t.test('the client library reads an address from the environment as the CLI does', async t => {
  const cases: [NodeJS.ProcessEnv, string][] = [
    [{}, 'http://127.0.0.1:8500'],
    [{ CONSUL_HTTP_ADDR: ' localhost:1\n', MUSTER_HTTP_ADDR: '' }, 'http://localhost:1'],
    [{ CONSUL_HTTP_ADDR: 'a:1', MUSTER_HTTP_ADDR: 'b:1' }, 'http://b:1'],
    [{ CONSUL_HTTP_ADDR: '[::1]:1' }, 'http://[::1]:1'],
    [{ CONSUL_HTTP_ADDR: '[192.0.2.1]:1' }, 'http://192.0.2.1:1'],
    [{ CONSUL_HTTP_ADDR: 'https://a' }, 'https://a'],
    [{ CONSUL_HTTP_ADDR: 'a:1', CONSUL_HTTP_SSL: 'true' }, 'https://a:1'],
    [{ CONSUL_HTTP_ADDR: 'unix:///a', CONSUL_HTTP_SSL: 'true' }, 'unix:///a'],
  ]
  for (const [env, label] of cases) t.equal(parseAddress(fromEnvironment(env).address).label, label)
  t.throws(() => fromEnvironment({ CONSUL_HTTP_SSL: 'yes' }), /must be true or false/)
})

t.test('the client library rejects an invalid address without quoting it', async t => {
  for (const address of ['', 'unix://', 'unix:/a', '/run/a.sock', 'ftp://a', 'a:hunter2', 'http://me:hunter2@a']) {
    const error = t.throws(() => new Client({ address }), /the agent address/, address)
    t.notMatch(inspect(error), 'hunter2')
  }
})

t.test("the client library sends the environment's token only to the environment's address", async t => {
  const stub = await startApiStub(t, { 'PUT /v1/kv/a': { body: true } })
  const address = `127.0.0.1:${stub.port}`
  t.intercept(process, 'env', { value: { CONSUL_HTTP_ADDR: address, CONSUL_HTTP_TOKEN: 'secret' } })
  await new Client().kv.put('a', '')
  await new Client({ address }).kv.put('a', '')
  t.strictSame(
    stub.headers.map(headers => headers['x-consul-token']),
    ['secret', undefined],
  )
  process.env.CONSUL_HTTP_ADDR = 'ftp://a'
  t.doesNotThrow(() => new Client({ token: 'other' }), 'with a token, the variable is not read')
})

t.test('the client library connects to a Unix socket', async t => {
  const socket = path.join(temporaryDirectory(t), 's')
  const server = http.createServer((_request, response) => response.end('true'))
  await once(server.listen(socket), 'listening')
  t.teardown(() => {
    server.close().closeAllConnections()
  })
  t.equal(await new Client({ address: `unix://${socket}` }).kv.put('a', ''), true)
})
