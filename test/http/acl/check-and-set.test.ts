import t from 'tap'
import { signingKey } from '../../acl/auth/signing.js'
import { serveAcl } from './served.js'

const method = { Name: 'ci', Type: 'jwt', Config: { JWTValidationPubKeys: [signingKey('ES256').pem] } }

const kinds = [
  ['token', 'AccessorID', {}],
  ['policy', 'ID', { Name: 'web', Rules: 'acl = "read"' }],
  ['role', 'ID', { Name: 'web' }],
  ['auth-method', 'Name', { ...method, Name: 'other' }],
  ['binding-rule', 'ID', { AuthMethod: 'ci', BindType: 'role', BindName: 'web' }],
] as const

for (const [kind, idField, fields] of kinds) {
  void t.test(`an update or a deletion of an ACL ${kind} with cas requires its current version`, async t => {
    const { ok, call } = await serveAcl(t)
    await ok('PUT', '/v1/acl/auth-method', method)
    const first = await ok('PUT', `/v1/acl/${kind}`, fields)
    const path = `/v1/acl/${kind}/${first[idField]}`
    // The hash is not escaped, as in a command line with curl.
    const at = ({ Hash, ModifyIndex }: typeof first): string => `${path}?cas=${Hash ?? ModifyIndex}`
    const updates = await Promise.all(['a', 'b'].map(Description => call('PUT', at(first), { ...first, Description })))
    t.strictSame(updates.map(({ status }) => status).sort(), [200, 409], 'one of two concurrent updates wins')
    const second = await ok('GET', path)
    t.strictSame(second, updates.find(({ status }) => status === 200)?.json())
    t.match(await call('DELETE', at(first)), { status: 409, body: /has been changed$/ })
    await ok('DELETE', at(second))
    t.match(await call('PUT', at(second), second), { status: 409, body: /has been deleted$/ })
  })
}

void t.test('an auth method that is created with cas=0 replaces no other', async t => {
  const { ok, call } = await serveAcl(t)
  const created = await ok('PUT', '/v1/acl/auth-method?cas=0', method)
  const again = await call('PUT', '/v1/acl/auth-method?cas=0', { ...method, Name: 'CI', Description: 'new' })
  t.match(again, { status: 409, body: 'the auth method already exists' })
  t.strictSame(await ok('GET', '/v1/acl/auth-method/ci'), created)
})
