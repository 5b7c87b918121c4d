import t from 'tap'
import { callerAllowed } from '../support/caller.js'
import fc from '../support/fast-check.js'

const name = fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 5 })

t.test('write access to a whole key prefix is denied if and only if a deny rule overlaps that prefix', async t => {
  const property = fc.property(fc.uniqueArray(name, { maxLength: 6 }), name, (denied, prefix) => {
    const { authorizer } = callerAllowed('key:write:*', ...denied.map(one => `key:deny:x${one}*`))
    const overlaps = denied.some(one => one.startsWith(prefix) || prefix.startsWith(one))
    return authorizer.allowsAll('key', 'write', `x${prefix}`) === !overlaps
  })
  t.equal(fc.check(property, { numRuns: 500 }).counterexample, null)
})

t.test('the fingerprint of a set of ACL rules changes with the resource, name, match and level of a rule', async t => {
  const rules = ['key:read:a', 'key:read:b', 'key:read:a*', 'key:write:a', 'node:read:a', 'acl:read', 'acl:write']
  t.equal(new Set(rules.map(rule => callerAllowed(rule).authorizer.fingerprint)).size, rules.length)
})
