import t from 'tap'
import { mapArrayItems } from '../../../src/lib/json/array-items.js'
import fc from '../../support/fast-check.js'
import { blockFor } from '../../support/block-for.js'

const parse = (json: string) => mapArrayItems(Buffer.from(json), item => JSON.parse(item.toString()) as unknown)

void t.test('the items of an array are those that JSON.parse finds', async t => {
  const text = fc.string({ unit: fc.constantFrom('"', '\\', '{', '}', '[', ']', 'é') })
  const arrays = fc.array(fc.dictionary(text, fc.oneof(text, fc.jsonValue())))
  await t.resolves(
    fc.assert(
      fc.asyncProperty(
        arrays,
        fc.nat(2),
        async (array, indent) =>
          JSON.stringify(await parse(JSON.stringify(array, null, indent))) === JSON.stringify(array),
      ),
    ),
  )
})

void t.test('a response that is cut off, or is no array, does not count as a shorter array', async t => {
  const json = '[{"a":"]"},{"b":[{}]}]'
  for (let length = 0; length < json.length; length++) await t.rejects(parse(json.slice(0, length)), SyntaxError)
  for (const other of ['{"a":[]}', '<html>[]', 'null']) await t.rejects(parse(other), SyntaxError)
})

void t.test('other work runs while a large array is parsed', async t => {
  let hasRun = false
  setImmediate(() => (hasRun = true))
  await mapArrayItems(Buffer.from(JSON.stringify(Array(50).fill({}))), () => blockFor(1))
  t.ok(hasRun)
})
