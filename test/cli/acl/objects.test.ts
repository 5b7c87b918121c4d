import t from 'tap'
import { startApiStub, type StubResponse } from '../../support/api-stub.js'
import { runCommand } from './command-line.js'

const accessor = 'ad313ab7-0000-4000-8000-000000000001'
const policyId = 'ba643586-0000-4000-8000-000000000001'
const hash = Buffer.from('hash').toString('base64')
const token = {
  AccessorID: accessor,
  SecretID: '00e1ca39-0000-4000-8000-000000000002',
  Description: 'td',
  Policies: [{ ID: policyId, Name: 'p1' }],
  ServiceIdentities: [{ ServiceName: 'web' }, { ServiceName: 'db', Datacenters: ['dc1', 'dc2'] }],
  NodeIdentities: [{ NodeName: 'n1', Datacenter: 'dc1' }],
  TemplatedPolicies: [{ TemplateName: 'builtin/dns' }],
  Local: true,
  CreateTime: '2026-12-01T00:07:37.08811520Z',
  ExpirationTime: '2026-12-01T01:07:37Z',
  Hash: hash,
  CreateIndex: 9,
  ModifyIndex: 10,
}
const policy = {
  ID: policyId,
  Name: 'p1',
  Description: 'd',
  Rules: 'service_prefix "" { policy = "read" }',
  Datacenters: ['dc1'],
  Hash: hash,
  CreateIndex: 7,
  ModifyIndex: 8,
}
const role = {
  ID: 'r1',
  Name: 'web',
  Description: '',
  Policies: token.Policies,
  Hash: hash,
  CreateIndex: 1,
  ModifyIndex: 2,
}
const method = {
  Name: 'ci',
  Type: 'jwt',
  DisplayName: 'CI',
  MaxTokenTTL: '1h0m0s',
  Config: { BoundAudiences: ['muster'] },
  CreateIndex: 1,
  ModifyIndex: 2,
}
const rule = {
  ID: '9b01aaaa-0000-4000-8000-000000000001',
  Description: 'x',
  AuthMethod: 'ci',
  Selector: 'value.user == deploy',
  BindType: 'role',
  BindName: 'web',
  CreateIndex: 1,
  ModifyIndex: 2,
}
const missing: StubResponse = { status: 403, body: 'ACL not found' }

const responses = {
  'GET /v1/acl/tokens': { body: [token, { ...token, AccessorID: 'bbbb0000-0000-4000-8000-000000000001' }] },
  [`GET /v1/acl/token/${accessor}`]: { body: token },
  'GET /v1/acl/token/self': { body: token },
  'PUT /v1/acl/token': { body: token },
  [`PUT /v1/acl/token/${accessor}`]: { body: token },
  [`PUT /v1/acl/token/${accessor}/clone`]: { body: token },
  [`DELETE /v1/acl/token/${accessor}`]: { body: 'true' },
  'GET /v1/acl/policies': { body: [policy] },
  'GET /v1/acl/policy/name/p1': { body: policy },
  'GET /v1/acl/policy/name/none': missing,
  [`GET /v1/acl/policy/${policyId}`]: { body: policy },
  'PUT /v1/acl/policy': { body: policy },
  [`PUT /v1/acl/policy/${policyId}`]: { body: policy },
  [`DELETE /v1/acl/policy/${policyId}`]: { body: 'true' },
  'GET /v1/acl/roles': { body: [role] },
  'GET /v1/acl/role/name/web': { body: role },
  'GET /v1/acl/auth-methods': { body: [method] },
  'GET /v1/acl/auth-method/ci': { body: method },
  'PUT /v1/acl/auth-method/ci': { body: method },
  'GET /v1/acl/binding-rules': { body: [rule] },
  [`GET /v1/acl/binding-rule/${rule.ID}`]: { body: rule },
  [`PUT /v1/acl/binding-rule/${rule.ID}`]: { body: rule },
  'PUT /v1/acl/bootstrap': { status: 403, body: 'Permission denied: ACL bootstrap no longer allowed (reset index: 9)' },
  'PUT /v1/agent/token/agent_master': {},
  'POST /v1/acl/logout': { status: 403, body: 'ACL not found' },
} satisfies Readonly<Record<string, StubResponse>>

const shownToken = `AccessorID:       ${accessor}
SecretID:         ${token.SecretID}
Description:      td
Local:            true
Create Time:      2026-12-01 00:07:37.0881152 +0000 UTC
Expiration Time:  2026-12-01 01:07:37 +0000 UTC
`
const shownLinks = `Policies:
   ${policyId} - p1
Service Identities:
   web (Datacenters: all)
   db (Datacenters: dc1, dc2)
Node Identities:
   n1 (Datacenter: dc1)
Templated Policies:
   builtin/dns (Datacenters: all)
`

