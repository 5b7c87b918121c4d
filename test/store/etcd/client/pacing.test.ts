import t from 'tap'
import { Pacing } from '../../../../src/store/etcd/client/commit/batch-delay.js'

/** Groups that follow each other after a `pause`: how many, how long each takes, how many transactions are pending. */
interface Stretch {
  readonly groups: number
  readonly ms: number
  readonly pending: number
  readonly pause?: number
}

function after(stretches: readonly Stretch[]): Pacing {
  const pacing = new Pacing()
  let now = 0
  for (const { groups, ms, pending, pause = 0 } of stretches) {
    now += pause
    for (let count = 0; count < groups; count++, now += ms)
      pacing.record({ sentAt: now, completedAt: now + ms, pending })
  }
  return pacing
}

const calm: Stretch = { groups: 8, ms: 2, pending: 5 }
const overload: Stretch = { ...calm, ms: 10 }

const cases: readonly (readonly [string, readonly Stretch[], number])[] = [
  ['a store that has written nothing', [], 0],
  ['an etcd that is as quick as ever', [calm], 0],
  ['a disk that is evenly slow', [{ ...calm, ms: 40 }], 0],
  ['a single stall', [calm, { ...calm, groups: 1, ms: 800 }], 0],
  ['overload', [calm, overload], 32],
  ['heavy overload', [calm, { ...overload, ms: 100 }], 50],
  ['overload with two callers', [calm, { ...overload, pending: 2 }], 0],
  ['a caller who is left alone', [calm, overload, { ...overload, groups: 1, pending: 1 }], 0],
  ['overload that has ended', [calm, overload, { ...calm, groups: 4 }], 0],
  ['overload of a while ago', [calm, overload, { ...calm, groups: 1, pause: 2000 }], 0],
  ['a leader that is farther away for good', [calm, { ...overload, groups: 1000 }], 0],
]

void t.test('small write batches are spaced out only while etcd round-trip times stay above their minimum', async t => {
  for (const [what, stretches, ms] of cases) t.equal(Math.round(after(stretches).intervalBefore(1)), ms, what)
})

void t.test(
  'under overload, an etcd write batch is not held back if it has all pending commits, or at least 16',
  async t => {
    const few = after([calm, overload])
    t.not(few.intervalBefore(4), 0)
    t.equal(few.intervalBefore(5), 0)
    const many = after([calm, { ...overload, pending: 500 }])
    t.not(many.intervalBefore(15), 0)
    t.equal(many.intervalBefore(16), 0)
  },
)
