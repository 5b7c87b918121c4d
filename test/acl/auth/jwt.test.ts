import t, { type Test } from 'tap'
import type { JWTPayload } from 'jose'
import { assertIssuedClaims } from '../../../src/acl/auth/claims.js'
import { seconds } from '../../../src/lib/time/duration.js'
import { EmptyArray } from '../../support/empty.js'
import { keySet, signed, signingKey } from './signing.js'
import { startIdentityServer } from './identity-server.js'
import { loginsWith, method, now, rule } from './setup.js'

const rs256 = signingKey('RS256')
const good: JWTPayload = {
  iss: 'https://ci',
  aud: ['muster'],
  iat: now - 10,
  nbf: now - 10,
  exp: now + 600,
  user: 'ann',
}
const bounds = { BoundAudiences: ['muster'], BoundIssuer: 'https://ci' }

function stopping(t: Test): AbortController {
  const controller = new AbortController()
  t.teardown(() => {
    controller.abort()
  })
  return controller
}

void t.test('a JWT login succeeds if any configured RSA, EC or Ed25519 key verifies the signature', async t => {
  for (const algorithm of ['RS256', 'RS512', 'PS384', 'ES256', 'ES384', 'ES512', 'EdDSA']) {
    const key = signingKey(algorithm)
    const { logins } = loginsWith(stopping(t), method({ JWTValidationPubKeys: [rs256.pem, key.pem], ...bounds }))
    const bearer = await signed(good, key)
    t.match(await logins.login({ method: 'm', bearer, meta: {} }), { serviceIdentities: [{ service: 'web' }] })
    t.match(
      await logins.login({ method: 'm', bearer: `${await signed(good, rs256)}\n`, meta: { b: '2', a: '1' } }),
      { description: 'token created via login: {"a":"1","b":"2"}' },
      'the description has the login metadata, sorted by key',
    )
  }
})

void t.test("a malformed, unsigned, expired or wrongly signed JWT is rejected with Consul's message", async t => {
  const { logins } = loginsWith(stopping(t), method({ JWTValidationPubKeys: [rs256.pem], ...bounds }))
  const login = (bearer: string): Promise<unknown> => logins.login({ method: 'm', bearer, meta: {} })
  const validation = 'error validating claims: square/go-jose/jwt: validation failed, '
  const unsigned = `${Buffer.from('{"alg":"none"}').toString('base64url')}.${Buffer.from(JSON.stringify(good)).toString('base64url')}.`
  const texts: readonly (readonly [string, string])[] = [
    ['', 'missing jwt'],
    ['a.b', 'error parsing token: square/go-jose: compact JWS format must have three parts'],
    ['not.a.jwt', 'error parsing token: the header of the token is not JSON'],
    [unsigned, 'no known key successfully validated the token signature'],
    [await signed(good, signingKey('RS256')), 'no known key successfully validated the token signature'],
    [await signed(good, signingKey('ES256')), 'no known key successfully validated the token signature'],
    [await signed({ ...good, exp: now - 61 }, rs256), `${validation}token is expired (exp)`],
    [await signed({ ...good, nbf: now + 61 }, rs256), `${validation}token not valid yet (nbf)`],
    [await signed({ ...good, iat: now + 61 }, rs256), `${validation}token issued in the future (iat)`],
    [await signed({ ...good, iss: 'https://evil' }, rs256), `${validation}invalid issuer claim (iss)`],
    [
      await signed({ ...good, aud: 'other' }, rs256),
      'error validating claims: aud claim does not match any bound audience',
    ],
    [
      await signed({ iss: 'https://ci', aud: 'muster' }, rs256),
      'no issue time, notbefore, or expiration time encoded in token',
    ],
    ['x'.repeat(70_000), 'error parsing token: the token has 70000 bytes, at most 65536 are allowed'],
  ]
  for (const [bearer, message] of texts) await t.rejects(login(bearer), { code: 'ACL_LOGIN_FAILED', message })
  const hmac = `${Buffer.from('{"alg":"HS256"}').toString('base64url')}.e30.c2ln`
  await t.rejects(login(hmac), { message: 'no known key successfully validated the token signature' })
  await t.rejects(logins.login({ method: 'none', bearer: 'x', meta: {} }), {
    message: 'ACL not found: auth method "none" not found',
    status: 403,
  })
  await t.rejects(
    logins.login({ method: 'm', bearer: await signed(good, rs256), meta: { a: 'x'.repeat(5000) } }),
    /the Meta of the login has 5008 characters, at most 4096 are allowed/,
  )
})

