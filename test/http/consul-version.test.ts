import t from 'tap'
import { upstreamRoute } from '../../src/cluster/index.js'
import { createRpcClient } from '../../src/cluster/rpc/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { consulVersionNames } from '../../src/consul-version.js'
import { signingKey } from '../acl/auth/signing.js'
import { master, serveAcl } from './acl/served.js'
import type { Reply } from './support/send-request.js'
import { FakeOperator } from './support/fake-operator.js'
import { serve } from './support/serve.js'
import { client, server } from './support/server-and-client.js'

const shown = ({ status, body }: Reply): string => `${status} ${body}`.trim()
const absent = '11111111-2222-4333-8444-555555555555'
const unknown = (kind: string): string =>
  `404 Unknown ${kind} ID "x". Ensure that the ${kind} ID is passed, not the ${kind} name.`
const reads = (count: number) => Array.from({ length: count }, () => ({ KV: { Verb: 'get-tree', Key: 'k' } }))
const method = { Name: 'm', Type: 'jwt', Config: { JWTValidationPubKeys: [signingKey('ES256').pem] } }

/** A request, and the prefix of its status and body under each version. */
type Row = readonly [request: string, v110: string, v121: string, body?: unknown]

const rows: readonly Row[] = [
  ['PUT /v1/agent/service/deregister/x', '500 Unknown service "x"', unknown('service')],
  ['PUT /v1/agent/service/maintenance/x?enable=true', '500 Unknown service "x"', unknown('service')],
  ...['deregister', 'pass', 'warn', 'fail'].map((verb): Row => [
    `PUT /v1/agent/check/${verb}/x`,
    '500 Unknown check "x"',
    unknown('check'),
  ]),
  ['PUT /v1/agent/check/update/x', '500 Unknown check "x"', unknown('check'), { Status: 'passing' }],
  ...[absent, 'name/x'].map((id): Row => [
    `GET /v1/acl/policy/${id}`,
    '403 ACL not found',
    '404 Requested policy does not exist: ACL not found',
  ]),
  [`GET /v1/acl/token/${absent}`, '403 ACL not found', '403 token does not exist: ACL not found'],
  ...['role', 'binding rule', 'auth method'].map((kind): Row => [
    `GET /v1/acl/${kind.replace(' ', '-')}/${absent}`,
    '404',
    `404 Requested ${kind} does not exist: ACL not found`,
  ]),
  ...['token', 'policy', 'role', 'binding rule', 'auth method'].map((kind): Row => [
    `DELETE /v1/acl/${kind.replace(' ', '-')}/${absent}`,
    '200 true',
    `404 Cannot find ${kind} to delete`,
  ]),
  [
    'PUT /v1/catalog/register',
    '500 Must provide service name',
    '500 Must provide service name (Service.Service)',
    { Node: 'a', Address: 'a', Service: {} },
  ],
  [
    'GET /v1/acl/tokens?policy=a&role=b',
    '500 can only filter by one of policy, role, or',
    '500 can only filter by one of policy, role, serviceName,',
  ],
  ['GET /v1/session/info/none', '500 failed session lookup', '200 []'],
  [`GET /v1/session/info/${'x'.repeat(5000)}?index=1&wait=1ms`, '500 failed session lookup', '200 []'],
  ['PUT /v1/session/renew/none', '500 failed session lookup', "404 Session id 'none' not found"],
  ['PUT /v1/session/destroy/none', '500 failed session lookup', '200 true'],
  [
    'PUT /v1/kv/a?acquire=none',
    '500 raft apply failed: failed session lookup',
    '500 raft apply failed: invalid session "none"',
  ],
  [
    'PUT /v1/txn',
    '409 {"Results":null,"Errors":[{"OpIndex":0,"What":"failed session lookup',
    '409 {"Results":null,"Errors":[{"OpIndex":0,"What":"invalid session',
    [{ KV: { Verb: 'lock', Key: 'a', Session: 'none' } }],
  ],
  ['GET /v1/nope', '404', '404 Invalid URL path: not a recognized HTTP API endpoint'],
  ['GET /nope', '404', '404 Invalid URL path: if attempting'],
  ['PUT /v1/txn', '413 Transaction contains too many operations (128 > 64)', '200', reads(128)],
  ['PUT /v1/txn', '413', '413 Transaction contains too many operations (129 > 128)', reads(129)],
  ['PUT /v1/acl/token', '500 ExpirationTime cannot be more than 24h0m0s', '200', { ExpirationTTL: '87600h' }],
  ['PUT /v1/acl/token', '400', '400', { ExpirationTTL: 1e300 }],
  [
    'PUT /v1/acl/auth-method',
    '500 MaxTokenTTL 48h0m0s cannot be more than 24h0m0s',
    '200',
    { ...method, MaxTokenTTL: '48h' },
  ],
  [
    'PUT /v1/acl/binding-rule',
    '500 Invalid Binding Rule: unknown BindType "policy"',
    '200',
    { AuthMethod: 'm', BindType: 'policy', BindName: 'p' },
  ],
]

