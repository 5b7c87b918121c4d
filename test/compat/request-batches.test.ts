import { text } from 'node:stream/consumers'
import t, { type Test } from 'tap'
import type { ApiListener } from '../../src/cluster/rpc/index.js'
import { sendRequest } from '../http/support/send-request.js'
import { testRpcServer } from '../support/rpc-server.js'

async function open(t: Test, listener: ApiListener) {
  const server = testRpcServer()
  server.serveApi(listener)
  await server.start()
  t.teardown(() => server.close())
  const send = (path: string, body: object) =>
    sendRequest(server.ports.lan, path, { method: 'POST', body, headers: { 'muster-protocol': '1-1' } })
  return { server, send }
}

const reads = (...keys: string[]) => keys.map(key => [`/v1/kv/${key}`, []])

void t.test('each read of a batch gets its own response, and none waits for a slower one', async t => {
  const { send } = await open(t, ({ url = '' }, response) => {
    const respond = () => response.writeHead(200, ['X-Index', '7']).end(url)
    if (url.endsWith('slow')) setImmediate(() => setImmediate(respond))
    else respond()
  })
  const head = (at: number, length: number) => `{"at":${at},"status":200,"headers":["X-Index","7"],"length":${length}}`
  t.equal(
    (await send('/rpc/reads', reads('slow', 'a', 'b'))).body,
    `[${head(1, 8)},${head(2, 8)}]\n/v1/kv/a/v1/kv/b[${head(0, 11)}]\n/v1/kv/slow`,
  )
})

void t.test('a batched read that fails or has a large response must be sent again on its own', async t => {
  const { send } = await open(t, ({ url }, response) => {
    if (url === '/v1/kv/fails') throw new Error('oops')
    response.end(Buffer.alloc(16 * 1024 + 1))
  })
  t.equal((await send('/rpc/reads', reads('fails', 'large'))).body, '[{"at":0},{"at":1}]\n')
})

void t.test('a batched write that fails is reported as an unknown outcome, so that it never runs twice', async t => {
  const bodies: string[] = []
  const { send } = await open(t, (request, response) => {
    void text(request).then(body => bodies.push(body) && response.destroy())
  })
  const { body } = await send('/rpc/writes', [['/v1/kv/a', [], 'PUT', btoa('value')]])
  t.match(body, /^\[{"at":0,"status":500,.*\n.*may or may not have been applied/)
  t.strictSame(bodies, ['value'])
})

void t.test('nothing runs of a batch that is malformed or reaches a stopping agent', async t => {
  let served = 0
  const { server, send } = await open(t, (_request, response) => response.end(String(served++)))
  const entries = [1, ['/v1/kv/a'], ['/v1/kv/a', [1]], [1, []], ['/v1/kv/a', [], 'PUT', ''], ['/v1/kv/a', ['x', '\n']]]
  for (const body of [{}, reads(...'a'.repeat(65).split('')), ...entries.map(entry => [...reads('a'), entry])])
    t.equal((await send('/rpc/reads', body)).status, 400, JSON.stringify(body).slice(0, 50))
  await server.drain()
  t.match(await send('/rpc/reads', reads('a')), { status: 503, headers: { 'muster-elsewhere': '1' } })
  t.equal(served, 0)
})