void t.test('JWT login checks exp, nbf and iat with leeway, and rejects aud without BoundAudiences', async t => {
  const config = { JWTValidationPubKeys: [rs256.pem] }
  const strict = { ...config, ClockSkewLeeway: -1, ExpirationLeeway: 2e9, NotBeforeLeeway: 3e9 }
  const outcome = async (claims: JWTPayload, given: Readonly<Record<string, unknown>>): Promise<string> => {
    const { logins } = loginsWith(stopping(t), method(given))
    const bearer = await signed(claims, rs256)
    return logins.login({ method: 'm', bearer, meta: {} }).then(
      () => 'ok',
      (error: unknown) => (error instanceof Error ? (error.message.split(', ').at(-1) ?? '') : ''),
    )
  }
  const rows: readonly (readonly [JWTPayload, Readonly<Record<string, unknown>>, string])[] = [
    [good, config, 'error validating claims: audience claim found in JWT but no audiences are bound'],
    [{ exp: now + 10 }, config, 'ok'],
    [{ exp: now - 59 }, config, 'ok'],
    [{ nbf: now + 59 }, config, 'ok'],
    [{ exp: now - 1 }, strict, 'token is expired (exp)'],
    [{ exp: now + 2 }, strict, 'ok'],
    [{ exp: now + 4 }, strict, 'token not valid yet (nbf)'],
    [{ iat: now - 2 }, strict, 'ok'],
    [{ iat: now - 3 }, strict, 'token is expired (exp)'],
    [{ iat: now - 9, nbf: now - 1 }, strict, 'ok'],
    [{ iat: now - 149 }, config, 'ok'],
    [{ iat: now - 211 }, config, 'token is expired (exp)'],
    [{ exp: 'soon' as unknown as number }, config, "error parsing token: its claim 'exp' is not a number of seconds"],
  ]
  for (const [claims, given, wanted] of rows) t.equal(await outcome(claims, given), wanted, JSON.stringify(claims))
})

void t.test('JWT claims are mapped to the values and lists that binding rules use', async t => {
  const config = {
    JWTValidationPubKeys: [rs256.pem],
    ClaimMappings: { 'user': 'user', '/project/name': 'project', 'build': 'build', 'fine': 'fine', 'absent': 'absent' },
    ListClaimMappings: { 'groups': 'groups', 'user': 'users', '/deep/0/a~1b': 'deep' },
  }
  const claims = {
    exp: now + 60,
    user: 'Ann',
    project: { name: 'shop' },
    build: 42.9,
    fine: true,
    groups: ['ops', 7],
    deep: [{ 'a/b': ['x'] }],
  }
  const given = async (rules: readonly ReturnType<typeof rule>[], more: JWTPayload = {}): Promise<unknown> => {
    const { logins } = loginsWith(stopping(t), method(config), rules)
    return logins.login({ method: 'm', bearer: await signed({ ...claims, ...more }, rs256), meta: {} })
  }
  const selectors: readonly (readonly [string, boolean])[] = [
    ['value.user == Ann and ops in list.groups', true],
    ['"7" in list.groups and "Ann" in list.users', true],
    ['value.build == "42" and value.fine == "true"', true],
    ['value.project matches `^sh`', true],
    ['x in list.deep', true],
    ['value.absent == x', false],
    ['value.nobody_mapped_this != x', true],
    ['dev in list.groups', false],
    ['this is no selector', false],
  ]
  for (const [selector, isBound] of selectors) {
    const services = isBound ? [{ service: 'web', datacenters: EmptyArray }] : EmptyArray
    t.match(await given([rule({ selector })]), { serviceIdentities: services }, selector)
  }
  t.match(
    await given([
      rule({ bindName: '${value.project}-${value.user}' }),
      rule({ bindType: 'node', bindName: 'runner-${value.build}' }),
      rule({ bindType: 'role', bindName: 'Deployers' }),
      rule({ bindType: 'role', bindName: 'Deployers', selector: 'value.user == Ann' }),
      rule({ authMethod: 'another', bindName: 'never' }),
    ]),
    {
      roles: ['Deployers'],
      serviceIdentities: [{ service: 'shop-ann', datacenters: EmptyArray }],
      nodeIdentities: [{ node: 'runner-42', datacenter: 'dc1' }],
    },
  )
  await t.rejects(given([rule({ bindName: '${value.project}' })], { project: { name: 'Not Valid!' } }), {
    message: 'computed "service" bind name for bind target is invalid: "not valid!"',
  })
  await t.rejects(given([rule({ bindName: '${value.absent}' })]), {
    message: 'cannot compute "service" bind name for bind target: 1:3: unknown variable accessed: value.absent',
  })
  await t.rejects(given([], { user: { a: 1 } }), {
    message: "error converting claim 'user' to string from unknown type map[string]interface {}",
  })
})

