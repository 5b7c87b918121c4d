import t from 'tap'
import { rejectingOverLimit, rpcLimitOf, waitingOverLimit } from '../../../src/cluster/index.js'
import { FairLimiter } from '../../../src/lib/async/fair-limiter.js'
import { FakeClock } from '../../support/fake-clock.js'

function limited(rate: number) {
  const clock = new FakeClock()
  const limiter = new FairLimiter(clock)
  limiter.limit = { rate, burst: 1 }
  return { clock, limiter, pool: { call: () => Promise.resolve(clock.monotonic()) } }
}

void t.test('a prepared query over rpc_rate is rejected', async t => {
  const { limiter, pool } = limited(1)
  const call = rejectingOverLimit(pool, limiter, 'DNS')
  t.equal(await call('a', {}), 0)
  await t.rejects(call('a', {}), { code: 'CLUSTER_RATE_LIMIT', status: 429 })
})

void t.test('a sync over rpc_rate waits, and notices when a reload lifts the limit', async t => {
  const { clock, limiter, pool } = limited(0.1)
  const call = waitingOverLimit(pool, limiter, 'sync', clock)
  const calls = Promise.all([call('a', {}), call('a', {}), call('a', {})])
  await clock.advance(12_500)
  limiter.limit = undefined
  await clock.advance(1000)
  t.strictSame(await calls, [0, 10_000, 13_000])
})

void t.test('an rpc_rate or rpc_max_burst of 0 or less means its default', async t => {
  for (const [rpcRate, rpcMaxBurst, expected] of [
    [-1, 1000, undefined],
    [0, 5, undefined],
    [0.5, 5, { rate: 0.5, burst: 5 }],
    [10, 0, { rate: 10, burst: 1000 }],
  ] as const)
    t.strictSame(rpcLimitOf({ rpcRate, rpcMaxBurst }), expected)
})
