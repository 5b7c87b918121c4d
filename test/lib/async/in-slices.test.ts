import t from 'tap'
import {
  filtering,
  mapping,
  nextSlice,
  runAtOnce,
  runInSlices,
  sliceSize,
  yieldIfDue,
} from '../../../src/lib/async/in-slices.js'
import { blockFor } from '../../support/block-for.js'

void t.test('work that never yields returns its result at once', async t => {
  t.strictSame(runInSlices(mapping([1, 2], item => 2 * item)), [2, 4])
})

/** Records the steps of jobs, grouped by the turn of the event loop in which they ran. */
function turns() {
  const all: string[][] = []
  let current: string[] | undefined
  const step = (name: string): void => {
    if (current === undefined) {
      all.push((current = []))
      setTimeout(() => (current = undefined))
    }
    current.push(name)
    blockFor(10)
  }
  return { all, step }
}

void t.test('all jobs share one slice per turn, and take turns', async t => {
  const { all, step } = turns()
  const job = (name: string) => Promise.resolve(runInSlices(mapping([name, name, name], step, 1)))
  const loop = async () => {
    for (const name of 'ccc') {
      await yieldIfDue()
      step(name)
    }
  }
  await Promise.all([job('a'), job('b'), loop()])
  t.equal(all.flat().join(''), 'ababcabcc')
  t.ok(
    all.slice(1).every(steps => steps.length === 1),
    'after the first steps, a turn has one step',
  )
})

void t.test('the jobs of a group count as one job', async t => {
  const { all, step } = turns()
  const flood = [...'wxyz'].map(name =>
    nextSlice('flood').then(() => {
      step(name)
    }),
  )
  await Promise.all([...flood, runInSlices(mapping('aaa', step, 1))])
  t.equal(all.flat().join(''), 'awaxayz')
})

void t.test('an error ends only its own job', async t => {
  const failing = nextSlice().then(() => {
    throw new Error('no')
  })
  const other = nextSlice().then(() => 'done')
  await t.rejects(failing, { message: 'no' })
  t.equal(await other, 'done')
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
