import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { signingKey } from '../acl/auth/signing.js'
import { master, serveAcl } from '../http/acl/served.js'
import { FakeOperator } from '../http/support/fake-operator.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

// The commands and flags that Consul added after 1.10.

void t.test('the CLI supports the commands and flags that Consul added after 1.10', async t => {
  const { port, ok, membership } = await serveAcl(t, { consulVersion: '1.21' })
  membership.operator = new FakeOperator()
  const cwd = temporaryDirectory(t, { 'node.hcl': 'TemplatedPolicy "builtin/node" { Name = "n2" }' })
  const run = (line: string) => commandLine(line.split(' '), { port, cwd, env: { CONSUL_HTTP_TOKEN: master } })
  const out = async (line: string): Promise<string> => {
    const outcome = await run(line)
    t.equal(outcome.code, 0, `${line}: ${outcome.err}`)
    return outcome.out
  }
  const json = async (line: string) =>
    JSON.parse(await out(`${line} -format=json`)) as Readonly<Record<string, unknown>>

  await t.test('ACL token and role updates append or replace templated policies, and retain identities', async t => {
    for (const [kind, made] of [
      ['token', ''],
      ['role', ' -name=r'],
    ]) {
      const object = await json(`acl ${kind} create${made} -service-identity=db -templated-policy=builtin/dns`)
      const update = async (flags: string) => {
        const after = await json(`acl ${kind} update -id=${String(object.AccessorID ?? object.ID)} ${flags}`)
        t.strictSame(after.ServiceIdentities, [{ ServiceName: 'db' }])
        return (after.TemplatedPolicies as { TemplateName: string }[]).map(({ TemplateName }) => TemplateName)
      }
      t.strictSame(await update('-append-templated-policy=builtin/service -var=name:web'), [
        'builtin/dns',
        'builtin/service',
      ])
      t.strictSame(await update('-replace-templated-policy-file=node.hcl'), ['builtin/node'])
      t.strictSame(await update('-replace-templated-policy=builtin/dns'), ['builtin/dns'])
      t.strictSame(await update('-append-templated-policy-file=node.hcl'), ['builtin/dns', 'builtin/node'])
    }
    t.match(await out('acl templated-policy read -name=builtin/service -meta'), /Schema:\n{/)
  })

  await t.test('acl token commands accept -accessor-id, and acl binding-rule commands accept -bind-vars', async t => {
    const { AccessorID } = await ok('PUT', '/v1/acl/token', { Description: 'first' })
    t.match(await json(`acl token clone -accessor-id=${AccessorID}`), { Description: 'first' })
    t.match(await out(`acl token delete -accessor-id=${AccessorID}`), /deleted/)
    t.match(await run(`acl token delete -accessor-id=${AccessorID}`), { code: 1, err: /Cannot find token to delete/ })
    await ok('PUT', '/v1/acl/auth-method', {
      Name: 'm',
      Type: 'jwt',
      Config: { JWTValidationPubKeys: [signingKey('ES256').pem] },
    })
    const create = 'acl binding-rule create -method=m -bind-type=templated-policy -bind-name=builtin/service'
    const id = String((await json(`${create} -bind-vars=Name=web`)).ID)
    t.match(await out(`acl binding-rule update -id=${id} -description=d`), /BindVars: +Name=web/)
    t.match(await json(`acl binding-rule update -id=${id} -bind-type=policy -bind-name=p`), {
      BindType: 'policy',
      BindVars: undefined,
    })
    t.match(await run(`${create} -bind-vars=web`), { code: 1, err: /write -bind-vars Name=VALUE/ })
  })

  await t.test("watch, members, force-leave, operator and version have Consul 1.21's flags and output", async t => {
    for (const Service of ['web', 'consul'])
      await ok('PUT', '/v1/catalog/register', { Node: 'a', Address: 'a', Service: { Service } })
    t.strictSame(JSON.parse(await out('watch -type=services -filter=ServiceName==web')), { web: [] })
    t.strictSame(JSON.parse(await out('watch -type=nodes -filter=Node==b')), [])
    t.match(await run('watch -type=key -key=a -filter=x'), { code: 1, err: /Invalid parameters: \[filter\]/ })
    t.match(await run('members -filter=Name!=n1'), { code: 2 })
    t.match(await run('force-leave -wan n1'), { code: 1, err: /No node found/ })
    t.strictSame(membership.calls, [])
    t.match(await out('operator usage instances -billable -all-datacenters'), /Billable service instances\ndc1 +1\n/)
    t.match(await out('operator usage instances -connect'), /Connect service instances\ndc1 +0\n/)
    t.match(await out('operator raft list-peers'), /Commit Index +Trails Leader By\n.* \d+ +-\n/)
    t.match(await json('version'), {
      Revision: String,
      Prerelease: String,
      BuildDate: String,
      FIPS: String,
      RPC: { Default: 2 },
    })
  })

  await t.test('snapshot save -append-filename extends the file name; snapshot decode prints records', async t => {
    await ok('PUT', '/v1/kv/a?flags=3', 'x')
    await out('snapshot save -append-filename=node,version,dc,status backup.snap')
    const [file = ''] = fs.readdirSync(cwd).filter(name => name.endsWith('.snap'))
    t.equal(file, 'backup-1.21.0-dc1-n1-leader.snap')
    t.match(await out(`snapshot decode ${file}`), '{"Type":"KVS","Data":{"Key":"a","Flags":3,"Value":"eA==",')
    fs.copyFileSync('test/fixtures/snapshots/consul-1.10-open.snap', path.join(cwd, 'consul.snap'))
    t.match(await out('snapshot decode consul.snap'), /^{"Type":"KVS","Data":{.*"Key":"app\//m)
    t.match(await run('snapshot save -append-filename=time x.snap'), { code: 1, err: /"time" is not one of version/ })
  })
})

void t.test("muster import copies Consul 1.21's ACL objects, and lists those the destination rejects", async t => {
  const id = (n: number): string => `825194d1-7cb5-4005-a6a1-fcbf4b6fbef${n}`
  const method = {
    Name: 'ci',
    Type: 'jwt',
    MaxTokenTTL: '720h0m0s',
    Config: { JWTValidationPubKeys: [signingKey('ES256').pem] },
  }
  const rule = (name: string) => ({
    AuthMethod: 'ci',
    BindType: 'templated-policy',
    BindName: 'builtin/service',
    BindVars: { name },
  })
  const token = {
    AccessorID: id(1),
    SecretID: id(2),
    Policies: [{ ID: '00000000-0000-0000-0000-000000000002', Name: 'builtin/global-read-only' }, { Name: 'team/web' }],
    TemplatedPolicies: [{ TemplateID: id(3), TemplateName: 'builtin/service', TemplateVariables: { name: 'web' } }],
    ExpirationTime: '2200-01-01T00:00:00Z',
  }
  const bodies = {
    '/v1/catalog/nodes': [],
    '/v1/health/state/any': [],
    '/v1/query': [{ Name: 'far', Service: { Service: 'web', Peer: 'other' } }],
    '/v1/acl/policies': [{ ID: id(4) }],
    [`/v1/acl/policy/${id(4)}`]: { Name: 'team/web' },
    '/v1/acl/roles': [],
    '/v1/acl/auth-methods': [method],
    '/v1/acl/auth-method/ci': method,
    '/v1/acl/binding-rules': [rule('a'), rule('b'), { AuthMethod: 'ci', BindType: 'policy', BindName: 'team/web' }],
    '/v1/acl/tokens': [token],
    [`/v1/acl/token/${id(1)}`]: token,
  }
  const source = await startApiStub(
    t,
    Object.fromEntries(Object.entries(bodies).map(([path, body]) => [`GET ${path}`, { body }])),
  )
  const importTo = ({ port }: { readonly port: number }) =>
    commandLine(['import', `-from=http://127.0.0.1:${source.port}`], { port, env: { CONSUL_HTTP_TOKEN: master } })
  const current = await serveAcl(t, { consulVersion: '1.21' })
  t.match(await importTo(current), {
    code: 0,
    out: /binding rules: 3 added[^]*tokens: 1 added/,
    err: /\(far\): uses cluster peering/,
  })
  t.match(await importTo(current), { out: /0 replaced, 3 the same\ntokens: 0 added, 0 replaced, 1 the same/ })
  t.match(await current.ok('GET', '/v1/acl/token/self', undefined, id(2)), {
    TemplatedPolicies: [{ TemplateVariables: { name: 'web' } }],
  })
  t.match(await importTo(await serveAcl(t)), {
    code: 1,
    err: new RegExp(`tokens: ${id(1)}: .*24h0m0s.*consul_version = "1.21"`),
  })
})
