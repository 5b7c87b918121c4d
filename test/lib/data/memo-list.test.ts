import assert from 'node:assert/strict'
import t from 'tap'
import { MemoList } from '../../../src/lib/data/memo-list.js'
import fc from '../../support/fast-check.js'

const times = (item: number, factor: number): number => item * factor
const isEven = (item: number): boolean => item % 2 === 0

void t.test('a list with a memo maps and filters like an array, whatever the earlier lists were', async t => {
  const splice = fc.tuple(fc.nat(60), fc.nat(30), fc.array(fc.nat(99), { maxLength: 40 }), fc.constantFrom(1, 1, 2))
  const property = fc.property(fc.array(splice), edits => {
    const memo = new WeakMap()
    let items: readonly number[] = []
    for (const [at, removed, added, factor] of edits) {
      items = items.toSpliced(at, removed, ...added)
      const list = new MemoList(items, memo)
      const expected = items.map(item => times(item, factor))
      assert.deepEqual(list.map(times, factor).items, expected)
      assert.deepEqual(list.filter(isEven), items.filter(isEven))
    }
  })
  t.doesNotThrow(() => {
    fc.assert(property)
  })
})

void t.test('only the added and replaced items are computed again', async t => {
  const memo = new WeakMap()
  const computed: string[] = []
  const compute = (item: string) => computed.push(item)
  for (const text of ['abcdef', 'aXbcYf']) new MemoList(text.split(''), memo).map(compute)
  t.equal(computed.join(''), 'abcdefXY')
})
