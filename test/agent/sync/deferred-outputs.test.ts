import t from 'tap'
import { DeferredOutputs } from '../../../src/agent/sync/deferred-outputs.js'
import { FakeClock } from '../../support/fake-clock.js'

/** With an interval of 100 s, `defer` takes the delay in seconds: from 50 to 150. */
async function setup() {
  const clock = new FakeClock()
  await clock.advance(1_000_000)
  const start = clock.monotonic()
  const sent: string[] = []
  let random = 0
  const outputs = new DeferredOutputs({ clock, random: () => random, checkUpdateInterval: () => 100_000 }, ids => {
    sent.push(`${Math.round((clock.monotonic() - start) / 1000)} s: ${ids.join(' ')}`)
  })
  const defer = (id: string, seconds: number): void => {
    random = (seconds - 50) / 100
    outputs.defer(id)
  }
  return { clock, sent, outputs, defer }
}

t.test(
  'a change of check output is synced after its random delay, batched with others that are due within a second',
  async t => {
    const { clock, sent, defer } = await setup()
    defer('late', 140)
    defer('first', 60)
    defer('close', 60.5)
    defer('middle', 100)
    await clock.advance(200_000)
    t.strictSame(sent, ['60 s: first close', '100 s: middle', '140 s: late'])
    t.equal(clock.pending, 0)
  },
)

t.test('a check whose output changes constantly does not postpone the delayed sync of that output', async t => {
  const { clock, sent, defer } = await setup()
  for (let second = 0; second < 70; second += 10) {
    defer('date', 65)
    await clock.advance(10_000)
  }
  t.strictSame(sent, ['65 s: date'])
})

t.test("the delayed sync of a check's output is canceled if the check is synced earlier, and at shutdown", async t => {
  const { clock, sent, outputs, defer } = await setup()
  defer('synced', 60)
  outputs.forget('synced')
  await clock.advance(200_000)
  defer('pending', 60)
  outputs.close()
  t.strictSame([sent, clock.pending], [[], 0])
})
