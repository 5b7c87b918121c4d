import t from 'tap'
import { master, serveAcl } from './served.js'

type Fields = Readonly<Record<string, unknown>>
const nobody = '11111111-2222-3333-4444-555555555555'

void t.test('an ACL token reads back as written, and its secret is visible only with acl:write', async t => {
  const { ok, call } = await serveAcl(t)
  await ok('PUT', '/v1/acl/policy', { Name: 'reader', Rules: 'acl = "read"' })
  const role = await ok('PUT', '/v1/acl/role', { Name: 'crew', Policies: [{ Name: 'reader' }] })
  const token = await ok('PUT', '/v1/acl/token', {
    Description: 'd',
    Policies: [{ Name: 'reader' }],
    Roles: [{ ID: role.ID }],
    ServiceIdentities: [{ ServiceName: 'web' }, { ServiceName: 'db', Datacenters: ['dc1'] }],
    NodeIdentities: [{ NodeName: 'n1', Datacenter: 'dc1' }],
    TemplatedPolicies: [{ TemplateName: 'builtin/service', TemplateVariables: { Name: 'api' } }],
    ExpirationTTL: '1h',
  })
  const path = `/v1/acl/token/${token.AccessorID}`
  t.match(token, {
    Description: 'd',
    Policies: [{ Name: 'reader' }],
    Roles: [{ ID: role.ID, Name: 'crew' }],
    ServiceIdentities: [{ ServiceName: 'db', Datacenters: ['dc1'] }, { ServiceName: 'web' }],
    NodeIdentities: [{ NodeName: 'n1', Datacenter: 'dc1' }],
    TemplatedPolicies: [{ TemplateName: 'builtin/service', TemplateVariables: { Name: 'api' } }],
    Local: false,
    ExpirationTime: /^20\d\d-/,
    Hash: /^.{44}$/,
  })
  t.strictSame(await ok('GET', path), token)
  const hidden = { ...token, SecretID: '<hidden>' }
  t.strictSame(await ok('GET', path, undefined, token.SecretID), hidden, 'a reader sees no secrets')
  t.strictSame(await ok('GET', `${path}?token=${token.SecretID}`), hidden, '?token overrides the header')
  t.strictSame(await ok('GET', '/v1/acl/token/self', undefined, token.SecretID), token, 'a token sees its own secret')
  t.strictSame(await ok<Fields[]>('GET', `/v1/acl/tokens?role=${role.ID}`, undefined, token.SecretID), [hidden])
  t.equal((await ok<Fields[]>('GET', '/v1/acl/tokens')).length, 3)
  t.strictSame(await ok('PUT', path, token), token, 'what was read may be written again')
  t.match(await ok('GET', `${path}?expanded=true`), {
    ExpandedPolicies: [{ Name: 'reader', Rules: 'acl = "read"' }],
    ExpandedRoles: [{ Name: 'crew' }],
    AgentACLDefaultPolicy: 'deny',
    AgentACLDownPolicy: 'extend-cache',
    ResolvedByAgent: 'n1',
  })
  t.match(await ok('PUT', `${path}/clone`, { Description: 'copy' }), { Description: 'copy', Roles: [{ Name: 'crew' }] })
  t.equal((await call('DELETE', path)).body, 'true')
  t.match(await call('GET', path), { status: 403, body: 'ACL not found' })
})

void t.test('a misspelled ACL rule is accepted with a warning, as in Consul', async t => {
  const { call } = await serveAcl(t)
  const { status, headers } = await call('PUT', '/v1/acl/policy', { Name: 'a', Rules: 'kye "a" { policy = "read" }' })
  t.equal(status, 200)
  t.match(headers['x-muster-warning'], /^1:1: "kye" .*Did you mean "key"\?$/)
  const right = await call('PUT', '/v1/acl/policy', { Name: 'b', Rules: 'key "a" { policy = "read" }' })
  t.equal(right.headers['x-muster-warning'], undefined)
})