t.test('acl commands print tokens, policies, roles, auth methods and binding rules as text or JSON', async t => {
  const stub = await startApiStub(t, responses)
  const rows: readonly (readonly [line: string, out: string])[] = [
    ['token read -id ad31', shownToken + shownLinks],
    [
      'token read -self -meta',
      `${shownToken}Hash:             68617368\nCreate Index:     9\nModify Index:     10\n${shownLinks}`,
    ],
    ['policy list', `p1:\n   ID:           ${policyId}\n   Description:  d\n   Datacenters:  dc1\n`],
    [
      'policy read -name p1',
      `ID:           ${policyId}\nName:         p1\nDescription:  d\nDatacenters:  dc1\nRules:\n${policy.Rules}\n`,
    ],
    ['role list', `web:\n   ID:           r1\n   Description:  \n   Policies:\n      ${policyId} - p1\n`],
    ['role read -name web', `ID:           r1\nName:         web\nDescription:  \nPolicies:\n   ${policyId} - p1\n`],
    [
      'auth-method read -name ci',
      'Name:          ci\nType:          jwt\nDisplayName:   CI\nDescription:   \nMaxTokenTTL:   1h0m0s\nConfig:\n{\n  "BoundAudiences": [\n    "muster"\n  ]\n}\n',
    ],
    ['auth-method list', 'ci:\n   Type:          jwt\n   DisplayName:   CI\n   Description:   \n'],
    [
      'binding-rule read -id 9b01',
      `ID:           ${rule.ID}\nAuthMethod:   ci\nDescription:  x\nBindType:     role\nBindName:     web\nSelector:     value.user == deploy\n`,
    ],
    [
      'binding-rule list',
      `${rule.ID}:\n   AuthMethod:   ci\n   Description:  x\n   BindType:     role\n   BindName:     web\n   Selector:     value.user == deploy\n`,
    ],
    ['token delete -id ad31', `Token "${accessor}" deleted successfully\n`],
    ['policy delete -name p1', `Policy "${policyId}" deleted successfully\n`],
    ['set-agent-token master x', 'ACL token "master" set successfully\n'],
  ]
  for (const [line, out] of rows)
    t.strictSame(await runCommand(stub, ['acl', ...line.split(' ')]), { code: 0, out, err: '' }, line)
  const list = await runCommand(stub, ['acl', 'token', 'list'])
  t.match(list.out, /Legacy: {11}false\nPolicies:[^]*\n\nAccessorID: {7}bbbb0000/, 'a blank line separates tokens')
  const json = await runCommand(stub, ['acl', 'policy', 'read', '-id', policyId, '-format', 'json'])
  t.ok(json.out.startsWith('{\n    "CreateIndex": 7,\n    "ModifyIndex": 8,\n    "ID"'), 'indexes come first')
  t.strictSame(JSON.parse(json.out), policy)
  const everywhere = await startApiStub(t, {
    [`GET /v1/acl/policy/${policyId}`]: { body: { ...policy, Datacenters: undefined } },
  })
  const read = await runCommand(everywhere, ['acl', 'policy', 'read', '-id', policyId, '-format', 'json'])
  t.strictSame(JSON.parse(read.out), { ...policy, Datacenters: null }, 'omitted Datacenters print as null')
})

