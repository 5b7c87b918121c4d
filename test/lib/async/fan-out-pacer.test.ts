import t from 'tap'
import { FanOutPacer } from '../../../src/lib/async/fan-out-pacer.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { FakeClock } from '../../support/fake-clock.js'

/** A pacer for 320 receivers, each of which takes `costMs`. */
function pacing(costMs: number) {
  const clock = new FakeClock()
  const times: number[] = []
  const pacer = new FanOutPacer<number>(clock, () => {
    times.push(clock.monotonic())
    clock.stall(costMs)
  })
  const change = (): void => {
    for (let receiver = 0; receiver < 320; receiver++) pacer.add(receiver)
  }
  return { clock, times, change }
}

void t.test('a fan-out starts at once, and its later rounds yield to the event loop between small slices', async t => {
  const { times, change } = pacing(0)
  change()
  await nextTurn()
  t.strictSame([times.length, times.at(-1)], [320, 0])
  change()
  const counts = []
  while (times.length < 640) counts.push(await nextTurn().then(() => times.length - 320))
  t.strictSame(counts.slice(0, 3), [32, 64, 96])
})

for (const [costMs, nextRoundAt] of [
  [0.125, 120],
  [1, 500],
  [2, 640],
] as const)
  void t.test(
    `after a round of ${320 * costMs} ms, all changes share one that starts at ${nextRoundAt} ms`,
    async t => {
      const { clock, times, change } = pacing(costMs)
      change()
      while (times.length < 320) await nextTurn()
      for (let count = 0; count < 10; count++) change()
      for (let step = 0; step < 2000; step++) await clock.advance(times.length % 320 === 0 ? 1 : 0)
      t.equal(times.length, 640)
      t.ok(Math.abs((times[320] ?? 0) - nextRoundAt) <= 3, `at ${times[320]} ms`)
    },
  )
