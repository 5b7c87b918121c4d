import t from 'tap'
import { StallClock } from '../../../src/lib/async/stall-clock.js'
import { FakeClock } from '../../support/fake-clock.js'

void t.test('a stall is counted once, before any timer has fired, and a short delay is not counted', async t => {
  const clock = new FakeClock()
  const stalls = new StallClock(clock)
  const delays: number[] = []
  stalls.onTick(lateMs => lateMs > 0 && delays.push(lateMs))
  clock.stall(750)
  await clock.advance(1000)
  t.equal(stalls.stalledMs, 0)
  clock.stall(5250)
  t.equal(stalls.stalledMs, 4000)
  await clock.advance(1000)
  t.strictSame([stalls.stalledMs, delays], [4000, [500, 5000]])
  stalls.close()
  clock.stall(5000)
  t.strictSame([stalls.stalledMs, clock.pending], [4000, 0])
})
