import { getEventListeners } from 'node:events'
import t from 'tap'
import { DisconnectSignals } from '../../src/http/server/disconnect-signals.js'
import { systemClock } from '../../src/lib/async/clock.js'

void t.test('in-process requests share one listener on the closing signal, which aborts them', async t => {
  const closing = new AbortController()
  const signals = new DisconnectSignals(closing.signal, systemClock)
  const start = () => signals.inProcess(new AbortController().signal).abortSignal
  const running = [start(), start()]
  t.equal(getEventListeners(closing.signal, 'abort').length, 1)
  t.notOk(running.some(({ aborted }) => aborted))
  closing.abort()
  t.ok(running.every(({ aborted }) => aborted))
  t.ok(start().aborted, 'a request that starts later')
})

void t.test('a released in-process request is retained by neither its caller nor the server', async t => {
  const closing = new AbortController()
  const caller = new AbortController()
  const { abortSignal, release } = new DisconnectSignals(closing.signal, systemClock).inProcess(caller.signal)
  release()
  caller.abort()
  closing.abort()
  t.notOk(abortSignal.aborted)
})
