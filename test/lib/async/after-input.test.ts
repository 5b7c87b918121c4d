import t from 'tap'
import { afterInput } from '../../../src/lib/async/after-input.js'
import { FakeClock } from '../../support/fake-clock.js'

/** Counts the turns of an event loop that each take `turnMs`, from the due time until the timeout fires. */
async function turnsUntilTimeout(turnMs: number): Promise<number> {
  const clock = new FakeClock()
  let turns = 0
  const lagging = {
    now: () => clock.now(),
    monotonic: () => clock.monotonic(),
    after: (delay: number, run: () => void) =>
      clock.after(delay, () => {
        turns++
        clock.stall(turnMs)
        run()
      }),
  }
  const fired = new Promise<void>(resolve => afterInput(lagging, 1000, resolve))
  await clock.advance(60_000)
  await fired
  return turns
}

void t.test(
  'a timeout fires in the turn in which it is due, or up to five turns later while the process lags',
  async t => {
    t.strictSame([await turnsUntilTimeout(0), await turnsUntilTimeout(249), await turnsUntilTimeout(250)], [1, 1, 6])
  },
)

void t.test('a timeout can be cancelled while it waits for a lagging process', async t => {
  const clock = new FakeClock()
  const timer = afterInput(clock, 1000, () => t.fail('it fired'))
  clock.stall(2000)
  await clock.advance(0)
  t.equal(clock.pending, 1)
  timer.cancel()
  t.equal(clock.pending, 0)
})
