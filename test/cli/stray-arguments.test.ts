import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { commands } from '../../src/cli/commands.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/**
 * What each command does with one more word than it requires. An entry is the name of the command, and after a colon
 * the arguments that precede that word.
 */
const decisions = {
  /** Without the word, the command would act on or report about something else than the user named. */
  error: [
    'status',
    ...['agent', 'ready', 'stop', 'leave', 'checks', 'maint: -enable', 'monitor', 'changes', 'debug', 'explain: web'],
    ...['plan', 'plan: old new', 'deploy: HEAD', 'lookup: web', 'services export', 'schema'],
    ...['catalog nodes', 'catalog services', 'event: -name=deploy payload', 'init', 'keygen', 'keyring: -install=a'],
    ...['kv get: a', 'kv put: a b', 'kv delete: a', 'kv export: a', 'kv import: []', 'kv sync: . a'],
    ...['template', 'template reload', 'template stop', 'remove: n1', 'force-leave: n1', 'rtt: n1 n2'],
    ...['join-token create', 'join-token list', 'join-token revoke: a', 'join-token generate: a'],
    ...['operator raft remove-peer: -id=a', 'operator raft transfer-leader', 'operator usage instances'],
    ...['operator autopilot set-config', 'import: -from=a', 'mirror remove-copies: -from=a'],
    ...['snapshot save: a', 'snapshot restore: a', 'snapshot inspect: a', 'snapshot decode: a'],
    ...['tls ca create', 'tls cert create: -server', 'completion: bash', 'man: pages', 'login', 'logout'],
    ...['acl bootstrap: a', 'acl agent-tokens', 'acl set-agent-token: agent a', 'acl explain: operator read'],
    ...['acl missing', 'acl translate-rules: a', 'acl translate-rules: -token-accessor=a', 'acl token clone: -id=a'],
    ...['acl templated-policy read: -name=a', 'acl templated-policy preview: -name=a'],
    ...['token', 'policy', 'role', 'auth-method', 'binding-rule'].flatMap(noun =>
      ['create', 'read', 'update', 'delete'].map(verb => `acl ${noun} ${verb}`),
    ),
  ],
  /** The command changes nothing, and its output has everything that the word could have selected. */
  note: [
    ...['info', 'version', 'members', 'services list', 'catalog datacenters', 'template status'],
    // It rejects a path that the agent does not read; test/system/e2e/edits.test.ts has that case.
    'reload',
    ...['operator raft list-peers', 'operator autopilot get-config', 'operator autopilot state'],
    ...['token', 'policy', 'role', 'auth-method', 'binding-rule', 'templated-policy'].map(noun => `acl ${noun} list`),
  ],
  /** The command accepts any number of arguments. */
  used: [
    ...['validate', 'check', 'check-config', 'doctor', 'services register', 'services deregister'],
    ...['join', 'watch', 'lock', 'exec'],
  ],
}

const nameOf = (entry: string): string => entry.replace(/:.*/, '')
const wordsOf = (entry: string): readonly string[] => entry.split(/:? /)

/** Returns a function that runs a command in a directory with one service file, against an agent that has nothing. */
async function setUp(t: Test) {
  const stub = await startApiStub(t, {})
  const cwd = temporaryDirectory(t)
  fs.writeFileSync(path.join(cwd, 'web.json'), '{"service": {"name": "web"}}')
  return async (args: readonly string[]) => {
    stub.requests.length = 0
    const result = await commandLine(args, { port: stub.port, cwd })
    return { ...result, hasActed: stub.requests.length > 0 || fs.readdirSync(cwd).length > 1 }
  }
}

/** Asserts that each command line is a usage error that sends no request, writes no file, and prints the text. */
async function assertRejected(t: Test, cases: readonly (readonly [line: string, text: string | RegExp])[]) {
  const run = await setUp(t)
  for (const [line, text] of cases) {
    const { code, out, err, hasActed } = await run(wordsOf(line))
    t.strictSame({ code, out, hasActed }, { code: 1, out: '', hasActed: false }, line)
    t.match(err, text, line)
  }
}

