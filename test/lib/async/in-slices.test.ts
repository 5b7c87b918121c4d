import t from 'tap'
import { filtering, mapping, runAtOnce, runInSlices, sliceSize } from '../../../src/lib/async/in-slices.js'

function blockFor(ms: number) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}

void t.test('work that never yields returns its result at once', async t => {
  t.strictSame(runInSlices(mapping([1, 2], item => 2 * item)), [2, 4])
})

void t.test('the event loop runs after each step that takes longer than a slice, the first included', async t => {
  const events: string[] = []
  const work = mapping(
    [1, 2, 3],
    item => {
      events.push(`step ${item}`)
      setImmediate(() => events.push('turn'))
      blockFor(10)
      return 2 * item
    },
    1,
  )
  t.strictSame(await runInSlices(work), [2, 4, 6])
  t.strictSame(events, ['step 1', 'turn', 'step 2', 'turn', 'step 3', 'turn'])
})

void t.test('an error in a later slice rejects', async t => {
  function* work() {
    blockFor(10)
    yield
    throw new Error('late')
  }
  await t.rejects(Promise.resolve(runInSlices(work())), /late/)
})

void t.test('work of several slices also runs at once', async t => {
  const items = Array.from({ length: 3 * sliceSize }, (_, at) => at)
  t.strictSame(runAtOnce(filtering(items, item => item % sliceSize === 0)), [0, sliceSize, 2 * sliceSize])
})
