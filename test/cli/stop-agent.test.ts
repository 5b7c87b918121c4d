import { once } from 'node:events'
import net from 'node:net'
import t, { type Test } from 'tap'
import { startAgent } from '../support/agent-process.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'

async function holdPort(t: Test): Promise<number> {
  const server = net.createServer(socket => socket.destroy()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => server.close())
  return (server.address() as net.AddressInfo).port
}

t.test('leave and stop do not wait for a cluster port that another process holds', async t => {
  const flags = [`-serf-lan-port=${await holdPort(t)}`]
  const conf = { 'agent.json': { performance: { leave_drain_time: '0s' } } }
  for (const command of ['leave', 'stop']) {
    const agent = await startAgent(t, { dev: true, flags, conf })
    t.match(agent.output(), 'LAN: off')
    const { code, err } = await commandLine([command], { port: agent.http })
    t.strictSame([code, err], [0, ''], command)
  }
})

t.test('stop -restart does not wait for a new agent that has started but is not ready', async t => {
  const stub = await startApiStub(t, {
    'PUT /v1/agent/stop': {},
    'GET /v1/agent/ready': () => ({ status: stub.requests.at(-1)?.endsWith('?level=started') === true ? 200 : 503 }),
  })
  t.strictSame(await commandLine(['stop', '-restart'], { port: stub.port }), {
    code: 0,
    out: 'The agent has stopped for a restart\n',
    err: '',
  })
})
