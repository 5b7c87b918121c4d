import { isDeepStrictEqual } from 'node:util'
import t from 'tap'
import { fieldsOf, isObject, sameData } from '../../../src/lib/data/plain-data.js'
import fc from '../../support/fast-check.js'

t.test('isObject and fieldsOf accept objects, but not arrays, null or primitives', t => {
  for (const [value, is] of [
    [{}, true],
    [{ a: 1 }, true],
    [[1], false],
    [null, false],
    [undefined, false],
    ['text', false],
    [5, false],
  ] as const) {
    t.equal(isObject(value), is)
    t.strictSame(fieldsOf(value), is ? value : {})
  }
  t.end()
})

t.test('sameData compares JSON values deeply, ignoring key order and undefined fields', async t => {
  for (const [a, b, equal] of [
    [{ a: 1, b: 2 }, { b: 2, a: 1 }, true],
    [{ a: 1 }, { a: 1, b: undefined }, true],
    [{ a: 1 }, { a: 1, b: null }, false],
    [{ a: undefined }, { b: undefined }, true],
    [[1, 2], [2, 1], false],
    [[], {}, false],
    [null, {}, false],
    [{}, { a: 1 }, false],
    [{ constructor: 1 }, {}, false],
    [JSON.parse('{"__proto__": {}}'), { a: 1 }, false],
    ['1', 1, false],
    [{ a: [{ b: 'c' }] }, { a: [{ b: 'c' }] }, true],
  ] as readonly (readonly [unknown, unknown, boolean])[]) {
    t.equal(sameData(a, b), equal, JSON.stringify([a, b]))
    t.equal(sameData(b, a), equal, JSON.stringify([b, a]))
  }
  fc.assert(fc.property(fc.jsonValue(), value => sameData(value, JSON.parse(JSON.stringify(value)))))
  fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 2 }), fc.jsonValue({ maxDepth: 2 }), (a, b) => {
      t.equal(sameData(a, b), isDeepStrictEqual(JSON.parse(JSON.stringify(a)), JSON.parse(JSON.stringify(b))))
    }),
  )
})
