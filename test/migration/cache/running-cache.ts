import type { Test } from 'tap'
import { ConsulCache, type ConsulApi } from '../../../src/migration/index.js'
import { systemClock, type Clock } from '../../../src/lib/async/clock.js'
import { untilClosed } from '../../../src/lib/async/until-closed.js'

/** Reads a Consul until the test ends. */
export function runningCache(t: Test, source: ConsulApi, clock: Clock = systemClock): ConsulCache {
  const cache = new ConsulCache({ consul: () => source, clusterId: () => undefined, clock })
  const running = untilClosed(closed => cache.run(closed))
  t.teardown(() => {
    running.close()
  })
  return cache
}
