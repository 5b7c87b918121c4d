import t from 'tap'
import { Authorizer, commonRules, readRules, ruleText } from '../../src/policy/index.js'
import fc from '../support/fast-check.js'

const read = 'key_prefix "" { policy = "read" } # all'
const write = 'key_prefix "" { policy = "write" }'
const deny = 'key "a" { policy = "deny" }'

t.test('the rules that grant less are returned as they were written', async t => {
  t.equal(commonRules(read, write, 'deny'), read)
  t.equal(commonRules(write, read, 'deny'), read)
  t.equal(commonRules(write, '', 'deny'), '')
  t.equal(commonRules('', deny, 'deny'), deny)
  t.equal(commonRules(read, '', 'allow'), read)
  t.equal(commonRules(read, `${write}\n${deny}`, 'deny'), `${deny}\nkey_prefix "" { policy = "read" }`)
})

t.test('the common rules allow exactly what both policies allow', async t => {
  const level = fc.constantFrom('deny', 'read', 'list', 'write')
  const rule = fc.record({
    match: fc.constantFrom('exact', 'prefix'),
    name: fc.constantFrom('', 'a', 'ab', 'b'),
    level,
  })
  const rules = fc
    .array(rule, { maxLength: 4 })
    .map(all => all.map(one => ruleText({ ...one, resource: 'key' })).join('\n'))
  fc.assert(
    fc.property(rules, rules, fc.constantFrom('allow', 'deny'), (first, second, defaultPolicy) => {
      const [a, b, common] = [first, second, commonRules(first, second, defaultPolicy)].map(
        text => new Authorizer([{ policy: '', rules: readRules(text) }], defaultPolicy),
      )
      return ['', 'a', 'ab', 'abc', 'ac', 'b', 'c'].every(name =>
        (['read', 'list', 'write'] as const).every(
          access =>
            common?.allows('key', access, name) === (a?.allows('key', access, name) && b?.allows('key', access, name)),
        ),
      )
    }),
    { numRuns: 500 },
  )
  t.pass('no counterexample')
})
