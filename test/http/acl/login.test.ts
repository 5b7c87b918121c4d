import t from 'tap'
import { signed, signingKey } from '../../acl/auth/signing.js'
import { serveAcl } from './served.js'

void t.test('/v1/acl/login creates an expiring token for a JWT, and /v1/acl/logout deletes the token', async t => {
  const { ok, call } = await serveAcl(t)
  const key = signingKey('ES256')
  const method = await ok('PUT', '/v1/acl/auth-method', {
    Name: 'ci',
    Type: 'jwt',
    MaxTokenTTL: '90m',
    Config: { JWTValidationPubKeys: [key.pem], ClaimMappings: { user: 'user' } },
  })
  t.match(method, { MaxTokenTTL: '1h30m0s', Name: 'ci', Type: 'jwt', Config: { ClaimMappings: { user: 'user' } } })
  t.match(await ok('GET', '/v1/acl/auth-methods'), [{ Name: 'ci', Config: undefined }])
  const rule = { AuthMethod: 'ci', BindType: 'service', BindName: '${value.user}', Selector: 'value.user != root' }
  const { ID: id } = await ok('PUT', '/v1/acl/binding-rule', rule)
  t.match(await ok('GET', '/v1/acl/binding-rules?authmethod=ci'), [{ ...rule, ID: id }])
  t.match(await call('PUT', `/v1/acl/binding-rule/${id}`, { ...rule, Selector: 'nope == x' }), {
    status: 500,
    body: 'invalid Binding Rule: Selector is invalid: Selector "nope" is not valid',
  })
  t.match(
    await call('PUT', '/v1/acl/auth-method', { Name: 'x', Type: 'jwt', Config: { JWKSURL: 'http://127.0.0.1:1' } }),
    {
      status: 500,
      body: /^Invalid Auth Method: error checking JWKSURL: /,
    },
  )
  const exp = Math.floor(Date.now() / 1000) + 60
  const login = async (user: string) =>
    call(
      'POST',
      '/v1/acl/login',
      { AuthMethod: 'ci', BearerToken: await signed({ exp, user }, key), Meta: { a: 'b' } },
      '',
    )
  t.match(await login('root'), { status: 403, body: 'Permission denied' })
  const reply = await login('Web')
  const token = reply.json() as Readonly<Record<string, string>>
  t.match(token, {
    Description: 'token created via login: {"a":"b"}',
    ServiceIdentities: [{ ServiceName: 'web' }],
    Local: true,
    AuthMethod: 'ci',
    ExpirationTime: /T/,
  })
  t.match(await ok('GET', '/v1/acl/tokens?authmethod=ci'), [{ AccessorID: token.AccessorID }])
  t.equal((await call('POST', '/v1/acl/logout', undefined, token.SecretID)).body, 'true')
  t.match(await call('POST', '/v1/acl/logout', undefined, token.SecretID), { status: 403, body: 'ACL not found' })
  const another = (await login('web')).json() as typeof token
  t.equal((await call('DELETE', '/v1/acl/auth-method/ci')).body, 'true')
  t.match(
    await call('GET', '/v1/acl/token/self', undefined, another.SecretID),
    { status: 403 },
    'deleting the auth method invalidates its tokens',
  )
  t.strictSame(await ok('GET', '/v1/acl/binding-rules'), [])
})
