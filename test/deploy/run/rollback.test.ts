import t from 'tap'
import { rollbackBase } from '../../../src/deploy/run/rollback.js'

/**
 * Each word is the base of a host, or `-` for none. `!` marks a base that has failed, and `?` a base on top of which
 * another commit has not been applied. The deployed commit `new` does not contain `later`.
 */
const hostsOf = (text: string) =>
  text.split(' ').map(word => {
    const id = word.replace(/[!?]/, '')
    const base = { id, subject: '', isContained: id !== 'later', isUnfinished: false, allowedRemovals: [] }
    return {
      base: id === '-' ? ('none' as const) : base,
      trouble: id === word ? undefined : ('failed' as const),
      isUnapplied: word.endsWith('?'),
    }
  })

t.test('a rollback goes to the most common base that has not failed', async t => {
  for (const [bases, expected] of [
    ['a b b', 'b'],
    ['new new a', 'a'],
    ['b! b! a', 'a'],
    ['b! new', undefined],
    ['b? new', 'b'],
    ['new new later', undefined],
    ['new later later', 'later'],
    ['- - a', 'a'],
    ['- new', undefined],
  ] as const)
    t.equal(rollbackBase(hostsOf(bases), 'new'), expected, bases)
})