for (const [column, consulVersion] of consulVersionNames.entries())
  void t.test(`with consul_version ${consulVersion}, API errors and limits match that Consul release`, async t => {
    const { call } = await serveAcl(t, { consulVersion })
    for (const [request, v110, v121, body] of rows) {
      const [method = '', path = ''] = request.split(' ')
      const expected = column === 0 ? v110 : v121
      t.equal(shown(await call(method, path, body)).slice(0, expected.length), expected, request)
    }
  })

void t.test('templated-policy variables are spelled "Name" with consul_version 1.10 and "name" with 1.21', async t => {
  for (const [consulVersion, key] of [
    ['1.10', 'Name'],
    ['1.21', 'name'],
  ] as const) {
    const { call, ok } = await serveAcl(t, { consulVersion })
    const TemplatedPolicies = [{ TemplateName: 'builtin/service', TemplateVariables: { NAME: 'web' } }]
    const rule = {
      AuthMethod: 'm',
      BindType: 'templated-policy',
      BindName: 'builtin/service',
      BindVars: { NAME: 'web' },
    }
    await ok('PUT', '/v1/acl/auth-method', method)
    const objects = { 'token': { TemplatedPolicies }, 'role': { Name: 'r', TemplatedPolicies }, 'binding-rule': rule }
    for (const [kind, object] of Object.entries(objects)) {
      const created = await ok('PUT', `/v1/acl/${kind}`, object)
      const path = `/v1/acl/${kind}/${created.AccessorID ?? created.ID}`
      const replies = [await call('GET', path), await call('PUT', path, created), await call('GET', `/v1/acl/${kind}s`)]
      for (const body of [JSON.stringify(created), ...replies.map(shown)]) t.match(body, `:{"${key}":"web"}`, kind)
    }
  }
})

void t.test('consul_version 1.10 sorts the identities of tokens and roles, and 1.21 retains their order', async t => {
  const inOrder = (names: readonly string[]) => ({
    ServiceIdentities: names.map(ServiceName => ({ ServiceName, Datacenters: names })),
    NodeIdentities: names.map(NodeName => ({ NodeName, Datacenter: 'dc1' })),
    TemplatedPolicies: [{ TemplateName: 'builtin/nomad-server' }, { TemplateName: 'builtin/dns' }],
  })
  for (const [consulVersion, order] of [
    ['1.10', 'a b'],
    ['1.21', 'b a'],
  ] as const) {
    const { ok } = await serveAcl(t, { consulVersion })
    t.match(await ok('PUT', '/v1/acl/token', inOrder(['b', 'a'])), inOrder(order.split(' ')))
    t.match(await ok('PUT', '/v1/acl/role', { Name: 'r', ...inOrder(['b', 'a']) }), inOrder(order.split(' ')))
  }
})

void t.test('consul_version 1.21 rejects unknown service and check IDs even when ACLs are disabled', async t => {
  const { put } = await serve(t, { consulVersion: '1.21' })
  t.equal(shown(await put('/v1/agent/service/deregister/x')), unknown('service'))
  t.equal(shown(await put('/v1/agent/service/maintenance/x?enable=true')), unknown('service'))
  t.equal(shown(await put('/v1/agent/check/deregister/x')), unknown('check'))
  t.equal(
    shown(await put('/v1/agent/check/register', { Name: 'c', TTL: '1m', ServiceID: 'x' })),
    '404 ServiceID "x" does not exist',
  )
})

