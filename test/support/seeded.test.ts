import t from 'tap'
import fc from './fast-check.js'
import { testSeed } from './seeded.js'

t.test('a property check has the seed of the test run', async t => {
  t.equal(fc.check(fc.property(fc.boolean(), () => true)).seed, testSeed)
})
