import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { until } from '../../support/until.js'

const longDrain = { leave_on_terminate: true, performance: { leave_drain_time: '100s' } }

void t.test('a second SIGTERM stops the agent without waiting for leave_drain_time', async t => {
  const agent = await startAgent(t, { conf: { 'agent.json': longDrain } })
  agent.child.kill('SIGTERM')
  await until('it has left', () => agent.output().includes('left the cluster; draining'))
  t.equal((await agent.api('/v1/status/leader')).status, 200)
  t.equal(await agent.stop('SIGTERM'), 1)
})

void t.test('/v1/agent/leave responds after leave_drain_time, and the HTTP port is then closed', async t => {
  const agent = await startAgent(t, { conf: { 'agent.json': { performance: { leave_drain_time: '500ms' } } } })
  t.equal((await agent.api('/v1/agent/leave', { method: 'PUT' })).status, 200)
  await t.rejects(agent.api('/v1/status/leader'))
  await until('it has exited', () => agent.child.exitCode === 0)
})

void t.test('SIGPIPE and SIGUSR1 neither stop the agent nor start a debugger', async t => {
  const agent = await startAgent(t, { dev: true })
  agent.child.kill('SIGPIPE')
  agent.child.kill('SIGUSR1')
  agent.child.kill('SIGHUP')
  await until('it has reloaded', () => agent.output().includes('cause=signal'))
  t.notMatch(agent.output(), /debugger/i, 'nobody on the machine can get into it')
  t.equal((await agent.api('/v1/status/leader')).status, 200)
  t.equal(await agent.stop('SIGINT'), 1)
})