async function assertAccepted(t: Test, lines: readonly string[]) {
  const run = await setUp(t)
  for (const line of lines) t.equal((await run(wordsOf(line))).hasActed, true, line)
}

t.test('the table decides for every command what a stray argument does', async t => {
  const decided = Object.values(decisions).flatMap(entries => [...new Set(entries.map(nameOf))])
  t.strictSame(decided.toSorted(), commands.map(({ name }) => name).sort())
  for (const { name, load } of commands)
    t.equal((await load()).command.usage.includes('...'), decisions.used.includes(name), name)
})

t.test('a stray argument that would make the result wrong is a usage error', t =>
  assertRejected(
    t,
    decisions.error.map(entry => [`${entry} stray`, /Too many arguments|\n {2}usage: muster /]),
  ),
)

t.test('any other stray argument gets a note, and changes neither the output nor the exit code', async t => {
  const run = await setUp(t)
  for (const name of decisions.note) {
    const plain = await run(wordsOf(name))
    const note = `note: muster ${name} takes no arguments and ignores stray\n`
    t.strictSame(await run(wordsOf(`${name} stray`)), { ...plain, err: note + plain.err }, name)
  }
})

t.test('maint shows the command that puts the named service into maintenance', t =>
  assertRejected(t, [
    ['maint -enable web3', '  muster maint -enable -service=web3\n'],
    ['maint web3', '  muster maint -enable -service=web3\n'],
    ['maint web3 -disable', '  muster maint -disable -service=web3\n'],
    ['maint -enable 1', '  muster maint -enable -service=1\n'],
    ['maint -enable a;b', `  muster maint -enable -service='a;b'\n`],
    ['maint -enable -reason waiting db', /^(?![^]*-service=db)[^]*quote a reason/],
    ['maint -enable -service=web -reason kernel update', /^(?![^]*-service=update)[^]*quote a reason/],
    ['maint -token=secret -http-addr=n2:8500 -enable web3', '-enable -token=TOKEN -http-addr=n2:8500 -service=web3\n'],
    ['maint enable', 'write -enable'],
  ]),
)

t.test('a flag that follows an argument is a usage error, unless it belongs to a program or follows --', async t => {
  await assertRejected(t, [
    ['members stray -status=failed', 'remove the argument before -status'],
    ['info stray -http-addr n2:8500', 'remove the argument before -http-addr'],
    ['kv put color -cas', 'options go before the arguments: -cas follows an argument'],
    ['join 10.0.0.1 -wan', '-wan follows an argument'],
    ['acl set-agent-token agent --token=secret', /--token follows an argument\n(?![^]*secret)/],
    ['lock jobs -n=3 backup', 'options go before the prefix'],
  ])
  await assertAccepted(t, ['kv put color -5', 'kv put -- color -cas', 'lock jobs backup -n=3', 'exec ls -verbose'])
})

t.test('a separate value after a boolean flag is a usage error, unless ignoring it changes nothing', async t => {
  await assertRejected(t, [
    ['members -wan false', 'write -wan=false'],
    ['members -wan no', 'write -wan=false'],
    ['members -detailed true -status=failed', 'write -detailed=true'],
    ['maint -enable false', 'write -enable=false'],
    ['maint -enable true -service=web3', 'write -enable=true'],
    ['operator autopilot set-config -cleanup-dead-servers False', 'write -cleanup-dead-servers=false'],
    ['kv put -base64 false color', 'write -base64=false'],
    ['join -wan false 10.0.0.1', 'write -wan=false'],
    ['lock -shell false jobs backup', 'write -shell=false'],
    ['exec -shell false uptime', 'write -shell=false'],
  ])
  await assertAccepted(t, [
    ...['maint -enable true', 'members -wan true', 'members -wan=false false', 'members -detailed n1'],
    ...['exec -verbose false', 'kv put -base64=false false color', 'kv put -cas 0 color'],
  ])
})

