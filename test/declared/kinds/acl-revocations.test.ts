import t from 'tap'
import { contentOf, keyOf, permission, type AclObject } from '../../../src/declared/kinds/acl-permissions.js'
import { withoutRevoked } from '../../../src/declared/kinds/acl-revocations.js'

const common = { name: 'a', description: '', secretFile: '', secret: 'old' }
const scope = { node: '', nodePrefix: '', services: [], ephemeral: false, uses: 0 }
const grants = { policies: [], roles: [], serviceIdentities: [], nodeIdentities: [], templatedPolicies: [] }
const joinToken = { ...common, ...scope, kind: 'join-token', ca: '' } as const
const token = { ...common, ...grants, kind: 'token', accessor: '', local: false } as const

const reduce = (
  declared: AclObject,
  revoked: readonly bigint[],
  stored: readonly AclObject[] = [],
  hasDeclared = true,
) =>
  withoutRevoked([declared], {
    stored: new Map(stored.map(one => [keyOf(one), one])),
    isRevoked: one => revoked.includes(one),
    hasDeclared: () => hasDeclared,
    rulesOf: () => undefined,
    defaultPolicy: 'deny',
    isConflict: true,
    isUnconfirmed: false,
  })

void t.test("a leader's old files do not bring back a join token's revoked secret", async t => {
  const [revoked, rotated] = [[contentOf(joinToken)], { ...joinToken, secret: 'new' }]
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
