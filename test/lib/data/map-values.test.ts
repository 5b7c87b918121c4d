import t from 'tap'
import { mapValues } from '../../../src/lib/data/map-values.js'

void t.test('mapValues maps __proto__ like any other key, and leaves its input unchanged', async t => {
  const json = '{"b":1,"__proto__":2,"a":3}'
  const input = JSON.parse(json) as Record<string, number>
  const mapped = mapValues(input, (value, key) => [key, value])
  t.equal(JSON.stringify(mapped), '{"b":["b",1],"__proto__":["__proto__",2],"a":["a",3]}')
  t.equal(Object.getPrototypeOf(mapped), Object.prototype)
  t.equal(JSON.stringify(input), json)
})
