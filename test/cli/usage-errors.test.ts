import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { needs } from '../support/needs.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const tokenHeader = 'x-consul-token'

t.test('a failing CLI command points out a flag that was written after a positional argument', async t => {
  const cases: readonly (readonly [args: readonly string[], late: string | undefined])[] = [
    [['kv', 'put', 'color', 'red', '-token-file', 'api.token'], '-token-file'],
    [['kv', 'get', 'color', '--token=secret'], '--token'],
    [['snapshot', 'save', 'backup.snap', '-stale'], '-stale'],
    [['kv', 'put', 'color', 'red', '-5'], undefined],
  ]
  for (const [args, late] of cases) {
    const { code, err } = await commandLine(args)
    t.equal(code, 1, args.join(' '))
    if (late === undefined) t.notMatch(err, 'options go before')
    else t.match(err, `options go before the arguments: ${late} follows an argument\n`)
    t.notMatch(err, 'secret')
  }
})

t.test('the CLI rejects unexpected arguments, or ignores them with a note where Consul ignores them', async t => {
  const { port } = await startApiStub(t, {
    'GET /v1/agent/members': {
      body: [{ Name: 'n', Addr: '10.0.0.1', Port: 8301, Status: 1, ProtocolCur: 2, Tags: {} }],
    },
    'PUT /v1/agent/service/register': { body: '' },
  })
  for (const name of ['leave', 'login', 'logout', 'checks'])
    t.matchStrict(
      await commandLine([...name.split(' '), 'other'], { port }),
      { code: 1, out: '', err: 'Error: Too many arguments (expected 0, got 1)\n' },
      name,
    )
  t.match(await commandLine(['agent', './conf']), { code: 1, err: 'specify directories with -config-dir' })
  t.match(await commandLine(['members', 'true'], { port }), {
    code: 0,
    out: '10.0.0.1:8301',
    err: 'note: muster members takes no arguments and ignores true\n',
  })
  const file = path.resolve('conf.example/web3.json')
  t.match(await commandLine(['services', 'register', '-name=web3', file], { port }), {
    code: 0,
    out: 'web3',
    err: 'note: muster services register ignores -name when files are given\n',
  })
})

t.test('the CLI rejects an invalid boolean environment variable', async t => {
  const { port } = await startApiStub(t, { 'GET /v1/agent/members': { body: [] } })
  for (const [name, value] of [
    ['CONSUL_HTTP_SSL', 'yes'],
    ['CONSUL_HTTP_SSL_VERIFY', 'no'],
  ] as const) {
    const { code, err } = await commandLine(['members'], { port, env: { [name]: value } })
    t.equal(code, 1)
    t.match(err, `${name} (or MUSTER_${name.slice('CONSUL_'.length)}) is "${value}"\n  write true or false`)
  }
  t.notMatch((await commandLine(['members'], { port, env: { CONSUL_HTTP_SSL: 'F' } })).err, 'true or false')
})

t.test("if ACLs filter out a whole result, the CLI prints the agent's permission hint once", async t => {
  const hint = 'a request without a token lacks node:read'
  const { port } = await startApiStub(t, {
    'GET /v1/agent/members': { body: [], headers: { 'X-Muster-Hint': hint } },
  })
  t.strictSame(await commandLine(['members'], { port }), { code: 2, out: '', err: `Nothing is shown: ${hint}\n` })
})

t.test('-token and -token-file take precedence over a token file from the environment', async t => {
  const cwd = temporaryDirectory(t, { 'a.token': 'of-a\n', 'b.token': 'of-b\n' })
  const env = { MUSTER_HTTP_TOKEN_FILE: path.join(cwd, 'a.token'), CONSUL_HTTP_TOKEN: 'of-consul' }
  const cases: readonly (readonly [flags: readonly string[], token: string])[] = [
    [[], 'of-a'],
    [['-token=written'], 'written'],
    [['-token-file=b.token'], 'of-b'],
    [['-token=written', '-token-file=b.token'], 'of-b'],
  ]
  const { port, headers } = await startApiStub(t, { 'GET /v1/agent/members': { body: [] } })
  for (const [flags, token] of cases) {
    await commandLine(['members', ...flags], { port, env, cwd })
    t.equal(headers.at(-1)?.[tokenHeader], token, flags.join(' '))
  }
  fs.rmSync(env.MUSTER_HTTP_TOKEN_FILE)
  t.match(
    (await commandLine(['members'], { port, env, cwd })).err,
    /a\.token.*\n {2}the file is set by -token-file, MUSTER_/,
  )
})

t.test(
  '-http-addr without a port uses port 80, and the connection error suggests port 8500',
  needs('all of 127.0.0.0/8'),
  async t => {
    // Nothing listens on port 80 of this address, which no other test uses.
    const { code, err } = await commandLine(['members', '-http-addr=127.80.80.80'])
    t.equal(code, 1)
    t.match(err, /no agent answers at 127\.80\.80\.80:80\n.*agents listen on 8500/)
  },
)

t.test("acl policy create prints the agent's warning about the policy's rules", async t => {
  const warning = '1:1: "kye" is not a rule keyword and has no effect. Did you mean "key"?'
  const policy = { ID: 'p1', Name: 'colors', Description: '', Rules: 'kye "color" { policy = "write" }' }
  const { port } = await startApiStub(t, {
    'PUT /v1/acl/policy': { body: policy, headers: { 'X-Muster-Warning': warning } },
  })
  const args = ['acl', 'policy', 'create', '-name', policy.Name, '-rules', policy.Rules]
  t.match(await commandLine(args, { port }), { code: 0, out: /^ID: +p1\n/, err: `Warning: ${warning}\n` })
})
