import t from 'tap'
import { EmptyArray, EmptyObject } from './empty.js'

void t.test('EmptyArray and EmptyObject match only empty values', async t => {
  t.match({ list: [], map: {} }, { list: EmptyArray, map: EmptyObject })
  for (const value of [[1], {}, '', null, undefined]) t.notMatch({ value }, { value: EmptyArray })
  for (const value of [{ a: 1 }, [], new Map(), '', null, undefined]) t.notMatch({ value }, { value: EmptyObject })
})
