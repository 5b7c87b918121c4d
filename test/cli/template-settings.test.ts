import fs from 'node:fs'
import path from 'node:path'
import { Readable } from 'node:stream'
import t, { type Test } from 'tap'
import { connectionOf } from '../../src/cli/template/connection.js'
import { templateFlags } from '../../src/cli/template/flags.js'
import { readSettings, type TemplateSettings } from '../../src/cli/template/settings.js'
import { sslSettings } from '../../src/cli/template/ssl.js'
import { flagValue, parseFlags } from '../../src/lib/process/flags.js'
import { commandLine } from '../support/command-line.js'
import { needsSymlinks } from '../support/needs.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const template = (name: string, more = ''): string => `template { contents = "x" destination = "/${name}" ${more} }\n`

/** Writes files into a directory, which is given as `-config`. */
function configured(t: Test, files: Readonly<Record<string, string | Buffer>>, env: Record<string, string> = {}) {
  const directory = temporaryDirectory(t)
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(directory, name)), { recursive: true })
    fs.writeFileSync(path.join(directory, name), text)
  }
  let err = ''
  const io = {
    out: () => undefined,
    err: (text: string) => (err += text),
    stdin: Readable.from([]),
    env,
    cwd: directory,
    color: false,
    errColor: false,
    width: undefined,
    interrupted: new AbortController().signal,
  }
  const read = (args: readonly string[] = [], previous?: TemplateSettings) =>
    readSettings(parseFlags(templateFlags, ['-config', directory, ...args]), io, previous)
  return { directory, io, read, err: () => err.replaceAll(directory + path.sep, '').replaceAll(path.sep, '/') }
}

t.test(
  'template -config reads a directory recursively in lexical order, regardless of file extensions',
  needsSymlinks,
  async t => {
    const { directory, read, err } = configured(t, {
      'a.hcl': template('a'),
      'b/deep/c': '{ "template": { "contents": "x", "destination": "/c" } }',
      'd.cfg': template('d'),
      'e.json': template('e'),
    })
    fs.symlinkSync(directory, path.join(directory, 'loop'))
    t.strictSame([[...read().templates.keys()], err()], [['/a', '/c', '/d', '/e'].map(name => path.resolve(name)), ''])
  },
)

t.test('template -config skips dotfiles, backups and unrelated files with a warning', async t => {
  const others = {
    '.git/x.hcl': template('x'),
    '.x.hcl': template('x'),
    'x.hcl.bak': template('x'),
    'x.hcl~': template('x'),
    'x.old': template('x'),
    'x.ctmpl': '{{key "a"}}',
    'x.bin': Buffer.from([0xc3, 0x28]),
    'x.env': 'a = "hunter2"',
    'x.conf': `${template('x')} once = "maybe"`,
    'sub/x.hcl': 'template {',
    'sub/copy.hcl': template('a'),
  }
  const { read, err } = configured(t, { 'a.hcl': template('a'), ...others })
  t.strictSame([...read().templates.keys()], [path.resolve('/a')])
  for (const name of Object.keys(others)) t.match(err(), ` ${name.replace('.git/x.hcl', '.git')} is skipped`)
  t.notMatch(err(), 'hunter2')
})

t.test('template -config fails on bad syntax in a top-level .hcl file, or on reload in any file in use', async t => {
  t.throws(() => configured(t, { 'a.hcl': template('a'), 'b.hcl': 'template {' }).read(), /has errors/)
  const { directory, read } = configured(t, { 'a.hcl': template('a'), 'b': template('b'), 'notes': '' })
  const running = read()
  fs.writeFileSync(path.join(directory, 'notes'), 'not in use')
  t.equal(read([], running).templates.size, 2)
  fs.writeFileSync(path.join(directory, 'b'), 'template {')
  t.throws(() => read([], running), /has errors/)
})

t.test("muster template accepts consul-template's alternative spellings of keys and flags", async t => {
  for (const [text, flag, value] of [
    ['consul = "a:1"', 'consul-addr', 'a:1'],
    ['Consul { Address = "a:1" }', 'consul-addr', 'a:1'],
    ['consul { address = "a:1" } consul { address = "b:1" }', 'consul-addr', 'b:1'],
    ['{ "consul": [{ "auth": [{ "username": "a", "password": "b" }] }] }', 'consul-auth', 'a:b'],
    ['consul { namespace = "a" }', 'consul-namespace', 'a'],
    ['consul { retry { backoff = 1000000 } }', 'consul-retry-backoff', '1000000ns'],
    ['exec { splay = "5s" reload_signal = "" env { pristine = false } }', 'exec', undefined],
    ['log_file { path = "a.log" }', 'log-file', 'a.log'],
    ['kill_signal = "SIGKILL" reload_signal = ""', 'kill-signal', 'SIGKILL'],
  ] as const) {
    const { read, err } = configured(t, { 'a.hcl': template('a'), 'b.hcl': text })
    t.strictSame([flagValue(read().flags, flag), err()], [value, ''], text)
  }
  for (const text of ['command_timeout = 0', 'command_timeout = "0s"', 'exec { timeout = "0" kill_timeout = "1s" }'])
    t.equal(
      configured(t, { 'a.hcl': template('a', text) })
        .read()
        .templates.get(path.resolve('/a'))?.definition.commandTimeout,
      0,
    )
  const { read, err } = configured(t, { 'a.hcl': template('a') + template('a', 'backup = true') })
  t.equal(
    read(['-vault-renew-token=false', '-dedup', '-retry=1s']).templates.get(path.resolve('/a'))?.definition.backup,
    true,
  )
  t.match(err(), /-dedup.*no effect[^]*Vault[^]*the later one is used/)
  t.match(await commandLine(['template', '-version']), { code: 0, out: /^muster v\d/ })
})

