import t from 'tap'
import { AclFilter } from '../../src/policy/acl-filter.js'
import { callerAllowed } from '../support/caller.js'

t.test('an ACL result filter records whether it has hidden an entry, and rejects undeclared resources', async t => {
  const filter = AclFilter.of(callerAllowed('node:read:a', 'key:read:*'), ['node'])
  t.strictSame([filter.canRead('node', 'a'), filter.hasFiltered, filter.isDisabled], [true, false, false])
  t.strictSame([filter.canRead('node', 'b'), filter.hasFiltered], [false, true])
  t.throws(() => filter.canRead('key', 'a'), /does not declare key/)
})

t.test('ACL tokens with and without acl:write share a cached response only if it has no secrets', async t => {
  const keys = (filtersBy: readonly ('query' | 'secrets')[]) =>
    new Set(['acl:read', 'acl:write'].map(permission => AclFilter.of(callerAllowed(permission), filtersBy).key))
  t.strictSame([keys(['query']).size, keys(['query', 'secrets']).size], [1, 2])
})
