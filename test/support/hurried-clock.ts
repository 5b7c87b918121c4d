import { systemClock, type Clock } from '../../src/lib/async/clock.js'

/**
 * The machine's clock, on which time passes so many times as fast: for tests of things that take their time, over real
 * sockets.
 */
export const hurriedClock = (times: number): Clock => ({
  now: () => systemClock.now(),
  monotonic: () => systemClock.monotonic() * times,
  after: (delay, run) => systemClock.after(delay / times, run),
})

/**
 * The machine's clock, on which time passes a tenth as fast: for tests over real sockets of what gives up after a
 * while, and is not to do so on a busy machine.
 */
export const patientClock: Clock = hurriedClock(0.1)
