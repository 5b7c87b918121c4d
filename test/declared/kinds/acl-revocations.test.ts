import t from 'tap'
import {
  contentOf,
  keyOf,
  linkPermission,
  permission,
  type AclObject,
} from '../../../src/declared/kinds/acl-permissions.js'
import { withoutRevoked, type RevocationFacts } from '../../../src/declared/kinds/acl-revocations.js'

const common = { name: 'a', description: '', secretFile: '', secret: 'old' }
const scope = { node: '', nodePrefix: '', services: [], ephemeral: false, uses: 0 }
const grants = { policies: [], roles: [], serviceIdentities: [], nodeIdentities: [], templatedPolicies: [] }
const joinToken = { ...common, ...scope, kind: 'join-token', ca: '' } as const
const token = { ...common, ...grants, kind: 'token', accessor: '', local: false } as const

const factsOf = (
  revoked: readonly bigint[],
  stored: readonly AclObject[] = [],
  hasDeclared = true,
): RevocationFacts => ({
  stored: new Map(stored.map(one => [keyOf(one), one])),
  isRevoked: one => revoked.includes(one),
  hasDeclared: () => hasDeclared,
  rulesOf: () => undefined,
  defaultPolicy: 'deny',
  isConflict: true,
  isUnconfirmed: false,
})

const reduce = (declared: AclObject, ...facts: Parameters<typeof factsOf>) =>
  withoutRevoked([declared], factsOf(...facts))

void t.test("a leader's old files do not bring back a join token's revoked secret", async t => {
  const revoked = [contentOf(joinToken)]
  const rotated = { ...joinToken, secret: 'new' }
  t.strictSame(reduce(joinToken, []), [joinToken])
  t.strictSame(reduce(joinToken, revoked), [])
  t.strictSame(reduce(joinToken, revoked, [rotated], false), [rotated], 'files that never had the new secret')
  t.strictSame(reduce(joinToken, revoked, [rotated]), [], 'files that were rolled back revoke both')
})

void t.test("a leader's old files do not make a local token global again", async t => {
  const local = { ...token, local: true }
  t.strictSame(reduce(token, []), [token])
  t.strictSame(reduce(local, []), [local])
  t.strictSame(reduce(token, [permission(token, 'global')], [local]), [local])
})

void t.test("a leader's old files do not bring back a token's revoked secret", async t => {
  t.strictSame(reduce(token, [contentOf(token)], [], false), [])
})

void t.test("a leader's old files bring back a deleted role, and a link to it, only if the role denies", async t => {
  const role = { ...grants, kind: 'role', name: 'r', description: '', policies: ['p'] } as const
  const holder = { ...token, roles: ['r'] }
  const revoked = [permission(role), linkPermission(holder, 'role', 'r')]
  const withRule = (policy: string, gone = revoked) =>
    withoutRevoked([role, holder], { ...factsOf(gone), rulesOf: () => `key_prefix "" { policy = "${policy}" }` })
  t.strictSame(withRule('deny'), [role, holder])
  t.strictSame(withRule('read'), [token])
  t.strictSame(withRule('read', [permission(role)]), [token], 'no link to an absent role')
})

void t.test("a leader's old files bring back no binding rule of a deleted auth method", async t => {
  const method = { kind: 'auth-method', name: 'm' } as AclObject
  const rule = { kind: 'binding-rule', name: 'b', authMethod: 'm' } as AclObject
  t.strictSame(withoutRevoked([method, rule], factsOf([])), [method, rule])
  t.strictSame(withoutRevoked([method, rule], factsOf([permission(method)])), [])
})