void t.test('invalid or unauthorized ACL requests get the expected status and message', async t => {
  const { ok, call } = await serveAcl(t)
  const { ID: role } = await ok('PUT', '/v1/acl/role', { Name: 'crew' })
  const rows: readonly (readonly [string, string, unknown, number, string | RegExp, string?])[] = [
    ['GET', '/v1/acl/tokens', undefined, 403, 'Permission denied', ''],
    ['GET', '/v1/acl/token/self', undefined, 403, 'ACL not found', ''],
    ['GET', '/v1/acl/policies', undefined, 403, 'ACL not found', nobody],
    ['GET', '/v1/acl/policies', undefined, 500, 'Cannot resolve root ACL', 'allow'],
    ['PUT', '/v1/acl/token', '{', 400, /^Bad request: Token decoding failed: /],
    ['PUT', '/v1/acl/token', { Nope: 1 }, 400, /^Bad request: Token decoding failed: json: unknown field "Nope"/],
    [
      'PUT',
      '/v1/acl/token',
      { ExpirationTTL: 'soon' },
      400,
      'Bad request: Token decoding failed: time: invalid duration "soon"',
    ],
    ['PUT', '/v1/acl/token', { ExpirationTime: 'soon' }, 400, /^Bad request: Token decoding failed: ExpirationTime/],
    ['PUT', `/v1/acl/token/${nobody}`, { AccessorID: master }, 400, /do not match$/],
    ['PUT', `/v1/acl/token/${nobody}`, {}, 500, `Cannot find token "${nobody}"`],
    ['GET', '/v1/acl/token/', undefined, 400, 'Bad request: Missing token ID'],
    ['GET', '/v1/acl/tokens?policy=a&role=b', undefined, 500, /^can only filter by one of/],
    ['GET', '/v1/acl/policy/', undefined, 400, 'Bad request: Missing policy ID'],
    ['GET', '/v1/acl/policy/name/none', undefined, 403, 'ACL not found'],
    ['PUT', '/v1/acl/policy', { ID: nobody }, 400, /^Bad request: Cannot specify the ID/],
    ['PUT', `/v1/acl/policy/${nobody}`, { ID: master }, 400, /do not match$/],
    ['GET', '/v1/acl/role/name/none', undefined, 404, ''],
    ['PUT', '/v1/acl/role', { ID: role }, 400, 'Bad request: Role ID in URL and payload do not match'],
    ['GET', '/v1/acl/auth-method/none', undefined, 404, ''],
    ['PUT', '/v1/acl/auth-method/a', { Name: 'b' }, 400, /do not match$/],
    ['GET', `/v1/acl/binding-rule/${nobody}`, undefined, 404, ''],
    ['PUT', '/v1/acl/binding-rule', { Selector: 1 }, 400, /^Bad request: BindingRule decoding failed: /],
    ['POST', '/v1/acl/login', { AuthMethod: 'none' }, 403, 'ACL not found: auth method "none" not found', ''],
    ['POST', '/v1/acl/logout', undefined, 403, 'Permission denied'],
    ['POST', '/v1/acl/logout', undefined, 403, 'ACL not found', ''],
    ['DELETE', '/v1/acl/tokens', undefined, 405, 'method DELETE not allowed'],
  ]
  for (const [method, path, body, status, text, token] of rows) {
    const reply = await call(method, path, body, token)
    t.match({ status: reply.status, body: reply.body }, { status, body: text }, `${method} ${path}`)
  }
})

