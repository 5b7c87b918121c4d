import t from 'tap'
import { rollbackBase } from '../../../src/cli/deploy/rollback.js'

/** Each word is the base of a host. `!` marks a host at which a deployment has failed, and `-` one without a base. */
const hostsOf = (text: string) =>
  text.split(' ').map(word => ({
    base:
      word === '-'
        ? ('none' as const)
        : { id: word.replace('!', ''), isContained: true, isUnfinished: false, allowedRemovals: [] },
    trouble: word.endsWith('!') ? ('failed' as const) : undefined,
  }))

t.test('a rollback goes to the most common base that has not failed', async t => {
  for (const [bases, expected] of [
    ['a b b', 'b'],
    ['new new a', 'a'],
    ['b! b! a', 'a'],
    ['b! new', 'b'],
    ['- - a', 'a'],
    ['- new', undefined],
  ] as const)
    t.equal(rollbackBase(hostsOf(bases), 'new'), expected, bases)
})
