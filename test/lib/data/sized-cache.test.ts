import t from 'tap'
import { SizedCache } from '../../../src/lib/data/sized-cache.js'

void t.test('the oldest entries are evicted for either limit, but never the new one', async t => {
  const cache = new SizedCache<number>({ entries: 3, bytes: 100 })
  for (const [key, bytes, expected] of [
    ['a', 9, 'a'],
    ['b', 9, 'ab'],
    ['c', 9, 'abc'],
    ['a', 9, 'bca'],
    ['d', 9, 'cad'],
    ['e', 89, 'de'],
    ['f', 500, 'f'],
    ['g', 9, 'g'],
    ['h', 89, 'gh'],
  ] as const) {
    cache.set(key, bytes, bytes)
    t.equal([...cache].map(([name]) => name).join(''), expected)
  }
})
