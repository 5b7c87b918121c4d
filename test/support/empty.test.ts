import t from 'tap'
import { EmptyArray, EmptyObject } from './empty.js'

void t.test('the t.match patterns EmptyArray and EmptyObject match only an empty array or object', async t => {
  t.match({ list: [], map: {} }, { list: EmptyArray, map: EmptyObject })
  for (const value of [[1], {}, '', null, undefined]) t.notMatch({ value }, { value: EmptyArray })
  for (const value of [{ a: 1 }, [], new Map(), '', null, undefined]) t.notMatch({ value }, { value: EmptyObject })
})
