import { once } from 'node:events'
import { createServer } from 'node:net'
import t from 'tap'
import { startAgent } from './agent-process.js'

t.test('the test harness restarts an agent on new ports if its previous ports are now in use', async t => {
  const agent = await startAgent(t, { dev: true })
  await agent.stop('SIGKILL')
  for (const port of [agent.http, agent.dns]) {
    const other = createServer().listen(port, '127.0.0.1')
    t.teardown(() => void other.close())
    // If it is already taken, so much the better.
    await once(other, 'listening').catch(() => undefined)
  }
  const restarted = await agent.restart()
  t.not(restarted.http, agent.http)
  t.not(restarted.dns, agent.dns)
})
