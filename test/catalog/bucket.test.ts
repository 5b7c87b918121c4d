import { isDeepStrictEqual } from 'node:util'
import t from 'tap'
import { Index, type TableRow } from '../../src/catalog/bucket.js'
import fc from '../support/fast-check.js'

interface Value {
  readonly name: string | undefined
  readonly order: string
}

t.test('a secondary index of a catalog table returns its rows sorted after every change', async t => {
  const change = fc.record({
    key: fc.constantFrom(...'abcde'),
    rank: fc.option(fc.nat(2)),
    name: fc.constantFrom('web', 'db', undefined),
    queried: fc.constantFrom('web', 'db'),
  })
  const property = fc.property(fc.array(change, { maxLength: 60, size: 'max' }), changes => {
    const index = new Index<Value>(value => (value.name === undefined ? [] : [value.name]))
    const rows = new Map<string, TableRow<Value> | undefined>()
    return changes.every(({ key, rank, name, queried }) => {
      const order = `${rank ?? ''}${key}`
      const after = rank === null ? undefined : { key, order, value: { name, order } }
      index.replace({ before: rows.get(key), after })
      rows.set(key, after)
      const expected = [...rows.values()].flatMap(row => (row?.value.name === queried ? row.order : [])).sort()
      const found = index.values(queried).map(value => value.order)
      return isDeepStrictEqual(found, expected) && index.has(queried) === expected.length > 0
    })
  })
  t.doesNotThrow(() => {
    fc.assert(property, { numRuns: 300 })
  })
})