void t.test('a JWKS is cached, and fetched again for an unknown key or after it has aged', async t => {
  const provider = await startIdentityServer(t)
  const first = signingKey('RS256')
  const second = signingKey('ES256')
  provider.reply = () => ({ status: 500, text: 'broken' })
  const config = { JWKSURL: `${provider.url}/keys`, JWKSCACert: provider.caCert }
  const { logins, clock } = loginsWith(stopping(t), method(config))
  await t.rejects(logins.assertReachable(method(config)), {
    code: 'ACL_INVALID',
    message:
      'Invalid Auth Method: error checking JWKSURL: fetching keys oidc: get keys failed: 500 Internal Server Error broken',
  })
  const set = await keySet(['k1', first])
  provider.reply = () => ({ text: set })
  await logins.assertReachable(method(config))
  const login = async (key: typeof first, kid?: string): Promise<unknown> =>
    logins.login({ method: 'm', bearer: await signed({ exp: now + 9 }, key, kid), meta: {} })
  await login(first, 'k1')
  await login(first)
  t.equal(provider.requests.length, 2, 'known keys cause no fetch')
  const unknown = { message: 'error verifying token: failed to verify id token signature' }
  await t.rejects(login(second, 'k2'), unknown)
  t.equal(provider.requests.length, 2, 'at most one fetch per second')
  await clock.advance(1000)
  await t.rejects(login(second, 'k2'), unknown)
  t.equal(provider.requests.length, 3)
  const both = await keySet(['k1', first], ['k2', second])
  provider.reply = () => ({ text: both })
  await clock.advance(1000)
  await Promise.all([login(second, 'k2'), login(first, 'k1')])
  t.equal(provider.requests.length, 4)
  await clock.advance(11 * 60_000)
  provider.reply = () => ({ status: 503, text: '' })
  const late = await signed({ exp: now + 700 }, first, 'k1')
  await logins.login({ method: 'm', bearer: late, meta: {} })
  t.equal(provider.requests.length, 5, 'expired keys are fetched again, and stay in use if that fails')
})

void t.test('a JWKS response is rejected if it is too large, not JSON, or from an untrusted server', async t => {
  const provider = await startIdentityServer(t)
  const stranger = await startIdentityServer(t)
  const config = (caCert: string) => method({ JWKSURL: `${provider.url}/keys`, JWKSCACert: caCert })
  const { logins } = loginsWith(stopping(t), config(provider.caCert))
  provider.reply = () => ({ text: `{"keys":[],"padding":"${'x'.repeat(2 << 20)}"}` })
  await t.rejects(logins.assertReachable(config(provider.caCert)), /the response is larger than 1048576 bytes/)
  provider.reply = () => ({ text: 'hello' })
  await t.rejects(logins.assertReachable(config(provider.caCert)), /failed to decode keys: it is not JSON: hello/)
  await t.rejects(logins.assertReachable(config(stranger.caCert)), /certificate/)
  const bearer = await signed({ exp: now + 9 }, rs256)
  await t.rejects(logins.login({ method: 'm', bearer, meta: {} }), /^error verifying token: fetching keys oidc: failed/)
})