void t.test('a blocking query for the ACL roles returns when a role is created', async t => {
  const { ok, call } = await serveAcl(t)
  const first = await call('GET', '/v1/acl/roles')
  const waiting = call('GET', `/v1/acl/roles?index=${String(first.headers['x-consul-index'])}&wait=20s`)
  await ok('PUT', '/v1/acl/policy', { Name: 'elsewhere' })
  await ok('PUT', '/v1/acl/role', { Name: 'crew' })
  t.match((await waiting).json(), [{ Name: 'crew' }])
  const late = await call('GET', `/v1/acl/roles?index=${String((await waiting).headers['x-consul-index'])}&wait=10ms`)
  t.equal(late.status, 200)
  t.match((await call('GET', '/v1/acl/roles?pretty')).body, /^\[\n {4}\{\n {8}"ID"/)
})

void t.test('/v1/internal/acl/authorize returns one decision for each permission', async t => {
  const { ok, call } = await serveAcl(t)
  await ok('PUT', '/v1/acl/policy', { Name: 'p', Rules: 'key_prefix "a/" { policy = "write" }' })
  const { SecretID: secret } = await ok('PUT', '/v1/acl/token', { Policies: [{ Name: 'p' }] })
  const path = '/v1/internal/acl/authorize'
  const checks = [
    { Resource: 'key', Segment: 'a/b', Access: 'write' },
    { Resource: 'key', Segment: 'b', Access: 'read' },
    { Resource: 'operator', Access: 'read' },
  ]
  t.strictSame(await ok('POST', path, checks, secret), [
    { Resource: 'key', Segment: 'a/b', Access: 'write', Allow: true },
    { Resource: 'key', Segment: 'b', Access: 'read', Allow: false },
    { Resource: 'operator', Access: 'read', Allow: false },
  ])
  t.equal((await call('POST', path, [{ Resource: 'nope', Access: 'read' }], secret)).status, 400)
  t.equal((await call('POST', path, Array(65).fill(checks[0]), secret)).status, 400)
  t.equal((await call('POST', path, checks, '')).status, 200, 'without a token too')
})

void t.test('ACL templated policies can be listed, read and previewed', async t => {
  const { ok, call } = await serveAcl(t)
  const all = await ok<Fields>('GET', '/v1/acl/templated-policies')
  t.strictSame(Object.keys(all), [
    'builtin/api-gateway',
    'builtin/dns',
    'builtin/node',
    'builtin/nomad-client',
    'builtin/nomad-server',
    'builtin/service',
  ])
  t.strictSame(await ok('GET', '/v1/acl/templated-policy/name/builtin/dns'), all['builtin/dns'])
  t.equal((await call('GET', '/v1/acl/templated-policy/name/none')).status, 404)
  t.match(await ok('POST', '/v1/acl/templated-policy/preview/builtin/service', { Name: 'web' }), {
    Name: /^synthetic-policy-/,
    Rules: /^service "web"/,
  })
  t.match(await call('POST', '/v1/acl/templated-policy/preview/builtin/service', {}), {
    status: 400,
    body: 'validation error for templated policy: "builtin/service" takes a name',
  })
})

void t.test('legacy ACL tokens can be created, read, updated and cloned', async t => {
  const { ok, call } = await serveAcl(t)
  const rules = 'key "app/" { policy = "write" }'
  const { ID: id } = await ok('PUT', '/v1/acl/create', { Name: 'app', Rules: rules })
  t.match(await ok('GET', `/v1/acl/info/${id}`, undefined, ''), [{ ID: id, Name: 'app', Type: 'client', Rules: rules }])
  t.strictSame(await ok('GET', '/v1/acl/info/none'), [])
  t.match(await call('GET', '/v1/acl/info/'), { status: 400, body: 'Missing ACL' })
  t.equal((await ok<Fields[]>('GET', '/v1/acl/list')).length, 2)
  t.match(await call('PUT', '/v1/acl/update', { Name: 'x' }), { status: 400, body: 'ACL ID must be set' })
  t.strictSame(await ok('PUT', '/v1/acl/update', { ID: id, Name: 'app 2', Rules: rules }), { ID: id })
  const { ID: copy } = await ok('PUT', `/v1/acl/clone/${id}`)
  t.match(await ok('GET', `/v1/acl/info/${copy}`), [{ Name: 'app 2', Rules: rules }])
  t.equal((await call('PUT', '/v1/acl/clone/none')).status, 403)
  const self = await ok('GET', '/v1/acl/token/self', undefined, id)
  t.match(self, { Description: 'app 2', Rules: rules })
  t.ok((await ok<Fields[]>('GET', '/v1/acl/tokens')).some(one => one.Legacy === true && !('Rules' in one)))
  const translated = await call('GET', `/v1/acl/rules/translate/${self.AccessorID}`)
  t.equal(translated.body, 'key_prefix "app/" {\n  policy = "write"\n}')
  t.equal((await call('POST', '/v1/acl/rules/translate', rules)).body, translated.body)
  t.equal((await call('POST', '/v1/acl/rules/translate', 'oops {')).status, 400)
  t.match(await call('PUT', `/v1/acl/token/${self.AccessorID}/clone`, {}), { status: 500 })
  t.equal((await call('PUT', `/v1/acl/destroy/${copy}`)).body, 'true')
  t.strictSame(await ok('GET', `/v1/acl/info/${copy}`), [])
})

void t.test('/v1/acl/explain reports why a permission is granted or denied', async t => {
  const { ok, call } = await serveAcl(t)
  await ok('PUT', '/v1/acl/policy', { Name: 'readers', Rules: 'service_prefix "" { policy = "read" }' })
  const token = await ok('PUT', '/v1/acl/token', { Description: 'd', Policies: [{ Name: 'readers' }] })
  const why = (search: string, secret = token.SecretID) => ok('GET', `/v1/acl/explain?${search}`, undefined, secret)
  t.strictSame(await why('resource=service&segment=web&access=write'), {
    Resource: 'service',
    Segment: 'web',
    Access: 'write',
    Allow: false,
    AccessorID: token.AccessorID,
    Description: 'd',
    Policy: 'readers',
    Rule: 'service_prefix "" { policy = "read" }',
    GrantedBy: 'service "web" { policy = "write" }',
  })
  t.match(await why('resource=service&segment=web&access=read'), { Allow: true })
  t.match(await why('resource=key&segment=a&access=list'), { Allow: false, DefaultPolicy: 'deny' })
  const ofAnother = `resource=operator&access=read&accessor=${token.AccessorID}`
  t.match(await why(ofAnother, master), { AccessorID: token.AccessorID, GrantedBy: 'operator = "read"' })
  t.equal((await call('GET', `/v1/acl/explain?${ofAnother}`, undefined, token.SecretID)).status, 403)
  t.match(await why('resource=node&access=read', ''), { Allow: false, GrantedBy: 'node_prefix "" { policy = "read" }' })
  t.equal((await call('GET', '/v1/acl/explain?resource=key&segment=a&access=write-prefix')).status, 400)
  t.equal((await call('GET', '/v1/acl/explain?resource=nope&access=read')).status, 400)
})

void t.test('an accessor ID is stored in its original letter case, but looked up case-insensitively', async t => {
  const { ok, call } = await serveAcl(t)
  const AccessorID = 'ABCDEF00-0000-4000-8000-00000000000a'
  const lower = AccessorID.toLowerCase()
  const { SecretID } = await ok('PUT', '/v1/acl/token', { AccessorID })
  t.equal((await ok('GET', `/v1/acl/token/${lower}`)).AccessorID, AccessorID)
  t.equal((await ok('PUT', `/v1/acl/token/${lower}`, { AccessorID, Description: 'd' })).AccessorID, AccessorID)
  await call('PUT', '/v1/kv/a', '', SecretID)
  t.match(await ok('GET', `/v1/acl/missing?accessor=${lower}`), { Tokens: [{ AccessorID }] })
  await ok('DELETE', `/v1/acl/token/${lower}`)
  t.equal((await ok('PUT', '/v1/acl/token', { AccessorID: lower })).AccessorID, lower)
})
