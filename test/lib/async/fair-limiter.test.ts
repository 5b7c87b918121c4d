import t from 'tap'
import { FairLimiter } from '../../../src/lib/async/fair-limiter.js'
import { FakeClock } from '../../support/fake-clock.js'

/** Sends requests at the given rates per second, and returns the admitted rates of the second half of a minute. */
function admittedRates(limit: FairLimiter['limit'], rates: readonly number[]): readonly number[] {
  const clock = new FakeClock()
  const limiter = new FairLimiter(clock)
  limiter.limit = limit
  const admitted = rates.map(() => 0)
  for (let ms = 0; ms < 60_000; ms++, clock.stall(1))
    for (const [at, rate] of rates.entries())
      if (ms % (1000 / rate) === 0 && limiter.take(String(at)) === 0 && ms >= 30_000)
        admitted[at] = (admitted[at] ?? 0) + 1
  return admitted.map(count => Math.round(count / 30))
}

for (const [burst, rates, expected] of [
  [100, [1000], [100]],
  [100, [20, 50], [20, 50]],
  [100, [1000, 10], [90, 10]],
  [1, [1000, 10], [90, 10]],
  [1000, [10, 1000, 20], [10, 70, 20]],
  [100, [1000, 200, 10], [45, 45, 10]],
] as const)
  void t.test(`of ${rates.join(', ')} requests per second, a limit of 100 admits ${expected.join(', ')}`, async t => {
    t.strictSame(admittedRates({ rate: 100, burst }, rates), expected)
  })

void t.test('callers that are always new cannot exceed the limit for long', async t => {
  const clock = new FakeClock()
  const limiter = new FairLimiter(clock)
  limiter.limit = { rate: 10, burst: 10 }
  let admitted = 0
  for (let ms = 0; ms < 10_000; ms++, clock.stall(1)) admitted += Number(limiter.take(String(ms)) === 0)
  t.ok(admitted <= 120, `${admitted} admitted`)
})

void t.test('a rejected caller learns when to retry, and is listed for ten seconds', async t => {
  const clock = new FakeClock()
  const limiter = new FairLimiter(clock)
  t.equal(limiter.take('heavy'), 0, 'there is no limit by default')
  limiter.limit = { rate: 2, burst: 2 }
  t.strictSame(
    ['heavy', 'heavy', 'heavy', 'light', 'heavy'].map(caller => limiter.take(caller)),
    [0, 0, 500, 0, 1000],
  )
  limiter.limit = { rate: 2, burst: 2 }
  t.strictSame(limiter.rejected(), ['heavy'], 'the same limit changes nothing')
  clock.stall(10_000)
  t.strictSame([limiter.rejected(), limiter.take('heavy')], [[], 0])
})
