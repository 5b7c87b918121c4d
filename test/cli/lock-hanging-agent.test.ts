// @requires posix
import { once } from 'node:events'
import t from 'tap'
import { Client } from '../../client/src/index.js'
import { startAgent } from '../support/agent-process.js'
import { startCommand } from '../support/running-command.js'
import { until } from '../support/until.js'
import { timeoutMs } from './lock-entries.js'

t.test('lock holders whose agent hangs stop within the lock delay, unless they opt out', async t => {
  const agent = await startAgent(t, { dev: true })
  const script = "trap 'echo stopped; exit' TERM; echo begun; sleep 60 & wait"
  const mutex = startCommand(t, agent, 'lock', 'a', script)
  const semaphore = startCommand(t, agent, 'lock', '-n=2', 'b', script)
  const optedOut = startCommand(t, agent, 'lock', '-deadline=false', 'c', script)
  const client = new Client({ address: `http://127.0.0.1:${agent.http}` })
  const lock = await client.lock('d', { ttl: 60 })
  const optedOutLock = await client.lock('e', { ttl: 60, deadline: false })
  await until('all run', () => [mutex, semaphore, optedOut].every(one => one.out().includes('begun')), timeoutMs)

  agent.child.kill('SIGSTOP')
  const frozenAt = performance.now()
  await Promise.all([
    once(lock.signal, 'abort'),
    until('both stop', () => [mutex, semaphore].every(one => one.out().includes('stopped')), timeoutMs),
  ])
  t.ok(performance.now() - frozenAt < 11_000)
  t.match(mutex.out(), 'The servers have not confirmed the lock for 9 s')
  agent.child.kill('SIGCONT')
  t.strictSame(await Promise.all([mutex.exited, semaphore.exited]), [1, 1])
  t.notMatch(optedOut.out(), 'stopped')
  t.equal(optedOutLock.signal.aborted, false)
  await optedOutLock.release()
  optedOut.child.kill('SIGTERM')
  t.equal(await optedOut.exited, 0)
})
