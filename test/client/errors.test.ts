import http from 'node:http'
import t from 'tap'
import { Client } from '../../client/src/index.js'
import { startAgent } from '../support/agent-process.js'
import { startApiStub } from '../support/api-stub.js'

t.test('a client library lock throws if the servers reject its TTL', async t => {
  const client = new Client({
    address: `127.0.0.1:${(await startAgent(t, { dev: true })).http}`,
    onWarning: ({ message }) => {
      if (message.includes('TTL')) throw new Error('the lock retries')
    },
  })
  for (const ttl of [5, Number.NaN])
    await t.rejects(client.lock('job', { ttl }), { name: 'AgentError', message: /Session TTL/ })
})

t.test("a client library error includes the agent's hint", async t => {
  const headers = { 'X-Muster-Hint': 'the token lacks key:read' }
  const { port } = await startApiStub(t, { 'GET /v1/kv/a': { status: 403, body: 'Permission denied', headers } })
  await t.rejects(new Client({ address: `127.0.0.1:${port}` }).kv.get('a'), {
    message: /403 Permission denied \(the token lacks key:read\)$/,
  })
})

t.test('a client library error explains the default port if the address has no port', async t => {
  t.capture(http, 'request', () => {
    throw new Error('no connection')
  })
  await t.rejects(new Client({ address: '127.0.0.1' }).kv.get('a'), { message: /default port is 80.*8500/ })
  await t.rejects(new Client({ address: '127.0.0.1:1' }).kv.get('a'), { message: /no connection$/ })
})
