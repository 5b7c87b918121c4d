import t from 'tap'
import { evictOldest } from '../../../src/lib/data/evict-oldest.js'

t.test('the oldest entries of a set or map are evicted until the limit is met', t => {
  for (const [max, left] of [
    [0, []],
    [2, [2, 3]],
    [3, [1, 2, 3]],
    [9, [1, 2, 3]],
  ] as const) {
    const set = new Set([1, 2, 3])
    const map = new Map([...set].map(key => [key, 'x']))
    evictOldest(set, max)
    evictOldest(map, max)
    t.strictSame([...set], left)
    t.strictSame([...map.keys()], left)
  }
  t.end()
})
