import { getEventListeners } from 'node:events'
import { setTimeout } from 'node:timers/promises'
import t from 'tap'
import { LightSignal, untilAborted } from '../../../src/lib/async/light-signal.js'
import { withDeadline } from '../../../src/lib/async/with-deadline.js'
import { withTimeout } from '../../../src/lib/async/with-timeout.js'
import { blockFor } from '../../support/block-for.js'

const failOnAbort = async (signal: AbortSignal): Promise<never> => {
  await untilAborted(signal)
  throw new Error('aborted')
}
const timeoutError = (cause: unknown): Error => new Error('timed out', { cause })

void t.test('withTimeout aborts the operation at the timeout, and rejects with a custom error if given', async t => {
  await t.rejects(withTimeout(undefined, 1, failOnAbort), { message: 'aborted' })
  await t.rejects(withTimeout(new AbortController().signal, 1, failOnAbort, timeoutError), { message: 'timed out' })
})

void t.test("withTimeout does not report a parent signal's abort or an early failure as a timeout", async t => {
  const parent = new AbortController()
  const running = withTimeout(parent.signal, 60_000, failOnAbort, timeoutError)
  parent.abort()
  await t.rejects(running, { message: 'aborted' })
  await t.rejects(withTimeout(parent.signal, 60_000, failOnAbort, timeoutError), { message: 'aborted' })
  const fail = (): Promise<never> => Promise.reject(new Error('failed'))
  await t.rejects(withTimeout(undefined, 60_000, fail, timeoutError), { message: 'failed' })
})

void t.test('withTimeout leaves no timer and no abort listener behind once the operation finishes', async t => {
  const { signal: parent } = new AbortController()
  const signal = await withTimeout(parent, 1, limited => Promise.resolve(limited))
  await withTimeout(undefined, 5, untilAborted)
  t.notOk(signal.aborted)
  t.strictSame(getEventListeners(parent, 'abort'), [])
})

void t.test('a timeout beyond the 24.8 days that a Node.js timer supports does not fire at once', async t => {
  const timeout = 2 ** 31
  t.equal(await withTimeout(undefined, timeout, signal => setTimeout(20, 'finished', { signal })), 'finished')
  const outcome = await withDeadline<string>(new LightSignal(), timeout, done => {
    void setTimeout(20, 'finished').then(done)
    return () => undefined
  })
  t.equal(outcome, 'finished')
})

void t.test('withDeadline does not count the time for which this process was stalled', async t => {
  const stall = (): void => blockFor(60)
  const outcome = await withDeadline<string>(new LightSignal(), 50, done => {
    // Like a request, this needs several turns of the event loop.
    const work = (turns: number): void => {
      stall()
      if (turns === 0) done('finished')
      else setImmediate(work, turns - 1)
    }
    setImmediate(work, 5)
    return () => undefined
  })
  t.equal(outcome, 'finished')
  t.equal(await withDeadline(new LightSignal(), 50, () => () => undefined), 'timeout')
})
