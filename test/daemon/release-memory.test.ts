import t from 'tap'
import { collectGarbage, releaseMemoryOnceStarted } from '../../src/daemon/release-memory.js'
import { FakeClock } from '../support/fake-clock.js'

t.test('memory is given back twice after the start, and not once it has ended', async t => {
  const clock = new FakeClock()
  const at: number[] = []
  const note = (): void => {
    at.push(clock.monotonic())
  }
  const used = (): number => 100 * 1024 * 1024
  releaseMemoryOnceStarted(clock, note, used)
  await clock.advance(60_000)
  t.strictSame(at, [15_000, 16_000])
  t.equal(clock.pending, 0)
  const cancelled = releaseMemoryOnceStarted(clock, note, used)
  await clock.advance(15_000)
  cancelled.cancel()
  await clock.advance(60_000)
  t.equal(at.length, 3)
})

t.test('a large agent does not stand still for it', async t => {
  const clock = new FakeClock()
  const collect = (): void => {
    t.fail('it was collected')
  }
  releaseMemoryOnceStarted(clock, collect, () => 300 * 1024 * 1024)
  await clock.advance(60_000)
  t.equal(clock.pending, 0)
})

t.test('what nothing holds any more is freed', async t => {
  const made = new WeakRef(Array.from({ length: 1000 }, (_, i) => ({ i })))
  // A weak reference holds what it refers to until the turn ends in which it was made.
  await new Promise(resolve => {
    setImmediate(resolve)
  })
  collectGarbage()
  t.equal(made.deref(), undefined)
})
