import t from 'tap'
import { OverloadMonitor } from '../../../src/cluster/membership/overload-monitor.js'
import { StallClock } from '../../../src/lib/async/stall-clock.js'
import { FakeClock } from '../../support/fake-clock.js'

const cases = [
  ['short turns', { lateMs: 20, ticks: 40, acceptDelayMs: 0 }, false],
  ['one pause of 200 ms', { lateMs: 200, ticks: 1, acceptDelayMs: 0 }, false],
  ['one pause of a second', { lateMs: 1000, ticks: 1, acceptDelayMs: 0 }, true],
  ['long turns', { lateMs: 100, ticks: 8, acceptDelayMs: 0 }, true],
  ['short turns and a full accept queue', { lateMs: 20, ticks: 2, acceptDelayMs: 300 }, true],
] as const

for (const [name, { lateMs, ticks, acceptDelayMs }, isOverloaded] of cases)
  void t.test(`a server with ${name} is ${isOverloaded ? 'busy, and holds back failures' : 'not busy'}`, async t => {
    const clock = new FakeClock()
    let delayMs: number = acceptDelayMs
    const stalls = new StallClock(clock)
    const monitor = new OverloadMonitor({ stalls, acceptDelayMs: () => delayMs, isLoaded: () => true, clock })
    const state = () => [monitor.retryAfterMs > 0, monitor.wasOverloadedWithin(4000), monitor.durationMs > 0]
    for (let tick = 0; tick < ticks; tick++) {
      clock.stall(250 + lateMs)
      await clock.advance(0)
    }
    t.strictSame(state(), [isOverloaded, isOverloaded, isOverloaded])
    delayMs = 0
    await clock.advance(2000)
    t.strictSame(state(), [false, isOverloaded, isOverloaded])
    await clock.advance(3000)
    t.strictSame(state(), [false, false, false])
  })
