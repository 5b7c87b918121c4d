import t from 'tap'
import { Pacing } from '../../../../src/store/etcd/client/commit/batch-delay.js'

/** After a `pause`, `groups` consecutive write batches that each take `ms`, with `pending` transactions. */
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
  ['a constantly fast etcd', [calm], 0],
  ['a constantly slow disk', [{ ...calm, ms: 40 }], 0],
  ['a single stall', [calm, { ...calm, groups: 1, ms: 800 }], 0],
  ['overload', [calm, overload], 32],
  ['heavy overload', [calm, { ...overload, ms: 100 }], 50],
  ['overload with two callers', [calm, { ...overload, pending: 2 }], 0],
  ['only one caller remains', [calm, overload, { ...overload, groups: 1, pending: 1 }], 0],
  ['overload that has ended', [calm, overload, { ...calm, groups: 4 }], 0],
  ['overload before a 2 s pause', [calm, overload, { ...calm, groups: 1, pause: 2000 }], 0],
  ['permanently higher latency', [calm, { ...overload, groups: 1000 }], 0],
]

void t.test('small etcd write batches are delayed only while round trips are much slower than usual', async t => {
  for (const [what, stretches, ms] of cases) t.equal(Math.round(after(stretches).intervalBefore(1)), ms, what)
})

void t.test(
  'while etcd is overloaded, a write batch is not delayed if it holds every pending commit or at least 16 commits',
  async t => {
    const few = after([calm, overload])
    t.not(few.intervalBefore(4), 0)
    t.equal(few.intervalBefore(5), 0)
    const many = after([calm, { ...overload, pending: 500 }])
    t.not(many.intervalBefore(15), 0)
    t.equal(many.intervalBefore(16), 0)
  },
)
