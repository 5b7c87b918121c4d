import t from 'tap'
import { Client } from '../../client/src/index.js'
import { startAgent } from '../support/agent-process.js'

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