t.test('an empty flag that would widen the target is a usage error', async t => {
  const flagsOf = {
    'maint -enable': ['service'],
    'event -name=deploy -service=web': ['node', 'tag'],
    'event -name=deploy': ['service'],
    'exec': ['node', 'service', 'tag'],
    'watch -type=checks': ['service', 'state'],
    'watch -type=event': ['name'],
    'watch -type=service -service=web': ['tag'],
    'changes': ['service', 'node', 'accessor'],
    'services deregister -id=web': ['node'],
    'kv import': ['prefix'],
    'operator raft transfer-leader': ['id'],
    'join-token create': ['node', 'node-prefix', 'service'],
    'acl policy update -name=web': ['id'],
    'acl binding-rule list': ['method'],
    'acl token create': ['policy-id', 'role-id', 'expires-ttl'],
    'acl binding-rule create -method=ci -bind-name=web': ['selector'],
    'acl token update -id=a': ['append-policy-id', 'append-role-id'],
    'acl missing': ['accessor'],
    'acl explain operator read': ['accessor'],
  }
  await assertRejected(
    t,
    Object.entries(flagsOf).flatMap(([line, names]) =>
      names.map(name => [`${line} -${name}=`, `-${name} is empty`] as const),
    ),
  )
  await assertAccepted(t, [
    ...['maint -enable -reason=', 'members -filter=', 'changes -key=', 'services register -name=web -id= -address='],
    ...[
      'acl policy read -id= -name=web',
      'acl binding-rule update -id=a -selector=',
      'kv get -datacenter= -token= color',
    ],
  ])
})

t.test('a second value for a flag that selects one target is a usage error', async t => {
  await assertRejected(t, [
    ['maint -enable -service=web1 -service=web2', '-service is given twice'],
    ['services deregister -id=web1 -id=web2', '-id is given twice'],
    ['exec -node=n1 -node=n2 uptime', '-node is given twice'],
    ['acl token delete -id=a -accessor-id=b', '-id is given twice'],
    ['acl policy delete -name=a -name=b', '-name is given twice'],
    ['operator raft remove-peer -id=a -id=b', '-id is given twice'],
    ['keyring -remove=a -remove=b', '-remove is given twice'],
  ])
  await assertAccepted(t, [
    'maint -enable -service=web1 -service=web1',
    'members -format=pretty -format=json',
    'join-token create -service=a -service=b',
  ])
})

t.test('a flag that the command would ignore, with another result, is a usage error', async t => {
  await assertRejected(t, [
    ['services register -name=other web.json', '-name cannot be combined with files'],
    ['services register -port=81 web.json', '-port cannot be combined with files'],
    ['kv put -modify-index=42 color red', 'Cannot specify -modify-index without -cas'],
    ['kv put -session=a color red', 'Cannot specify -session without -acquire or -release'],
    ['acl token read -self -id=a', 'Cannot specify both -self and -id'],
  ])
  await assertAccepted(t, [
    ...['services register -name=web web.json', 'services register -tag= web.json'],
    ...['kv put -cas=false -modify-index=42 color red', 'kv put -session= color red'],
  ])
})

t.test("services deregister -node does not deregister the agent's own service with the same ID", async t => {
  const stub = await startApiStub(t, {
    'GET /v1/agent/services': { body: { web: {} } },
    'GET /v1/catalog/nodes': { body: [] },
    'PUT /v1/agent/service/deregister/web': {},
  })
  await commandLine(['services', 'deregister', '-id=web', '-node=n2'], { port: stub.port })
  t.strictSame(
    stub.requests.filter(request => request.startsWith('PUT')),
    ['PUT /v1/agent/service/deregister/web?node=n2'],
  )
})
