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

t.test('an instance or a service check is visible only with read permission on its node and its service', async t => {
  const visibleWith = (...permissions: readonly string[]) => {
    const filter = AclFilter.of(callerAllowed(...permissions), ['node', 'service'])
    const checks = ['web', ''].map(serviceName => filter.canReadCheck({ node: 'n1', serviceName }))
    return [filter.canReadInstance('n1', 'web'), ...checks]
  }
  t.strictSame(visibleWith('node:read:n1', 'service:read:web'), [true, true, true])
  t.strictSame(visibleWith('node:read:n1'), [false, false, true])
  t.strictSame(visibleWith('service:read:web'), [false, false, false])
})

t.test('secrets are visible only with acl:write', async t => {
  const canRead = (permission: string) => AclFilter.of(callerAllowed(permission), ['secrets']).canReadSecrets
  t.strictSame(['acl:read', 'acl:write'].map(canRead), [false, true])
})
