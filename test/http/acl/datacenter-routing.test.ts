import t, { type Test } from 'tap'
import { createLoginToken, initializeAcls, setAuthMethod } from '../../../src/acl/store/index.js'
import { addPolicy, addRole, addToken, ids, methodRequest, now, run } from '../../acl/store/requests.js'
import { serve } from '../support/serve.js'
import { settingsWith } from '../support/settings.js'

const secret = '5c0b6b1e-1c0d-4f4e-9a52-6a0f5a3d0002'
const noMethods = 'Token replication is required for auth methods to function'

/** Starts a secondary datacenter. Its fake primary echoes each forwarded request. */
async function secondary(t: Test, enableTokenReplication: boolean) {
  const served = await serve(
    t,
    {
      datacenter: 'dc2',
      primaryDatacenter: 'dc1',
      acl: { ...settingsWith().acl, enabled: true, enableTokenReplication },
    },
    {
      acl: true,
      forward: {
        datacenter: name => ({
          proxy: (request, response, { target = '', body } = {}) => {
            response.end(`${name} was asked: ${request.method} ${target} ${body?.toString() ?? ''}`.trimEnd())
            return Promise.resolve(true)
          },
          request: () => Promise.resolve(undefined),
        }),
      },
    },
  )
  const { catalog } = served
  await run(catalog, initializeAcls({ now, initial: { accessor: ids().accessor, secret } }))
  await addRole(catalog, 'crew')
  await run(catalog, setAuthMethod(methodRequest({ name: 'door' }), 'first'))
  const login = {
    ...ids(),
    method: 'door',
    description: '',
    roles: ['crew'],
    serviceIdentities: [],
    nodeIdentities: [],
    policies: [],
    templatedPolicies: [],
  }
  await run(catalog, createLoginToken(login, login, now))
  const policy = await addPolicy(catalog, 'ops')
  const local = await addToken(catalog, { local: true })
  const global = await addToken(catalog)
  const send = async (request: string, token = secret) => {
    const [method = '', path = '', ...body] = request.split(' ')
    const reply = await served.get(`/v1/acl/${path}`, {
      method,
      headers: { 'X-Consul-Token': token },
      ...(body.length > 0 && { body: body.join(' ') }),
    })
    return reply.body
  }
  return { send, policy, local: local.accessor, global: global.accessor, login: login.secret }
}

void t.test('a secondary datacenter forwards global ACL writes to the primary, and applies local writes', async t => {
  const { send, policy, local, global, login } = await secondary(t, true)
  const there = [
    'PUT policy {"Name":"web"}',
    `PUT policy/${policy} {"Name":"web"}`,
    `DELETE policy/${policy}`,
    'PUT role {"Name":"web"}',
    'PUT token {}',
    `PUT token/${global} {}`,
    `PUT token/${global}/clone {}`,
    `DELETE token/${global}`,
    'PUT create {}',
    'PUT bootstrap',
  ]
  for (const request of there) {
    const [method = '', path = '', body = ''] = request.split(' ')
    t.equal(await send(request), `dc1 was asked: ${method} /v1/acl/${path} ${body}`.trimEnd())
  }
  t.equal(await send('DELETE policy/x?dc=dc2&a=b'), 'dc1 was asked: DELETE /v1/acl/policy/x?a=b&dc=dc1')
  const here: readonly (readonly [string, RegExp])[] = [
    ['GET policies', /"ops"/],
    ['GET tokens', new RegExp(global)],
    ['GET token/self', /"Master Token"/],
    ['PUT token {"Local":true}', /"Local":true/],
    ['PUT token nonsense', /decoding failed/],
    [`PUT token/${local} {"Local":true,"Description":"mine"}`, /"mine"/],
    [`PUT token/${local}/clone {}`, /"mine"/],
    [`DELETE token/${local}`, /^true$/],
    ['GET auth-methods', /"door"/],
    ['PUT binding-rule {"AuthMethod":"door","BindType":"service","BindName":"web"}', /"AuthMethod":"door"/],
    [
      'PUT auth-method {"Name":"wide","Type":"jwt","TokenLocality":"global"}',
      /^Invalid Auth Method: TokenLocality 'global' can only be used in the primary datacenter$/,
    ],
  ]
  for (const [request, expected] of here) t.match(await send(request), expected, request)
  t.equal(await send('POST logout', login), 'true')
})

void t.test('a secondary datacenter without token replication forwards or rejects ACL token requests', async t => {
  const { send, policy, global } = await secondary(t, false)
  for (const request of ['GET tokens', 'GET token/self', `GET token/${global}`, `DELETE policy/${policy}`])
    t.equal(await send(request), `dc1 was asked: ${request.replace(' ', ' /v1/acl/')}`)
  t.equal(await send('PUT token {"Local":true}'), 'Local tokens are disabled')
  for (const request of ['GET auth-methods', 'PUT auth-method {}', 'GET binding-rules', 'POST login {}', 'POST logout'])
    t.equal(await send(request, 'unknown'), noMethods, request)
})
