import t from 'tap'
import { startApiStub, type StubResponse } from '../../support/api-stub.js'
import { runCommand } from './command-line.js'

const first = {
  AccessorID: 'a0',
  SecretID: 's0',
  Description: 'Bootstrap Token (Global Management)',
  Local: false,
  CreateTime: '2026-12-01T00:00:00Z',
  CreateIndex: 1,
  ModifyIndex: 1,
}

const responses = {
  'PUT /v1/acl/bootstrap': { body: first },
  'GET /v1/agent/self': { body: { Config: { NodeName: 'n1', Datacenter: 'dc1' } } },
  'GET /v1/acl/tokens': { body: [] },
  'PUT /v1/acl/policy': { body: {} },
  'PUT /v1/acl/token': { body: { ...first, AccessorID: 'a1', SecretID: 's1', BoundNode: 'n1' } },
  'DELETE /v1/acl/token/a1': { body: 'true' },
  'PUT /v1/agent/token/agent': {},
  'PUT /v1/agent/token/config_file_service_registration': { headers: { 'X-Muster-Warning': 'it forgets the token' } },
  'PUT /v1/agent/token/dns': { status: 404, body: 'Token "dns" is unknown' },
} satisfies Readonly<Record<string, StubResponse>>

t.test("acl bootstrap creates and sets the agent's tokens, and prints the command for other agents", async t => {
  const stub = await startApiStub(t, responses)
  const { code, out, err } = await runCommand(stub, ['acl', 'bootstrap'])
  t.matchStrict({ code, err }, { code: 0, err: '' })
  const shown = out.slice(out.indexOf('Tokens that'))
  t.equal(
    shown,
    `Tokens that the agent n1 now uses itself, and retains across restarts:
   agent                             a1  registers the node n1, sees services
   config_file_service_registration  a1  registers the services in its files, by the policy config-file-services
   dns                               not set, token deleted: Unexpected response code: 404 (Token "dns" is unknown)
   Warning: it forgets the token

To restrict what files may register:  muster acl policy update -name config-file-services -rules ...

For each other agent, create a file and copy it into its configuration directory:
   muster acl agent-tokens -token s0 -node=NAME > tokens.json
`,
  )
  t.strictSame(
    stub.requests.filter(one => one.startsWith('PUT /v1/acl/token ')),
    [
      {
        Description: 'agent n1 in dc1 (muster acl agent-tokens)',
        NodeIdentities: [{ NodeName: 'n1', Datacenter: 'dc1' }],
      },
      {
        Description: 'services in the files of n1 in dc1 (muster acl agent-tokens)',
        Policies: [{ Name: 'config-file-services' }],
      },
      {
        Description: 'DNS of n1 in dc1 (muster acl agent-tokens)',
        TemplatedPolicies: [{ TemplateName: 'builtin/dns' }],
      },
    ].map(body => `PUT /v1/acl/token ${JSON.stringify({ ...body, BoundNode: 'n1', BoundDatacenter: 'dc1' })}`),
  )
  t.ok(stub.requests.includes('PUT /v1/agent/token/agent?keep= {"Token":"s1"}'))
  t.ok(stub.requests.includes('DELETE /v1/acl/token/a1'), 'a token that the agent did not accept is deleted')
})

t.test("acl agent-tokens sets the agent's tokens without bootstrapping, and exits with 1 if any fails", async t => {
  const stub = await startApiStub(t, responses)
  const failed = await runCommand(stub, ['acl', 'agent-tokens'])
  t.match(failed, { code: 1, out: /^Tokens that the agent n1 .*\n {3}agent +a1 /, err: /were not all replaced/ })
  const all = await startApiStub(t, { ...responses, 'PUT /v1/agent/token/dns': {} })
  t.match(await runCommand(all, ['acl', 'agent-tokens']), { code: 0, out: /\n {3}dns +a1 / })
  t.notOk(all.requests.includes('PUT /v1/acl/bootstrap'))
})

t.test('acl bootstrap -format=json prints only the management token; -no-agent-tokens creates no others', async t => {
  const stub = await startApiStub(t, responses)
  const json = await runCommand(stub, ['acl', 'bootstrap', '-format=json'])
  t.match(JSON.parse(json.out), first)
  t.match(json.err, 'Tokens that the agent n1 now uses itself')
  stub.requests.length = 0
  t.equal((await runCommand(stub, ['acl', 'bootstrap', '-no-agent-tokens'])).code, 0)
  t.strictSame(stub.requests, ['PUT /v1/acl/bootstrap'])
  const bare = await startApiStub(t, { 'PUT /v1/acl/bootstrap': { body: first } })
  t.match(await runCommand(bare, ['acl', 'bootstrap']), {
    code: 0,
    out: /^AccessorID: {7}a0/,
    err: /^Failed to create the agent tokens: Unexpected response code: 404/,
  })
})

t.test('acl agent-tokens deletes the ACL tokens that it replaces on this agent, and no others', async t => {
  const listed = (AccessorID: string, Description: string) => ({ AccessorID, Description })
  const tokens = [
    listed('own', 'agent n1 in dc1 (muster acl agent-tokens)'),
    listed('other-dc', 'agent n1 in dc2 (muster acl agent-tokens)'),
    listed('not-replaced', 'DNS of n1 in dc1 (muster acl agent-tokens)'),
    listed('hand-made', 'agent n1'),
  ]
  const stub = await startApiStub(t, { ...responses, 'GET /v1/acl/tokens': { body: tokens } })
  await runCommand(stub, ['acl', 'agent-tokens'])
  const deleted = stub.requests.flatMap(line => /^DELETE \/v1\/acl\/token\/(\S+)/.exec(line)?.[1] ?? [])
  t.strictSame(deleted, ['a1', 'own'])
  const listsOwn = { 'GET /v1/acl/tokens': { body: tokens.slice(0, 1) }, 'PUT /v1/agent/token/dns': {} }
  const undeletable = await startApiStub(t, { ...responses, ...listsOwn })
  t.match(await runCommand(undeletable, ['acl', 'agent-tokens']), { code: 1, out: /token own is still valid/ })
})
