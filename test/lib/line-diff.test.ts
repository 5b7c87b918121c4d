import t from 'tap'
import { lineDiff } from '../../src/lib/text/line-diff.js'
import fc from '../support/fast-check.js'

const lines = (letters: string): string => [...letters].map(letter => `${letter}\n`).join('')

t.test('a unified diff groups changed lines in hunks with context', async t => {
  t.equal(lineDiff('a\n', 'a\n'), '')
  t.equal(lineDiff('', 'a'), '@@ -0,0 +1,1 @@\n+a\n\\ No newline at end of file\n')
  t.equal(
    lineDiff(lines('abcdefghijkl'), lines('aXcdefghijl')),
    '@@ -1,5 +1,5 @@\n a\n-b\n+X\n c\n d\n e\n@@ -8,5 +8,4 @@\n h\n i\n j\n-k\n l\n',
  )
})

t.test('applying the unified diff of two random strings to the first yields the second', async t => {
  const text = fc.stringMatching(/^[abc]{0,30}$/).map(lines)
  const applies = fc.property(text, text, (before, after) => {
    const result = before.split(/(?<=\n)/)
    for (const [, start, count, body = ''] of [
      ...lineDiff(before, after).matchAll(/@@ -(\d+),(\d+) .*\n([^@]*)/g),
    ].reverse())
      result.splice(Math.max(0, Number(start) - 1), Number(count), body.replace(/^-.*\n|^./gm, ''))
    return result.join('') === after
  })
  t.doesNotThrow(() => {
    fc.assert(applies)
  })
})
