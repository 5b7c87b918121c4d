import t from 'tap'
import { isTrusted } from '../../../src/cluster/wan/trust.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { callerAllowed } from '../../support/caller.js'

t.test('server addresses are accepted over the WAN only from a caller with acl:write or operator:write', async t => {
  const permissions = ['acl:write', 'operator:write', 'acl:read', 'operator:read', 'node:write:*']
  t.strictSame(
    permissions.filter(one => isTrusted(callerAllowed(one))),
    ['acl:write', 'operator:write'],
  )
  t.strictSame([isTrusted(unrestrictedCaller), isTrusted(undefined)], [true, false])
})
