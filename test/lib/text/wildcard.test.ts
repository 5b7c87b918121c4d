import t from 'tap'
import { matchesWildcard } from '../../../src/lib/text/wildcard.js'

const wordsOf = (letters: readonly string[], length: number): readonly string[] =>
  length === 0 ? [''] : ['', ...wordsOf(letters, length - 1).flatMap(word => letters.map(letter => letter + word))]

t.test('every short pattern matches what its regular expression matches', async t => {
  const texts = wordsOf(['a', 'b'], 5)
  const wrong = wordsOf(['a', 'b', '*', '?'], 5).filter(pattern => {
    const expression = new RegExp(`^${pattern.replaceAll('?', '.').replaceAll('*', '.*')}$`)
    return texts.some(text => matchesWildcard(pattern, text) !== expression.test(text))
  })
  t.strictSame(wrong, [])
})