void t.test('with consul_version 1.21, ACL denials name the missing permission but hide unreadable names', async t => {
  const { call, ok } = await serveAcl(t, { consulVersion: '1.21' })
  const { AccessorID, SecretID } = await ok('PUT', '/v1/acl/token', {})
  const lacks = `Permission denied: token with AccessorID '${AccessorID}' lacks permission`
  t.equal(shown(await call('PUT', '/v1/kv/a', '', SecretID)), `403 ${lacks} 'key:write' on "a"`)
  t.equal(shown(await call('GET', '/v1/operator/keyring', undefined, SecretID)), `403 ${lacks} 'keyring:read'`)
  t.equal(
    shown(await call('GET', '/v1/acl/tokens', undefined, '')),
    "403 Permission denied: anonymous token lacks permission 'acl:read'. The anonymous token is used implicitly when a request does not specify a token.",
  )
  await call('PUT', '/v1/agent/service/register', { ID: 'one', Name: 'secret' })
  await ok('PUT', '/v1/catalog/register', { Node: 'a', Address: 'a', Service: { ID: 'one', Service: 'secret' } })
  t.equal(
    shown(await call('PUT', '/v1/agent/service/deregister/one', undefined, SecretID)),
    `403 ${lacks} 'service:write'`,
  )
  const operations = [
    { KV: { Verb: 'set', Key: 'a' } },
    { Service: { Verb: 'delete', Node: 'a', Service: { ID: 'one' } } },
  ]
  t.strictSame((await call('PUT', '/v1/txn', operations, SecretID)).json(), {
    Results: null,
    Errors: [
      { OpIndex: 0, What: `${lacks} 'key:write' on "a"` },
      { OpIndex: 1, What: `${lacks} 'service:write'` },
    ],
  })
})

void t.test('consul_version 1.21 reports that the ACL system is not bootstrapped yet', async t => {
  const { call, ok } = await serveAcl(t, { consulVersion: '1.21' }, false)
  t.match(shown(await call('GET', '/v1/acl/tokens')), /^403 ACL system must be bootstrapped .*: ACL not found$/)
  await ok('PUT', '/v1/acl/bootstrap', undefined, '')
  t.equal(shown(await call('GET', '/v1/acl/tokens', undefined, master)), '403 ACL not found')
})

void t.test('the agent reports the Consul version that consul_version selects', async t => {
  const old = await serve(t)
  const current = await serve(t, { consulVersion: '1.21' })
  for (const { membership } of [old, current]) {
    membership.operator = new FakeOperator()
    membership.list = membership.list.map(member => ({ ...member, tags: { build: '1.10.0:0.2.0' } }))
  }
  t.matchStrict((await old.get('/v1/agent/self')).json(), {
    Config: { Version: '1.10.0', Revision: /^$/, BuildDate: undefined },
    Meta: { 'consul-version': undefined },
  })
  t.match((await current.get('/v1/agent/self')).json(), {
    Config: { Version: '1.21.0', Revision: /\d/, BuildDate: /^\d{4}-.*Z$/ },
    DebugConfig: { Version: '1.21.0' },
    Member: { Tags: { build: /^1\.21\.0:/ } },
    Meta: { 'rack': 'r1', 'consul-version': '1.21.0' },
  })
  t.match((await current.get('/v1/agent/members')).json(), [{ Tags: { build: /^1\.21\.0:/ } }])
  t.match((await old.get('/v1/agent/version')).json(), {
    HumanVersion: '1.10.0',
    SHA: String,
    BuildDate: String,
    FIPS: String,
  })
  t.match((await current.get('/v1/agent/version')).json(), { HumanVersion: '1.21.0' })
  t.notMatch((await old.get('/v1/operator/raft/configuration')).body, 'LastIndex')
  t.match((await current.get('/v1/operator/raft/configuration')).body, /"LastIndex":[1-9]/)
  const harness = await serve(t, { consulVersion: '1.21', version: '9.9.9' })
  t.match((await harness.get('/v1/agent/self')).json(), { Meta: { 'consul-version': '9.9.9' } })
})

void t.test('a request is served with the consul_version of the agent that first receives it', async t => {
  const upstream = await server(t)
  const old = await client(t, [upstream.address])
  const current = await client(t, [upstream.address], { consulVersion: '1.21' })
  const headers = { 'muster-consul-version': '1.21' }
  const statuses = () =>
    Promise.all([upstream, old, current].map(async ({ put }) => (await put('/v1/txn', reads(100), { headers })).status))
  t.strictSame(await statuses(), [413, 413, 200])
  upstream.server.update({ ...upstream.settings, consulVersion: '1.21' })
  t.strictSame(await statuses(), [200, 413, 200])
})

void t.test("a request forwarded to another datacenter retains the client agent's consul_version", async t => {
  const remote = await server(t, 0, {}, { datacenter: 'dc2' })
  const rpc = createRpcClient({ clock: systemClock })
  t.teardown(() => {
    rpc.close()
  })
  const route = upstreamRoute(rpc, { addresses: () => [remote.address] })
  const local = await server(t, 0, { forward: { datacenter: () => route } })
  const current = await client(t, [local.address], { consulVersion: '1.21' })
  t.equal((await local.put('/v1/txn?dc=dc2', reads(100))).status, 413)
  t.equal((await current.put('/v1/txn?dc=dc2', reads(100))).status, 200)
  t.equal(remote.forwarded().length, 2)
})
