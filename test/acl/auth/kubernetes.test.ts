import t from 'tap'
import { assertSelector } from '../../../src/acl/auth/index.js'
import { EmptyArray } from '../../support/empty.js'
import { startIdentityServer } from './identity-server.js'
import { loginsWith, method, rule } from './setup.js'

const jwt = `${Buffer.from('{"alg":"RS256"}').toString('base64url')}.${Buffer.from('{"sub":"s"}').toString('base64url')}.c2ln`
const account = { authenticated: true, user: { username: 'system:serviceaccount:shop:web', uid: 'u-1' } }

void t.test('a Kubernetes login resolves the service account and applies its service name annotation', async t => {
  const cluster = await startIdentityServer(t)
  const closing = new AbortController()
  const config = method({ Host: `${cluster.url}/`, CACert: cluster.caCert, ServiceAccountJWT: jwt }, 'kubernetes')
  const { logins } = loginsWith(closing, config, [
    rule({ bindName: '${serviceaccount.name}', selector: 'serviceaccount.namespace == shop' }),
    rule({ bindType: 'node', bindName: '${serviceaccount.namespace}-${serviceaccount.uid}' }),
  ])
  const login = (bearer = jwt): Promise<unknown> => logins.login({ method: 'm', bearer, meta: {} })
  let annotations: Readonly<Record<string, string>> = {}
  let status: unknown = account
  cluster.reply = ({ path }) => ({
    text: JSON.stringify(path.endsWith('tokenreviews') ? { status } : { metadata: { annotations } }),
  })
  await logins.assertReachable(config)
  t.match(await login(), {
    serviceIdentities: [{ service: 'web', datacenters: EmptyArray }],
    nodeIdentities: [{ node: 'shop-u-1', datacenter: 'dc1' }],
  })
  t.match(cluster.requests, [
    { method: 'POST', path: '/apis/authentication.k8s.io/v1/tokenreviews', authorization: `Bearer ${jwt}` },
    { method: 'GET', path: '/api/v1/namespaces/shop/serviceaccounts/web', authorization: `Bearer ${jwt}` },
  ])
  t.match(JSON.parse(cluster.requests[0]?.body ?? ''), { kind: 'TokenReview', spec: { token: jwt } })
  annotations = { 'consul.hashicorp.com/service-name': 'storefront' }
  t.match(await login(), { serviceIdentities: [{ service: 'storefront', datacenters: EmptyArray }] })

  const rejections: readonly (readonly [unknown, string])[] = [
    [{ authenticated: false }, 'lookup failed: service account jwt not valid'],
    [{ authenticated: true, error: 'expired' }, 'lookup failed: expired'],
    [{ authenticated: true, user: { username: 'admin' } }, 'lookup failed: unexpected username format'],
    [
      { authenticated: true, user: { username: 'system:node:a:b' } },
      'lookup failed: username returned is not a service account',
    ],
    [
      { authenticated: true, user: { username: 'oidc:serviceaccount:shop:web' } },
      'lookup failed: username returned is not a service account',
    ],
  ]
  for (const [reviewStatus, message] of rejections) {
    status = reviewStatus
    await t.rejects(login(), { code: 'ACL_LOGIN_FAILED', message })
  }
  await t.rejects(login('junk'), {
    message: 'failed to parse and validate JWT: square/go-jose: compact JWS format must have three parts',
  })
  cluster.reply = () => ({ status: 500, text: '' })
  await t.rejects(login(), {
    message:
      'an error on the server ("unknown") has prevented the request from succeeding (post tokenreviews.authentication.k8s.io)',
  })
  cluster.reply = () => ({ status: 403, text: '{"message":"no rights"}' })
  await t.rejects(login(), { message: 'no rights', hint: /needs create on tokenreviews/ })
  cluster.reply = () => ({ text: 'not JSON' })
  await t.rejects(login(), /the response is not a JSON object/)
  cluster.reply = () => {
    closing.abort()
    return 'nothing'
  }
  await t.rejects(login(), { code: 'ACL_LOGIN_FAILED' }, 'shutdown aborts a pending login')
})

void t.test("a binding rule's selector is validated against the fields of its auth method type", t => {
  const invalid = (selector: string, type: 'jwt' | 'kubernetes', problem: string): void => {
    t.throws(
      () => {
        assertSelector(selector, { type })
      },
      { code: 'ACL_INVALID', message: `invalid Binding Rule: Selector is invalid: ${problem}` },
      selector,
    )
  }
  assertSelector('value.user == deploy and ops in list.groups', { type: 'jwt' })
  assertSelector('serviceaccount.namespace != default', { type: 'kubernetes' })
  invalid('value.a == b', 'kubernetes', 'Selector "value" is not valid')
  invalid('serviceaccount.pod == b', 'kubernetes', 'Selector "serviceaccount.pod" is not valid')
  invalid('serviceaccount.name == b', 'jwt', 'Selector "serviceaccount" is not valid')
  t.throws(() => {
    assertSelector('value.a ==', { type: 'jwt' })
  }, /^invalid Binding Rule: Selector is invalid: /)
  t.end()
})
