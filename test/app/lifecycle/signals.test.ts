import t from 'tap'
import { program, startAgent } from '../../support/agent-process.js'
import { run } from '../../support/run.js'
import { until } from '../../support/until.js'

const longDrain = { leave_on_terminate: true, performance: { leave_drain_time: '100s' } }

void t.test('a second SIGTERM stops the agent without waiting for leave_drain_time', async t => {
  const agent = await startAgent(t, { conf: { 'agent.json': longDrain } })
  agent.child.kill('SIGTERM')
  await until('the agent has left', () => agent.output().includes('left the cluster; draining'))
  t.equal((await agent.api('/v1/status/leader')).status, 200)
  t.equal(await agent.stop('SIGTERM'), 1)
})

for (const path of ['/v1/agent/leave', '/v1/agent/stop'])
  void t.test(`once ${path} has responded, the HTTP port is closed and the agent exits with code 0`, async t => {
    const agent = await startAgent(t, { conf: { 'agent.json': { performance: { leave_drain_time: '500ms' } } } })
    const { status, headers } = await agent.api(path, { method: 'PUT' })
    t.equal(status, 200)
    t.equal(headers.get('connection'), 'close', 'the server was already closing when it responded')
    await t.rejects(agent.api('/v1/status/leader'))
    await until('the agent has exited', () => agent.child.exitCode === 0)
  })

void t.test('with MUSTER_SUPERVISED, an agent that has left exits with 0 only if a command stopped it', async t => {
  const conf = { 'agent.json': { leave_on_terminate: true, performance: { leave_drain_time: '0s' } } }
  const start = () => startAgent(t, { conf, env: { MUSTER_SUPERVISED: '1' } })
  const [signalled, stopped, left] = await Promise.all([start(), start(), start()])
  t.equal(await signalled.stop('SIGTERM'), 1)
  await until('the leave is logged', () => signalled.output().includes('leaving and stopping'))
  await stopped.api('/v1/agent/stop', { method: 'PUT' })
  await left.api('/v1/agent/leave', { method: 'PUT' })
  await until('both have exited with 0', () => stopped.child.exitCode === 0 && left.child.exitCode === 0)
})

void t.test('SIGPIPE and SIGUSR1 neither stop the agent nor start a debugger', async t => {
  const agent = await startAgent(t, { dev: true })
  agent.child.kill('SIGPIPE')
  agent.child.kill('SIGUSR1')
  agent.child.kill('SIGHUP')
  await until('the agent has reloaded', () => agent.output().includes('cause=signal'))
  t.notMatch(agent.output(), /debugger/i)
  t.equal((await agent.api('/v1/status/leader')).status, 200)
  t.equal(await agent.stop('SIGINT'), 1)
})

void t.test('SIGHUP does not end an agent that is still loading its code', async t => {
  // The program accesses its output before it loads the code of a command.
  const script = "process.stdout.once('newListener', () => process.kill(process.pid, 'SIGHUP'))"
  const args = ['--import', `data:text/javascript,${script}`, program, 'agent', '-help']
  t.match(await run(process.execPath, args), { code: 0 })
})

void t.test('muster stop leaves as SIGTERM does, and a second request is rejected', async t => {
  const agent = await startAgent(t, { conf: { 'agent.json': longDrain } })
  const first = agent.api('/v1/agent/stop', { method: 'PUT' }).catch(() => undefined)
  await until('the agent has left', () => agent.output().includes('left the cluster; draining'))
  t.equal((await agent.api('/v1/agent/stop?restart', { method: 'PUT' })).status, 409)
  t.equal(await agent.stop('SIGTERM'), 1)
  await first
})

void t.test('muster stop -restart fails if no server could be notified, and the agent still stops', async t => {
  const agent = await startAgent(t, { flags: ['-server=false', '-serf-lan-port=0'] })
  const address = `-http-addr=127.0.0.1:${agent.http}`
  t.match(await run(process.execPath, [program, 'stop', '-restart', address]), {
    code: 1,
    err: /could not notify the cluster/,
  })
  await until('the agent has exited', () => agent.child.exitCode === 1)
})