t.test("a duration in muster template's settings requires a unit, unless it is 0", async t => {
  for (const text of [
    'command_timeout = 30',
    'exec { timeout = -1 }',
    'wait { min = 2 }',
    'wait { min = 0 max = 9 }',
  ]) {
    const { read, err } = configured(t, { 'a.hcl': template('a', text) })
    t.throws(read)
    t.match(err(), /error bad-duration/, text)
  }
})

t.test('muster template flags override the environment, which overrides files; lists are concatenated', async t => {
  const text = 'exec { command = ["a", "b"] kill_timeout = "1s" splay = "1s" env { whitelist = "A,B" } }'
  const env = { CT_LOCAL_CONFIG: 'exec { kill_timeout = "2s" splay = "2s" }', CONSUL_TEMPLATE_LOG: 'DEBUG' }
  const { exec, log } = configured(t, { 'a.hcl': text }, env).read(['-exec-splay=3s', '-exec-env-allowlist=C'])
  t.strictSame(
    [exec?.command, exec?.killTimeout, exec?.splay, exec?.env.allowlist, log.level],
    [['a', 'b'], 2000, 3000, ['A', 'B', 'C'], 'debug'],
  )
})

t.test('commands run by muster template get CONSUL_HTTP_* variables for the agent that it queries', async t => {
  for (const [args, env, expected] of [
    [[], {}, { CONSUL_HTTP_ADDR: '127.0.0.1:8500' }],
    [[], { MUSTER_HTTP_ADDR: 'a:1' }, { CONSUL_HTTP_ADDR: 'a:1' }],
    [['-consul-addr=b:1'], { MUSTER_HTTP_ADDR: 'a:1' }, { CONSUL_HTTP_ADDR: 'b:1', MUSTER_HTTP_ADDR: 'b:1' }],
    [
      ['-consul-addr=b:1', '-consul-token=x', '-consul-ssl'],
      { CONSUL_HTTP_TOKEN_FILE: 'other' },
      { CONSUL_HTTP_ADDR: 'b:1', CONSUL_HTTP_SSL: 'true', CONSUL_HTTP_TOKEN: 'x', CONSUL_HTTP_TOKEN_FILE: '' },
    ],
  ] as const) {
    const { read, io } = configured(t, { 'a.hcl': template('a') }, env)
    t.strictSame((await connectionOf(read(args).flags, io)).env, expected)
  }
})

t.test('any field of the ssl block enables TLS, and none is used while it is disabled', t => {
  const ca = { CACERT: '', CAPATH: '' }
  for (const [block, expected] of [
    ['', {}],
    ['cert = "" ca_cert = "" server_name = ""', {}],
    ['enabled = false verify = false ca_cert = "absent" cert = "absent"', { HTTP_SSL: 'false' }],
    ['verify = true', { HTTP_SSL: 'true', HTTP_SSL_VERIFY: 'true' }],
    ['verify = false', { HTTP_SSL: 'true', HTTP_SSL_VERIFY: 'false' }],
    ['server_name = "a"', { HTTP_SSL: 'true', TLS_SERVER_NAME: 'a' }],
    ['key = "k"', { HTTP_SSL: 'true' }],
    ['cert = "c" key = ""', { HTTP_SSL: 'true', CLIENT_CERT: 'c', CLIENT_KEY: 'c' }],
    ['cert = "c" key = "k"', { HTTP_SSL: 'true', CLIENT_CERT: 'c', CLIENT_KEY: 'k' }],
    ['ca_path = "p"', { HTTP_SSL: 'true', ...ca, CAPATH: 'p' }],
    ['ca_cert_bytes = "b"', { HTTP_SSL: 'true', ...ca, ca: 'b' }],
    ['ca_cert_bytes = "b" ca_cert = "f"', { HTTP_SSL: 'true', ...ca, CACERT: 'f' }],
  ] as const) {
    const { read, err } = configured(t, { 'a.hcl': `${template('a')}consul { ssl { ${block} } }` })
    const { variables, ca: inline } = sslSettings(read().flags)
    t.strictSame([JSON.parse(JSON.stringify({ ...variables, ca: inline })), err()], [expected, ''], block)
  }
  t.end()
})
