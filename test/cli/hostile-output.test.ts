import t from 'tap'
import { renderText, styled } from '../../src/cli/output/style.js'
import { printable, printableLines } from '../../src/lib/text/printable.js'
import { withoutNodeOptions, program } from '../support/agent-process.js'
import { startApiStub } from '../support/api-stub.js'
import { coloredParts } from '../support/colors.js'
import { musterProcess as muster } from '../support/muster.js'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** Clears the screen, forges a line, and reorders what follows. */
const evil = 'evil\u001b[2J\nforged\u009b31m\u202e\u007f'

const node = {
  ID: evil,
  Node: evil,
  Address: evil,
  Datacenter: evil,
  TaggedAddresses: { lan: evil },
  Meta: { [evil]: evil },
}
const responses = {
  'GET /v1/agent/members': {
    body: [
      {
        Name: evil,
        Addr: evil,
        Port: 8301,
        Status: 1,
        ProtocolCur: 2,
        Tags: { role: 'node', dc: evil, build: evil, segment: evil },
      },
    ],
  },
  'GET /v1/catalog/nodes': { body: [node] },
  'GET /v1/catalog/services': { body: { [evil]: [evil] } },
  'GET /v1/catalog/datacenters': { body: [evil] },
  'GET /v1/agent/self': { body: { Stats: { [evil]: { [evil]: evil } } } },
  'GET /v1/operator/raft/configuration': {
    body: { Servers: [{ ID: evil, Node: evil, Address: evil, Leader: true, Voter: true, ProtocolVersion: '3' }] },
  },
  'GET /v1/operator/usage': { body: { Usage: { [evil]: { Nodes: 1, Services: 1, ServiceInstances: 1 } } } },
  'GET /v1/agent/services': {
    body: { [evil]: { ID: evil, Service: evil, Address: evil, Port: 1, Tags: [evil], Origin: evil } },
  },
  'GET /v1/agent/checks': {
    body: {
      [evil]: { CheckID: evil, ServiceID: evil, Status: 'critical', Output: evil },
      _node_maintenance: { CheckID: '_node_maintenance', Node: evil, ServiceID: '', Notes: evil },
    },
  },
  'GET /v1/kv/a': {
    body: [
      { Key: 'a', Value: Buffer.from(evil).toString('base64'), Flags: 0, LockIndex: 0, CreateIndex: 1, ModifyIndex: 1 },
    ],
  },
  'GET /v1/kv/b': { body: [{ Key: evil, Value: null, Flags: 0, LockIndex: 0, CreateIndex: 1, ModifyIndex: 1 }] },
  'GET /v1/acl/roles': { body: [{ ID: 'a', Name: 'a', Description: evil, Policies: [{ ID: 'b', Name: evil }] }] },
  'GET /v1/kv/': { body: [evil] },
  'PUT /v1/agent/join/x': { status: 500, body: evil },
}

t.test('CLI commands escape control characters and newlines in the names and output that the API returns', async t => {
  const stub = await startApiStub(t, responses)
  const env = { MUSTER_HTTP_ADDR: `127.0.0.1:${stub.port}` }
  const commands = [
    ['members'],
    ['members', '-detailed'],
    ['catalog', 'nodes'],
    ['catalog', 'nodes', '-detailed'],
    ['catalog', 'services', '-tags'],
    ['catalog', 'datacenters'],
    ['info'],
    ['operator', 'raft', 'list-peers'],
    ['operator', 'usage', 'instances'],
    ['services'],
    ['kv', 'get', '-keys', ''],
    ['kv', 'get', '-detailed', 'b'],
    ['maint'],
    ['acl', 'role', 'list'],
    ['join', 'x'],
    ['members', '-format=json'],
    ['catalog', 'nodes', '-format=json'],
    ['catalog', 'services', '-format=json'],
    ['catalog', 'datacenters', '-format=json'],
    ['info', '-format=json'],
    ['operator', 'raft', 'list-peers', '-format=json'],
    ['operator', 'usage', 'instances', '-format=json'],
    ['services', '-format=json'],
  ]
  for (const args of commands) {
    const { out, err } = await muster(args, { env })
    t.match(out + err, /evil\\u001b\[2J/, args.join(' '))
    t.notMatch((out + err).replace(/[\n\t]/g, ''), /[\p{Cc}\u202e]/u, args.join(' '))
    if (args.includes('-format=json'))
      t.match(JSON.stringify(JSON.parse(out)), /evil\\u001b\[2J\\nforged/, `${args.join(' ')}: the value is intact`)
    else if (args[0] !== 'join') t.notMatch(out, /^forged/m, args.join(' '))
  }
})

t.test('kv get writes a value unchanged to a pipe, and escaped to a terminal', async t => {
  const stub = await startApiStub(t, responses)
  const env = { MUSTER_HTTP_ADDR: `127.0.0.1:${stub.port}` }
  t.equal((await muster(['kv', 'get', 'a'], { env })).out, `${evil}\n`)
  const [command, args] = withoutNodeOptions('script', ['-qec', `${process.execPath} ${program} kv get a`, '/dev/null'])
  t.equal(
    (await run(command, args, { env })).out.replaceAll('\r\n', '\n'),
    'evil\\u001b[2J\nforged\\u009b31m\\u202e\\u007f\n',
  )
})

t.test('validate colors its verdicts only on a stream that is a terminal, and never text from a file', async t => {
  const cwd = temporaryDirectory(t, { 'a.json': '{ "\\u001b[31mx\\u001b[0m": 1 }', 'b.json': '' })
  const colors = async (rest: string, variables = '') => {
    const line = `env -u NO_COLOR TERM=xterm ${variables} ${process.execPath} ${program} validate ${rest}`
    const [command, args] = withoutNodeOptions('script', ['-qec', line, '/dev/null'])
    return coloredParts((await run(command, args, { cwd })).out)
  }
  const warning = ['yellow: warning', 'yellow: 1 warning']
  t.strictSame(await colors('a.json'), ['red: error', 'red: 1 error'])
  t.strictSame(await colors('b.json | cat'), warning)
  t.strictSame(await colors('b.json 2> log; cat log'), ['green: Configuration is valid!'])
  t.strictSame(await colors('b.json', 'NO_COLOR=1'), [])
})

t.test("CLI output escapes control characters but preserves Unicode text and the CLI's own colors", async t => {
  t.equal(printable('a\tb\n\u001b[0m\u2028'), 'a\\u0009b\\n\\u001b[0m\\u2028')
  t.equal(printableLines('a\tb\nc\rd\u0000'), 'a\tb\nc\\u000dd\\u0000')
  t.equal(printable('gr\u00fc\u00df \u{1f600} e\u0301'), 'gr\u00fc\u00df \u{1f600} e\u0301')
  t.equal(renderText(styled('red', 'x')), '\u001b[31mx\u001b[0m')
  t.equal(renderText(styled('red', '\u001b[32mx')), '\u001b[31m\\u001b[32mx\u001b[0m', 'user text cannot set colors')
})