t.test('acl commands exit with 1 and a message for invalid flags, missing objects and denied requests', async t => {
  const stub = await startApiStub(t, responses)
  const rows: readonly (readonly [line: string, err: string | RegExp])[] = [
    [
      'token create',
      'Cannot create a token without specifying -policy-name, -policy-id, -role-name, -role-id, -service-identity, or -node-identity at least once\n',
    ],
    ['token create -node-identity n', 'Malformed -node-identity argument: "n"\n'],
    ['token create -service-identity a:b:c', 'Malformed -service-identity argument: "a:b:c"\n'],
    ['token create -var name:x', 'Cannot specify variables without the templated-policy flag\n'],
    ['token read -id x', 'Error determining token ID: No such token ID with prefix: x\n'],
    ['token read', 'Must specify the -id parameter\n'],
    ['token read -id 11111111-0000-4000-8000-000000000001', /^Token not found with ID "11111111/],
    ['token list -format xml', /"xml" is not a valid format/],
    ['policy create', "Missing required '-name' flag\n"],
    ['policy read -name none', 'Error determining policy ID: No such policy with name none\n'],
    ['policy read', 'Must specify either the -id or -name parameters\n'],
    ['role read -name x', 'Role not found with name "x"\n'],
    ['role create -name x', /^Cannot create a role without specifying/],
    ['role update -name web -service-identity api', 'Cannot update a role without specifying the -id parameter\n'],
    ['auth-method read -name x', 'Auth method not found with name "x"\n'],
    ['auth-method create -name x', "Missing required '-type' flag\n"],
    ['binding-rule read -id x', 'Error determining binding rule ID: No such rule ID with prefix: x\n'],
    ['set-agent-token nope x', /^Unknown token type "nope"/],
    [
      'bootstrap',
      'Failed ACL bootstrapping: Unexpected response code: 403 (Permission denied: ACL bootstrap no longer allowed (reset index: 9))\n',
    ],
  ]
  for (const [line, err] of rows)
    t.matchStrict(await runCommand(stub, ['acl', ...line.split(' ')]), { code: 1, out: '', err }, line)
  t.match(await runCommand(stub, ['logout']), {
    code: 1,
    err: 'Error destroying token: Unexpected response code: 403 (ACL not found)\n',
  })
})

t.test('acl create and update commands translate their flags into the expected API requests', async t => {
  const stub = await startApiStub(t, responses)
  const lastRequest = async (line: string): Promise<unknown> => {
    t.equal((await runCommand(stub, ['acl', ...line.split(' ')])).code, 0, line)
    const last = stub.requests.at(-1) ?? ''
    return [last.split(' ').slice(0, 2).join(' '), JSON.parse(last.split(' ').slice(2).join(' '))]
  }
  const nothing = { Policies: [], Roles: [], ServiceIdentities: [], NodeIdentities: [], TemplatedPolicies: [] }
  const { Legacy: _legacy, ...base } = { ...token, Legacy: false }
  t.strictSame(
    await lastRequest('token create -policy-id ba64 -role-name r -service-identity a:dc1 -local -expires-ttl 1h'),
    [
      'PUT /v1/acl/token',
      {
        ...nothing,
        AccessorID: '',
        SecretID: '',
        Description: '',
        Local: true,
        ExpirationTTL: '1h',
        Policies: [{ ID: policyId }],
        Roles: [{ Name: 'r' }],
        ServiceIdentities: [{ ServiceName: 'a', Datacenters: ['dc1'] }],
      },
    ],
  )
  t.match(await lastRequest('token create -templated-policy builtin/service -var name:web'), [
    'PUT /v1/acl/token',
    { TemplatedPolicies: [{ TemplateName: 'builtin/service', TemplateVariables: { Name: 'web' } }] },
  ])
  const update = `PUT /v1/acl/token/${accessor}`
  const appended = { ServiceIdentities: [...token.ServiceIdentities, { ServiceName: 'api' }] }
  for (const [flags, changed] of [
    ['-description u', { Description: 'u' }],
    ['-merge-policies -policy-name q', { Policies: [...token.Policies, { Name: 'q' }] }],
    ['-append-service-identity api', appended],
    ['-append-service-identity api -policy-name q', { ...appended, Policies: [{ Name: 'q' }] }],
    ['-policy-name q', { ...nothing, Policies: [{ Name: 'q' }] }],
    ['-no-merge', nothing],
  ] as const)
    t.strictSame(
      await lastRequest(`token update -id ad31 ${flags}`),
      [update, { ...base, Roles: [], ...changed }],
      flags,
    )
  t.strictSame(await lastRequest('policy update -name p1 -description e'), [
    `PUT /v1/acl/policy/${policyId}`,
    { ...policy, Name: 'p1', Description: 'e' },
  ])
  t.strictSame(await lastRequest(`policy update -id ${policyId} -no-merge -name q`), [
    `PUT /v1/acl/policy/${policyId}`,
    { ID: policyId, Name: 'q' },
  ])
  t.match(await lastRequest('auth-method update -name ci -max-token-ttl 30m'), [
    'PUT /v1/acl/auth-method/ci',
    { Type: 'jwt', MaxTokenTTL: '30m', Config: method.Config },
  ])
  t.match(await lastRequest('binding-rule update -id 9b01 -description u'), [
    `PUT /v1/acl/binding-rule/${rule.ID}`,
    { BindType: 'role', BindName: 'web', Description: 'u' },
  ])
  t.strictSame(await lastRequest('set-agent-token master x'), [
    'PUT /v1/agent/token/agent_master?keep=',
    { Token: 'x' },
  ])
})

t.test('acl translate-rules translates legacy rules without an agent', async t => {
  const nowhere = { port: 1 }
  t.strictSame(await runCommand(nowhere, ['acl', 'translate-rules', '-'], 'key "a/" { policy = "read" }'), {
    code: 0,
    out: 'key_prefix "a/" {\n  policy = "read"\n}\n',
    err: '',
  })
  t.match(await runCommand(nowhere, ['acl', 'translate-rules', 'key {']), {
    code: 1,
    err: /^Error translating rules: /,
  })
  t.match(await runCommand(nowhere, ['acl', 'translate-rules']), {
    code: 1,
    err: /exactly one RULES argument is required/,
  })
})

t.test('acl explain names the deciding policy, and exits with 0 if allowed and 2 if denied', async t => {
  const explanation = { Resource: 'service', Segment: 'web', Access: 'write', AccessorID: 'a1', Description: '' }
  const grant = { GrantedBy: 'service "web" { policy = "write" }' }
  let body: object = {
    ...explanation,
    ...grant,
    Allow: false,
    Policy: 'p',
    Rule: 'service_prefix "" { policy = "read" }',
  }
  const stub = await startApiStub(t, { 'GET /v1/acl/explain': () => ({ body }) })
  const explain = (...args: string[]) => runCommand(stub, ['acl', 'explain', ...args])
  t.strictSame(await explain('service:web', 'write', '-token=x'), {
    code: 2,
    err: '',
    out: `denied: service:write on "web"
  for token a1
  policy "p" says: service_prefix "" { policy = "read" }
  this rule would allow it: service "web" { policy = "write" }
`,
  })
  t.equal(stub.requests.at(-1), 'GET /v1/acl/explain?resource=service&segment=web&access=write')
  body = { ...body, Rule: 'service "web" { policy = "deny" }' }
  t.match((await explain('service:web', 'write')).out, 'would allow it, in place of that rule: service "web"')
  body = { ...explanation, ...grant, Allow: true, DefaultPolicy: 'allow', AccessorID: '' }
  t.match(await explain('service:web', 'write'), {
    code: 0,
    out: /for requests without a token\n.*default_policy.*allow/,
  })
  t.match(await explain('service:web'), { code: 1, err: /a resource and an access level are required/ })
})

t.test('acl update commands preserve unspecified fields, and warn if a new list or config drops entries', async t => {
  const k8s = { ...method, Type: 'kubernetes', Config: { Host: 'https://old', ServiceAccountJWT: 'secret' } }
  const stub = await startApiStub(t, {
    [`GET /v1/acl/token/${accessor}`]: { body: { ...token, Policies: [{ Name: 'a' }], Roles: [{ Name: 'r' }] } },
    [`PUT /v1/acl/token/${accessor}`]: { body: { ...token, Policies: [{ Name: 'b' }] } },
    'GET /v1/acl/auth-method/ci': { body: k8s },
    'PUT /v1/acl/auth-method/ci': { body: { ...k8s, Config: { Host: 'https://new' } } },
    [`GET /v1/acl/binding-rule/${rule.ID}`]: { body: { ...rule, BindType: 'role' } },
    [`PUT /v1/acl/binding-rule/${rule.ID}`]: { body: { ...rule, BindType: 'role' } },
  })
  const run = async (line: string): Promise<string> => (await runCommand(stub, ['acl', ...line.split(' ')])).err
  t.match(await run(`token update -id ${accessor} -policy-name b`), 'the update removed Policies "a"; Roles "r"\n')
  t.match(
    await run('auth-method update -name ci -config {"Host":"https://new"}'),
    'removed Config "ServiceAccountJWT"\n',
  )
  await run('auth-method update -name ci -kubernetes-host https://new')
  t.match(stub.requests.at(-1), '"Config":{"Host":"https://new","ServiceAccountJWT":"secret"}')
  t.equal(await run(`binding-rule update -id ${rule.ID} -description u`), '')
  t.match(stub.requests.at(-1), '"BindType":"role"')
})

t.test('acl commands show templated-policy variables that Consul 1.21 returns in lower case', async t => {
  const templated = (name: string) => ({ TemplateName: 'builtin/service', TemplateVariables: { name } })
  const stub = await startApiStub(t, {
    [`GET /v1/acl/token/${accessor}`]: { body: { ...token, TemplatedPolicies: [templated('web')] } },
    [`PUT /v1/acl/token/${accessor}`]: { body: { ...token, TemplatedPolicies: [templated('db')] } },
    [`GET /v1/acl/binding-rule/${rule.ID}`]: { body: { ...rule, BindVars: { name: 'web' } } },
  })
  const run = (line: string) => runCommand(stub, ['acl', ...line.split(' ')])
  t.match(await run(`token update -id ${accessor} -replace-templated-policy builtin/service -var name:db`), {
    out: /builtin\/service \(Name: db\)/,
    err: /removed TemplatedPolicies "builtin\/service:web"/,
  })
  t.match((await run(`binding-rule read -id ${rule.ID}`)).out, /BindVars: +Name=web/)
})
