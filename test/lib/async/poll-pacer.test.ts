import t from 'tap'
import { PollPacer } from '../../../src/lib/async/poll-pacer.js'
import { FakeClock } from '../../support/fake-clock.js'

/** The start times of queries that each take `takes` ms. */
async function starts(positions: readonly string[], takes = 0): Promise<readonly number[]> {
  const clock = new FakeClock()
  const pacer = new PollPacer(clock)
  const times: number[] = []
  for (const position of positions) {
    const next = pacer.next(position).then(() => times.push(clock.monotonic()))
    while (clock.pending > 0) await clock.advance(10)
    await next
    await clock.advance(takes)
  }
  return times
}

void t.test('blocking queries back off if they return immediately without a change', async t => {
  t.strictSame(await starts(['7', '7', '7', '7', '7', '7']), [0, 40, 200, 840, 1840, 2840])
  t.strictSame(await starts(['', '', '']), [0, 40, 200])
})

void t.test('the backoff between blocking queries resets when the index changes', async t => {
  t.strictSame(await starts(['7', '7', '7', '8', '9', '9']), [0, 40, 200, 210, 220, 260])
})

void t.test('a blocking query that waited for seconds without a change is repeated without delay', async t => {
  t.strictSame(await starts(['7', '7', '7'], 5000), [0, 5000, 10_000])
})
