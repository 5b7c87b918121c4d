import t from 'tap'
import { PrefixSet } from '../../../src/catalog/kv/prefix-set.js'
import { SortedKeys } from '../../../src/lib/data/sorted-keys.js'
import { Tombstones } from '../../../src/catalog/kv/tombstones.js'
import { revision } from '../../../src/store/index.js'
import fc from '../../support/fast-check.js'

const bytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b))

/**
 * Short strings over a small alphabet, so that prefixes and duplicates are common. The character above U+FFFF sorts
 * differently in UTF-16 and UTF-8.
 */
const name = fc.string({ unit: fc.constantFrom('a', 'b', '/', 'é', '\uffff', '\u{1f600}'), maxLength: 5 })

void t.test('SortedKeys behaves like a set sorted in UTF-8 byte order', async t => {
  fc.assert(
    fc.property(fc.array(fc.record({ add: fc.boolean(), key: name }), { maxLength: 80 }), name, (steps, text) => {
      const keys = new SortedKeys()
      const model = new Set<string>()
      for (const { add, key } of steps) {
        if (add) keys.add(key)
        else keys.delete(key)
        if (add) model.add(key)
        else model.delete(key)
      }
      const sorted = [...model].sort(bytes)
      t.equal(keys.size, sorted.length)
      t.strictSame([...keys.below('')], sorted)
      t.strictSame(
        [...keys.below(text)],
        sorted.filter(key => key.startsWith(text)),
      )
      t.equal(keys.atMost(text), sorted.filter(key => bytes(key, text) <= 0).at(-1))
    }),
    { numRuns: 300 },
  )
})

void t.test('SortedKeys loses no key while it grows to 5,000 keys and shrinks to 100', async t => {
  const keys = new SortedKeys()
  const all = Array.from({ length: 5000 }, (_, i) => `key/${(i * 7919) % 5000}`)
  for (const key of all) keys.add(key)
  t.strictSame([...keys.below('key/')], [...all].sort(bytes))
  t.strictSame([...keys.below('key/49')], all.filter(key => key.startsWith('key/49')).sort(bytes))
  t.strictSame(
    ['', 'key/1', 'key/49', 'a', 'z'].map(prefix => keys.countBelow(prefix)),
    [5000, 1111, 111, 0, 0],
  )
  for (const key of all.slice(100)) keys.delete(key)
  t.strictSame([...keys.below('')], all.slice(0, 100).sort(bytes))
})

void t.test('PrefixSet returns all stored prefixes of a string, longest first', async t => {
  fc.assert(
    fc.property(
      fc.array(fc.record({ add: fc.boolean(), key: name }), { maxLength: 60 }),
      fc.array(name, { maxLength: 10 }),
      (steps, texts) => {
        const prefixes = new PrefixSet()
        const model = new Set<string>()
        for (const { add, key } of steps) {
          if (add) prefixes.add(key)
          else prefixes.delete(key)
          if (add) model.add(key)
          else model.delete(key)
        }
        t.equal(prefixes.size, model.size)
        for (const text of [...texts, ...model]) {
          t.strictSame(
            [...prefixes.of(text)],
            [...model].filter(prefix => text.startsWith(prefix)).sort((a, b) => b.length - a.length),
          )
        }
      },
    ),
    { numRuns: 500 },
  )
})

void t.test('the number of KV tombstones is bounded, and dropping them never lowers a key index', async t => {
  const gone = new Tombstones(4)
  gone.setFloor(revision(3))
  t.equal(gone.of('never'), 3)
  for (let i = 0; i < 5; i++) gone.add(`k${i}`, revision(10 + i))
  t.equal(gone.size, 2)
  t.equal(gone.of('k0'), 12, 'a dropped key has the highest dropped revision')
  t.equal(gone.of('k4'), 14)
  t.equal(gone.below('k3'), 13)
  t.equal(gone.below('other'), 12)
  gone.forget('k4')
  t.equal(gone.of('k4'), 12)
  for (let i = 0; i < 100; i++) gone.add(`tree/${i}`, revision(20))
  t.strictSame([gone.of('tree/0'), gone.of('tree/99'), gone.below('tree/')], [20, 20, 20], 'a tree above the limit')
})
