import t from 'tap'
import { base64ErrorOffset, decodeBase64 } from '../../../src/lib/text/base64.js'

t.test('decodeBase64 accepts only padded base64 without other characters', t => {
  for (const [text, bytes] of [
    ['', ''],
    ['YQ==', 'a'],
    ['YWI=', 'ab'],
    ['YWJj', 'abc'],
    ['YQ', undefined],
    ['YQ= =', undefined],
    ['Y-_j', undefined],
    ['====', undefined],
    ['YWJj\n', undefined],
  ] as const)
    t.equal(decodeBase64(text)?.toString(), bytes, JSON.stringify(text))
  t.end()
})

t.test('invalid base64 is reported at the same offset as in Go', t => {
  for (const [text, at] of [
    ['!!!!', 0],
    ['====', 0],
    ['x===', 1],
    ['=AAA', 0],
    ['AA=A', 2],
    ['AA==A', 4],
    ['AAA=AAAA', 4],
    ['AAAAA', 4],
    ['A=', 1],
    ['AA=', 3],
    ['AAAAAA=', 7],
    ['YWJjZA=====', 8],
    ['AAA=', undefined],
  ] as const)
    t.equal(base64ErrorOffset(text), at, text)
  t.end()
})
