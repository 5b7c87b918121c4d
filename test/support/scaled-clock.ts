import { systemClock, type Clock } from '../../src/lib/async/clock.js'

/**
 * The system clock, with timers and monotonic time sped up by `factor`. For tests of slow processes over real sockets.
 */
export const scaledClock = (factor: number): Clock => ({
  now: () => systemClock.now(),
  monotonic: () => systemClock.monotonic() * factor,
  after: (delay, run) => systemClock.after(delay / factor, run),
})

/** Runs at a tenth of real speed, so that timeouts do not fire on a busy machine in tests over real sockets. */
export const slowClock: Clock = scaledClock(0.1)
