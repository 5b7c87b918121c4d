import t from 'tap'
import { localCaller } from '../../src/policy/local-caller.js'
import { callerAllowed } from '../support/caller.js'

void t.test('the local credential controls its own agent, its node and all services, and nothing else', async t => {
  const { authorizer, unrestricted } = localCaller('n1', undefined)
  const resources = ['agent', 'node', 'service', 'key', 'session', 'acl', 'operator', 'keyring'] as const
  t.equal(unrestricted, false)
  t.strictSame(
    resources.filter(one => authorizer.allows(one, 'write', 'n1')),
    ['agent', 'node', 'service'],
  )
  t.strictSame(
    resources.filter(one => authorizer.allows(one, 'read', 'n10')),
    ['service'],
  )
  t.strictSame([authorizer.allowsAll('service', 'write'), authorizer.allowsAll('node', 'read')], [true, false])
  t.strictSame([authorizer.allowsSome('node', 'read'), authorizer.allowsSome('key', 'read')], [true, false])
})

void t.test('the local credential adds to what a request may do without a token', async t => {
  const { authorizer } = localCaller('n1', callerAllowed('key:read:*'))
  t.ok(
    authorizer.allows('key', 'read', 'a')
      && authorizer.allowsSome('key', 'read')
      && authorizer.allowsAll('key', 'read'),
  )
  t.notOk(authorizer.allows('key', 'write', 'a'))
})
