import t from 'tap'
import { TimeSlicer, type SlicedWork } from '../../../src/http/reads/time-slicer.js'
import { MusterError } from '../../../src/lib/errors.js'
import { ItemFilter, type FilterWork } from '../../../src/http/reads/item-filter.js'
import { QueueMemory } from '../../../src/http/response/work-queue.js'
import { systemClock } from '../../../src/lib/async/clock.js'

/** A time slicer whose event loop turns are run by the test. */
function handCranked() {
  const booked: (() => void)[] = []
  const turns = new TimeSlicer(run => {
    booked.push(run)
  })
  /** Runs one turn of the event loop. Returns false if none was scheduled. */
  const turn = async (): Promise<boolean> => {
    const run = booked.shift()
    run?.()
    await Promise.resolve()
    return run !== undefined
  }
  return {
    turns,
    turn,
    toTheEnd: async () => {
      let count = 0
      while (await turn()) count++
      return count
    },
  }
}

/** A task of `units` units of work, which appends its name to `slices` each time it runs. */
function work(name: string, units: number, slices: string[]): SlicedWork {
  let left = units
  return {
    get done() {
      return left <= 0
    },
    advance: limit => {
      slices.push(name)
      const used = Math.min(limit, left)
      left -= used
      return used
    },
  }
}

t.test('the time-slicing scheduler finishes short tasks immediately and interleaves long tasks', async t => {
  const { turns, toTheEnd } = handCranked()
  const slices: string[] = []
  await turns.run(work('short', 10, slices))
  const all = Promise.all([
    turns.run(work('a', 17_500, slices)),
    turns.run(work('b', 7_500, slices)),
    turns.run(work('c', 10, slices)),
  ])
  t.strictSame(slices, ['short', 'a'], 'only the budget of one turn is used')
  await toTheEnd()
  await all
  t.strictSame(slices, ['short', 'a', 'a', 'b', 'a', 'c', 'b', 'a', 'a'], 'new tasks alternate with started tasks')
})

t.test('a task that throws does not affect the other tasks of the time-slicing scheduler', async t => {
  const { turns, toTheEnd } = handCranked()
  const slices: string[] = []
  const failing = turns.run({
    done: false,
    advance: () => {
      throw new Error('no')
    },
  })
  const going = turns.run(work('on', 12_500, slices))
  await t.rejects(failing, { message: 'no' })
  await toTheEnd()
  await going
  t.equal(slices.length, 3)
})

/** A clock that advances `step` milliseconds on every read, all of which count as CPU time. */
function ticking(step: number): Pick<FilterWork, 'now' | 'cpuTime' | 'memory'> {
  let now = 0
  return { now: () => (now += step), cpuTime: () => now * 1000, memory: new QueueMemory(systemClock) }
}

const item = (text: string) => ({ Output: text })
const hostile = 'Output matches "(a|b)*a(a|b){11}Z"'
let seed = 1
const letters = (length: number): string =>
  Array.from({ length }, () =>
    (seed = (Math.imul(seed, 1103515245) + 12345) & 0x7fffffff) > 0x3fffffff ? 'a' : 'b',
  ).join('')

t.test('a ?filter over thousands of items runs in time slices and does not block other filters', async t => {
  const { turns, turn, toTheEnd } = handCranked()
  const items = Array.from({ length: 2000 }, (_, i) => item(`Z${letters(500)}${i === 7 ? 'Z' : ''}`))
  let largest = 0
  let before = 0
  let seen = 0
  const filter = new ItemFilter(hostile, 'check', { slicer: turns, ...ticking(0.1) })
  const found = filter.apply(
    items,
    one => {
      seen++
      return one
    },
    () => true,
  )
  for (;;) {
    largest = Math.max(largest, seen - before)
    before = seen
    if (!(await turn())) break
  }
  t.equal((await found).length, 1)
  t.ok(largest >= 50 && largest <= 51, `${largest} items in one turn, at a tenth of a millisecond each`)
  const again = filter.apply(
    items,
    one => one,
    () => true,
  )
  const short = new ItemFilter('Output == x', 'check', { slicer: turns, ...ticking(0.1) }).apply(
    [item('x'), item('y')],
    one => one,
    () => true,
  )
  await turn()
  await turn()
  t.strictSame(await short, [item('x')], 'a short filter finishes while the long filter runs')
  await toTheEnd()
  t.equal((await again).length, 1, 'each evaluation has its own budget')
})

t.test("the cost of evaluating one request's ?filter is limited, whatever the size of the catalog", async t => {
  const { turns, toTheEnd } = handCranked()
  const outcome = async (expression: string, items: readonly object[], perItem: number): Promise<unknown> => {
    let seen = 0
    const matching = new ItemFilter(expression, 'check', { slicer: turns, ...ticking(perItem) })
      .apply(
        items,
        one => {
          seen++
          return one
        },
        () => true,
      )
      .catch((error: unknown) => (error instanceof MusterError ? [error.code, error.status, seen] : error))
    await toTheEnd()
    return await matching
  }
  const texts = Array.from({ length: 20_000 }, () => item('a'))
  const [code, status, seen] = (await outcome('Output == b', texts, 0.1)) as [string, number, number]
  t.strictSame([code, status], ['FILTER_TOO_COSTLY', 500])
  t.ok(seen >= 10_000 && seen <= 10_100, `${seen}: one second of items, plus the rest of the slice`)
  t.strictSame(await outcome('Output == b', texts, 0.01), [], 'items that cost a tenth as much stay within the limit')
  t.strictSame(
    await outcome('Output matches "(a|b)*a(a|b){500}c"', [item('a'.repeat(4000))], 0),
    ['FILTER_TOO_COSTLY', 500, 1],
    'a single expensive match',
  )
  t.strictSame(await outcome('Output matches "a{100}"', [item('b'.repeat(1_000_000))], 0), [
    'FILTER_TOO_COSTLY',
    500,
    1,
  ])
  t.strictSame(
    await outcome(
      Array.from({ length: 200 }, () => 'Output matches "(a|b)*a(a|b){11}Z" or Output == x')
        .slice(0, 40)
        .join(' or '),
      [item('b'.repeat(2000))],
      0,
    ),
    ['FILTER_TOO_COSTLY', 500, 1],
    'many matches on a single item',
  )
  t.equal(
    (
      (await outcome(
        'Output matches "HTTP GET .*: [45][0-9][0-9]" or Output matches "(a+)+$"',
        texts.slice(0, 1000),
        0.01,
      )) as unknown[]
    ).length,
    1000,
  )
})

t.test('the evaluation of a ?filter stops when its client disconnects', async t => {
  const { turns, turn, toTheEnd } = handCranked()
  let wanted = true
  const outcome = new ItemFilter(hostile, 'check', { slicer: turns, ...ticking(0.1) }).apply(
    Array.from({ length: 2000 }, () => item(letters(500))),
    one => one,
    () => wanted,
  )
  const rejected = t.rejects(outcome, { code: 'HTTP_ABORTED' })
  await turn()
  wanted = false
  t.equal(await toTheEnd(), 2, 'one turn to detect the disconnect, and one idle turn')
  await rejected
})
