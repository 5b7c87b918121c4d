import t from 'tap'
import { DnsPermissions } from '../../src/dns/permissions.js'
import { MusterError } from '../../src/lib/errors.js'
import type { Caller } from '../../src/model/acl/access.js'
import { aclNotFound } from '../../src/catalog/index.js'
import { callerAllowed } from '../support/caller.js'

function setup() {
  const token: { state: Caller | Error } = { state: callerAllowed('service:read:web') }
  const denied: string[] = []
  const of = (): Caller => {
    if (token.state instanceof Error) throw token.state
    return token.state
  }
  const access = new DnsPermissions({
    permissions: { of },
    token: () => '',
    onDenied: (_, ...entry) => denied.push(entry.join(' ')),
  })
  return { token, denied, access }
}

t.test('the DNS permission check reports each denied node and service to its onDenied callback', async t => {
  const { access, denied } = setup()
  t.strictSame([access.service('web'), access.service('db'), access.node('web')], [true, false, false])
  t.strictSame(denied, ['service db', 'node web'])
})

t.test('cached DNS answers are invalidated whenever the ACL token used for DNS changes or disappears', async t => {
  const { access, token } = setup()
  for (const [state, isTokenInvalid, isTokenUnresolved] of [
    [callerAllowed(), false, false],
    [new MusterError('NOT_READY', 'starting'), false, false],
    [aclNotFound(), true, false],
    [{ ...callerAllowed(), unresolved: true }, false, true],
  ] as const) {
    const before = access.epoch
    t.equal(access.epoch, before)
    token.state = state
    t.not(access.epoch, before)
    t.strictSame([access.isTokenInvalid, access.isTokenUnresolved], [isTokenInvalid, isTokenUnresolved])
    if (state instanceof Error) t.throws(() => access.service('web'), { code: 'ACL_NOT_FOUND' })
  }
})
