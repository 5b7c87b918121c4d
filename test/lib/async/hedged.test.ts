import t from 'tap'
import { hedged } from '../../../src/lib/async/hedged.js'
import { FakeClock } from '../../support/fake-clock.js'

/** Hedges three attempts, `a` to `c`, which the test settles. */
function start() {
  const clock = new FakeClock()
  const attempts = new Map<string, (result: string | undefined | Promise<never>) => void>()
  const result = hedged(
    ['a', 'b', 'c'],
    name => new Promise<string | undefined>(resolve => attempts.set(name, resolve)),
    {
      clock,
      delay: 100,
    },
  )
  const settle = async (name: string, value?: string | Promise<never>): Promise<void> => {
    attempts.get(name)?.(value)
    await clock.advance(0)
  }
  return { clock, result, settle, started: () => [...attempts.keys()].join('') }
}

void t.test('when a hedged attempt ends without a result, the next attempt starts immediately', async t => {
  const { clock, result, settle, started } = start()
  await settle('a')
  await settle('b', 'B')
  t.equal(await result, 'B')
  t.equal(clock.pending, 0)
  t.equal(started(), 'ab')
})

void t.test('when a hedged attempt is slow, the next starts after the delay, and the first can still win', async t => {
  const { clock, result, settle, started } = start()
  await clock.advance(99)
  t.equal(started(), 'a')
  await clock.advance(1)
  t.equal(started(), 'ab')
  await settle('b')
  await settle('c')
  await settle('a', 'A')
  t.equal(await result, 'A')
})

void t.test('hedged() does not start the next attempt early when an attempt before the latest one ends', async t => {
  const { clock, result, settle, started } = start()
  await clock.advance(100)
  await settle('a')
  t.equal(started(), 'ab')
  await clock.advance(200)
  await settle('c')
  await settle('b')
  t.equal(await result, undefined)
})

void t.test('hedged() rejects as soon as one attempt rejects, and starts no further attempts', async t => {
  const { clock, result, settle, started } = start()
  const rejected = t.rejects(result, { message: 'broken' })
  await clock.advance(100)
  await settle('a', Promise.reject(new Error('broken')))
  await rejected
  await settle('b')
  await clock.advance(100)
  t.equal(started(), 'ab')
})
