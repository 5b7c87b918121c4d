import t from 'tap'
import { systemClock } from '../../../../src/lib/async/clock.js'
import { BatchDelay } from '../../../../src/store/etcd/client/commit/batch-delay.js'
import { startEtcd } from '../../../support/etcd.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { opened } from './opened.js'
import { always, put } from '../../suite.js'

function gathering(): { clock: FakeClock; held: BatchDelay; over: () => number } {
  const clock = new FakeClock()
  let over = 0
  return {
    clock,
    held: new BatchDelay(clock, () => {
      over++
    }),
    over: () => over,
  }
}

void t.test('a commit to an idle store is not delayed', async t => {
  const { held } = gathering()
  held.came()
  t.equal(held.holds(1), false)
})

void t.test('the commits of a single writer are never delayed', async t => {
  const { held } = gathering()
  held.answered(1, 0)
  held.came()
  t.equal(held.holds(1), false)
})

void t.test("a batch is delayed until 90% of the previous batch's writers have committed again", async t => {
  const { clock, held, over } = gathering()
  held.answered(30, 10)
  held.came()
  t.equal(held.holds(11), true)
  t.equal(held.holds(35), true)
  t.equal(held.holds(36), false, 'nine of ten are enough')
  await clock.advance(1)
  t.equal(over(), 1)
})

void t.test('a delayed batch is sent after 1 ms without a new commit', async t => {
  const { clock, held, over } = gathering()
  held.answered(30, 0)
  await clock.advance(0.8)
  held.came()
  t.equal(held.holds(1), true)
  await clock.advance(0.8)
  t.equal(held.holds(1), true, 'one came since')
  await clock.advance(0.4)
  t.equal(over(), 1, 'told once, however often it was asked')
  t.equal(held.holds(1), false)
})

void t.test('a batch waits at most 4 ms for returning writers, even if commits still arrive', async t => {
  const { clock, held } = gathering()
  held.answered(1000, 0)
  for (let came = 1; came <= 7; came++) {
    await clock.advance(0.5)
    held.came()
    t.equal(held.holds(came), true)
  }
  await clock.advance(0.5)
  held.came()
  t.equal(held.holds(8), false)
})

void t.test('a small batch is not sent while a much larger one is in flight', async t => {
  const { held } = gathering()
  t.equal(held.holds(14, 20), true)
  t.equal(held.holds(15, 20), false)
})

/** The last group set out 20 ms ago, and the next small one is due in 30 ms. */
async function overloaded(): Promise<ReturnType<typeof gathering>> {
  const parts = gathering()
  for (const ms of [2, 20, 20, 20]) {
    const cameBack = parts.held.sent()
    await parts.clock.advance(ms)
    cameBack(5)
  }
  return parts
}

void t.test('under overload, a small batch is delayed until the pacing interval has passed', async t => {
  const { clock, held, over } = await overloaded()
  t.equal(held.holds(1), true)
  await clock.advance(29)
  t.strictSame([held.holds(2), over()], [true, 0])
  await clock.advance(1)
  t.strictSame([held.holds(2), over()], [false, 1])
})

void t.test('a short batch delay replaces a longer one that is already scheduled', async t => {
  const { clock, held, over } = await overloaded()
  t.equal(held.holds(1), true)
  held.answered(30, 5)
  t.equal(held.holds(5), true)
  await clock.advance(1)
  t.strictSame([held.holds(5), over()], [false, 1])
})

void t.test('closing the batch delay releases waiting commits and cancels its timer', async t => {
  const { clock, held, over } = gathering()
  held.answered(30, 0)
  t.equal(held.holds(1), true)
  held.close()
  t.equal(held.holds(1), false)
  await clock.advance(10)
  t.equal(over(), 0)
})

void t.test('sequential commits to an etcd store start no batch delay timer', async t => {
  const delays: number[] = []
  const clock = {
    ...systemClock,
    after: (delay: number, run: () => void) => {
      delays.push(delay)
      return systemClock.after(delay, run)
    },
  }
  const etcd = await startEtcd(t)
  const { store } = opened(t, [etcd.socket], { clock })
  await store.load()
  for (let count = 0; count < 20; count++) await store.commit(always(put(`key/${count}`)))
  t.strictSame(
    delays.filter(delay => delay <= 4),
    [],
    'nobody is held back',
  )
  t.ok(delays.length >= 20, 'the clock that was given is the one that counts')
})