void t.test('OIDC discovery verifies the issuer and accepts only the configured algorithms', async t => {
  const provider = await startIdentityServer(t)
  const es = signingKey('ES256')
  const rs = rs256
  const set = await keySet(['e', es], ['r', rs])
  let issuer = provider.url
  provider.reply = ({ path }) =>
    path === '/.well-known/openid-configuration'
      ? { text: JSON.stringify({ issuer, jwks_uri: `${provider.url}/keys` }) }
      : { text: set }
  const config = { OIDCDiscoveryURL: provider.url, OIDCDiscoveryCACert: provider.caCert }
  const { logins } = loginsWith(stopping(t), method(config))
  await logins.assertReachable(method(config))
  const login = async (claims: JWTPayload, key = rs): Promise<unknown> =>
    logins.login({ method: 'm', bearer: await signed({ exp: now + 9, iss: issuer, ...claims }, key), meta: {} })
  await login({ aud: 'anybody' })
  await t.rejects(login({}, es), /unsupported algorithm, expected \["RS256"\] got "ES256"/)
  await t.rejects(login({}, signingKey('RS256')), /failed to verify id token signature/)
  await t.rejects(login({ iss: 'https://evil' }), /issued by a different provider/)
  await t.rejects(login({ exp: now - 100 }), /token is expired/)
  issuer = 'https://somebody-else'
  await t.rejects(
    logins.assertReachable(method(config)),
    /Invalid Auth Method: error checking OIDCDiscoveryURL: oidc: issuer did not match/,
  )
})

void t.test('a login gets nothing from the binding rules of another auth method', async t => {
  const rules = [rule(), rule({ id: 'other', authMethod: 'other', bindName: 'db' })]
  const { logins } = loginsWith(stopping(t), method({ JWTValidationPubKeys: [rs256.pem], ...bounds }), rules)
  const { serviceIdentities } = await logins.login({ method: 'm', bearer: await signed(good, rs256), meta: {} })
  t.strictSame(
    serviceIdentities.map(({ service }) => service),
    ['web'],
  )
})

void t.test("an OIDC provider's token for another audience is rejected", async t => {
  const times = { clockSkewLeeway: seconds(0), expirationLeeway: seconds(0), notBeforeLeeway: seconds(0) }
  const check = (audience: string) =>
    assertIssuedClaims.bind(
      undefined,
      good,
      { ...times, boundIssuer: '', boundAudiences: [audience] },
      'https://ci',
      now * 1000,
    )
  t.doesNotThrow(check('muster'))
  t.throws(check('another'), /audience/)
})

void t.test('a JWKS key that is for encryption verifies no token, and malformed entries are skipped', async t => {
  const provider = await startIdentityServer(t)
  const key = signingKey('ES256')
  const jwk = key.publicKey.export({ format: 'jwk' })
  const keys = [null, { kty: 'oct', k: 'c2ln' }, { ...jwk, kid: 'enc', use: 'enc' }, { ...jwk, kid: 'sig' }]
  provider.reply = () => ({ text: JSON.stringify({ keys }) })
  const { logins } = loginsWith(stopping(t), method({ JWKSURL: `${provider.url}/keys`, JWKSCACert: provider.caCert }))
  const login = async (kid: string): Promise<unknown> =>
    logins.login({ method: 'm', bearer: await signed({ exp: now + 9 }, key, kid), meta: {} })
  await t.resolves(login('sig'))
  await t.rejects(login('enc'), /failed to verify id token signature/)
})
