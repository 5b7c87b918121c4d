import t from 'tap'
import { startApiStub, type StubAnswer } from '../../support/api-stub.js'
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

const answers = {
  'PUT /v1/acl/bootstrap': { body: first },
  'GET /v1/agent/self': { body: { Config: { NodeName: 'n1', Datacenter: 'dc1' } } },
  'GET /v1/agent/services': {
    body: {
      web1: { Service: 'web', Origin: 'conf/web.json:1' },
      web2: { Service: 'web', Origin: 'conf/web.json:9' },
      old: { Service: 'Old_Name', Origin: 'conf/old.json:1' },
      job: { Service: 'job', Origin: 'api' },
    },
  },
  'PUT /v1/acl/token': { body: { ...first, AccessorID: 'a1', SecretID: 's1' } },
  'DELETE /v1/acl/token/a1': { body: 'true' },
  'PUT /v1/agent/token/agent': {},
  'PUT /v1/agent/token/config_file_service_registration': { headers: { 'X-Muster-Warning': 'it forgets the token' } },
  'PUT /v1/agent/token/dns': { status: 404, body: 'Token "dns" is unknown' },
} satisfies Readonly<Record<string, StubAnswer>>

t.test('the agent gets what it needs itself, and the output says how it goes on elsewhere', async t => {
  const stub = await startApiStub(t, answers)
  const { code, out, err } = await runCommand(stub, ['acl', 'bootstrap'])
  t.matchStrict({ code, err }, { code: 0, err: '' })
  const shown = out.slice(out.indexOf('Tokens that'))
  t.equal(
    shown,
    `Tokens that the agent n1 now uses itself, after a restart too:
   agent                             a1  registers the node n1, sees services
   config_file_service_registration  a1  registers web
   dns                               not given, and taken back: Unexpected response code: 404 (Token "dns" is unknown)
   Warning: it forgets the token
   Services whose names no identity can have need a policy of their own: Old_Name

To narrow one:  muster acl token update -id ACCESSOR ...    To refuse one:  muster acl token delete -id ACCESSOR

The same for each other agent, on its machine (or from here with -http-addr=ADDRESS:8500):
   muster acl agent-tokens -token s0
`,
  )
  t.strictSame(
    stub.asked.filter(one => one.startsWith('PUT /v1/acl/token ')),
    [
      { Description: 'agent n1', NodeIdentities: [{ NodeName: 'n1', Datacenter: 'dc1' }] },
      { Description: 'services in the files of n1', ServiceIdentities: [{ ServiceName: 'web' }] },
      { Description: 'DNS of n1', TemplatedPolicies: [{ TemplateName: 'builtin/dns' }] },
    ].map(body => `PUT /v1/acl/token ${JSON.stringify(body)}`),
  )
  t.ok(stub.asked.includes('PUT /v1/agent/token/agent?keep= {"Token":"s1"}'))
  t.ok(stub.asked.includes('DELETE /v1/acl/token/a1'), 'nobody would know the secret of one that was not given')
})

t.test('an agent may be given its tokens at any time, and what it did not get is a failure', async t => {
  const stub = await startApiStub(t, answers)
  const failed = await runCommand(stub, ['acl', 'agent-tokens'])
  t.match(failed, { code: 1, out: /^Tokens that the agent n1 .*\n {3}agent +a1 /, err: /^The agent lacks a token/ })
  const all = await startApiStub(t, { ...answers, 'PUT /v1/agent/token/dns': {} })
  t.match(await runCommand(all, ['acl', 'agent-tokens']), { code: 0, out: /\n {3}dns +a1 / })
  t.notOk(all.asked.includes('PUT /v1/acl/bootstrap'))
})

t.test('programs read the first token alone, and nothing else is made where nobody wants it', async t => {
  const stub = await startApiStub(t, answers)
  const json = await runCommand(stub, ['acl', 'bootstrap', '-format=json'])
  t.match(JSON.parse(json.out), first)
  t.match(json.err, 'Tokens that the agent n1 now uses itself')
  stub.asked.length = 0
  t.equal((await runCommand(stub, ['acl', 'bootstrap', '-no-agent-tokens'])).code, 0)
  t.strictSame(stub.asked, ['PUT /v1/acl/bootstrap'])
  const bare = await startApiStub(t, { 'PUT /v1/acl/bootstrap': { body: first } })
  t.match(await runCommand(bare, ['acl', 'bootstrap']), {
    code: 0,
    out: /^AccessorID: {7}a0/,
    err: /^The agent got no tokens of its own: Unexpected response code: 404/,
  })
})
