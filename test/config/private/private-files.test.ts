import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { listKeyFiles, loadOnce, PrivateFiles, readKeyFile } from '../../../src/config/index.js'
import { formatSnapshotName } from '../../../src/model/snapshot-name.js'
import { writeFiles, type Files } from '../../declared/datacenter.js'
import { needs } from '../../support/needs.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const links = needs('POSIX links')
const descriptions = {
  config: 'a configuration file of the agent',
  secret: 'a secret file of the agent',
  data: "part of the agent's data directory",
}
const secrets = {
  agent: 'c0ffee00-0000-4000-8000-000000000001',
  encrypt: Buffer.alloc(32, 1).toString('base64'),
  mirror: 'the token of the mirror',
  etcd: 'the password of etcd',
  docker: 'the token of containers',
}

/** An agent with the directories `conf`, `data` and `keys`. Each of the files contains its name. */
function openAgent(t: Test, names: readonly string[], more: Files = {}) {
  const home = temporaryDirectory(t)
  const at = (name: string): string => path.join(home, name)
  writeFiles(home, {
    ...Object.fromEntries(names.map(name => [name, name])),
    'conf/agent.json': {
      data_dir: at('data'),
      tls: { grpc: { key_file: at('keys/tls.key') } },
      acl: { enabled: true, declared: { tokens: [{ name: 'web', secret_file: at('keys/web') }] } },
    },
    ...more,
  })
  const { declared, settings, diagnostics } = loadOnce([at('conf')])
  if (settings === undefined) throw new Error(JSON.stringify(diagnostics))
  return { at, declared, settings, files: new PrivateFiles(declared, settings) }
}

void t.test("the agent's files and their backups are private, and their neighbors are not", async t => {
  const expected = {
    'conf/agent.json': descriptions.config,
    'conf/agent.json.old': descriptions.config,
    'conf/.gone.hcl.swp': descriptions.config,
    'conf/notes.txt': undefined,
    'keys/tls.key': descriptions.secret,
    'keys/tls.key.old': descriptions.secret,
    'keys/web': descriptions.secret,
    'keys/web~': descriptions.secret,
    'keys/web.conf': undefined,
    'keys/other.json': undefined,
    'keys/other.json~': undefined,
    'data/serf/local.keyring': descriptions.data,
    'old/node-id': descriptions.data,
    'old/format.json': descriptions.data,
    'old/serf/local.keyring': descriptions.data,
    'values/node-id': undefined,
  }
  const { at, files } = openAgent(t, Object.keys(expected))
  for (const [name, what] of Object.entries(expected)) t.equal(files.describe(at(name)), what, name)
})

void t.test('a file that appears after the first lookup is private by its location', async t => {
  const { at, files } = openAgent(t, ['data/a'])
  t.capture(performance, 'now', () => -1)
  t.equal(files.describe(at('data/a')), descriptions.data)
  writeFiles(at(''), { 'conf/new.json': '', 'data/new/b': '', 'keys/web': '' })
  t.strictSame(
    ['conf/new.json', 'data/new/b', 'keys/web'].map(name => files.describe(at(name))),
    [descriptions.config, descriptions.data, descriptions.secret],
  )
})

void t.test('a private file is recognized through a hard link, and in each revision of a volume', links, async t => {
  const originals = { config: 'conf/agent.json', secret: 'keys/web~', data: 'data/serf/local.keyring' } as const
  const { at, files } = openAgent(t, [...Object.values(originals), 'keys/..2024/web', 'disk/data.mdb', 'www/a'])
  for (const [kind, name] of Object.entries(originals)) fs.linkSync(at(name), at(`${kind}-link`))
  fs.symlinkSync(at('disk'), at('data/store'))
  fs.symlinkSync(at('www'), at('data/www'))
  for (const [kind, what] of Object.entries(descriptions)) t.equal(files.describe(at(`${kind}-link`)), what)
  t.equal(files.describe(at('keys/..2024/web')), descriptions.secret)
  t.equal(files.describe(at('disk/data.mdb')), descriptions.data, 'the store may be on another disk')
  t.equal(files.describe(at('www/a')), undefined, 'other links in the data directory are not followed')
})

void t.test('the environment of a process is private, and the kernel version is not', needs('Linux'), async t => {
  const { files } = openAgent(t, [])
  t.equal(files.describe(fs.realpathSync('/proc/self/environ')), 'the state of a process')
  t.equal(files.describeDirectory(fs.realpathSync('/proc/self'), '/values'), 'the state of a process')
  t.equal(files.describe('/proc/version'), undefined)
})

void t.test('a source that is a link to a private directory is not listed', links, async t => {
  const { at, files } = openAgent(t, ['conf/notes.txt', 'data/a', 'www/a'])
  const list = (name: string) =>
    Array.from(
      listKeyFiles({ path: at(name), isDirectory: true, prefix: '', maxValueSize: 9999, privateFiles: files }),
      one => (one.type === 'error' ? one.code : one.name),
    )
  for (const name of ['conf', 'data', 'www']) fs.symlinkSync(at(name), at(`to-${name}`))
  t.strictSame(['to-conf', 'to-data', 'to-www'].map(list), [['private-file'], ['private-file'], ['', 'a']])
  t.ok(list('conf').includes('notes.txt'), 'a source that names the config directory has its other files')
})

void t.test('a private file, or one that contains a secret of the settings, has no value', async t => {
  const copies = Object.fromEntries(Object.entries(secrets).map(([name, secret]) => [`keys/${name}`, `a ${secret} b`]))
  const { at, declared, settings } = openAgent(t, ['keys/web', 'keys/short'], copies)
  const privateFiles = new PrivateFiles(declared, {
    ...settings,
    acl: { ...settings.acl, tokens: { ...settings.acl.tokens, agent: secrets.agent, dns: 'short' } },
    encryption: { ...settings.encryption, encrypt: secrets.encrypt },
    mirror: { ...settings.mirror, token: secrets.mirror },
    etcd: { ...settings.etcd, password: secrets.etcd },
    sources: { ...settings.sources, docker: { ...settings.sources.docker, token: secrets.docker } },
  })
  const source = { path: at('keys'), isDirectory: true, prefix: '', maxValueSize: 99, privateFiles }
  const read = (name: string): string => {
    const found = readKeyFile(source, name)
    return Buffer.isBuffer(found) ? found.toString() : `${found?.code}: ${found?.reason}`
  }
  t.match(read('web'), /^private-file: .*is a secret file/)
  for (const name of Object.keys(secrets)) t.match(read(name), /^private-file: .*contains a secret/, name)
  t.equal(read('short'), 'keys/short', 'a short secret may occur by chance')
})

void t.test('a stored value counts as leaked only if it came from a file that holds secrets', async t => {
  const { at, files } = openAgent(t, ['keys/web', 'data/acl-tokens.json', 'data/mine', 'www/a'])
  const isLeaked = (name: string, value = name, key = path.basename(name)) =>
    files.isOriginOf(Buffer.from(value), at(name), key)
  t.ok(isLeaked('keys/web'))
  t.notOk(isLeaked('keys/web', 'keys/new'), 'another value')
  t.ok(isLeaked('data/acl-tokens.json', 'older content'), "the agent's data changes")
  t.notOk(isLeaked('data/acl-tokens.json', 'my value', 'my-key'), 'a key that was later linked there')
  t.notOk(isLeaked('data/mine'), "the user's own file in the data directory")
  t.notOk(isLeaked('www/a', 'a\0'))
  t.notOk(isLeaked('data/cluster-key'), 'a missing file')
})

void t.test('a scheduled snapshot is private in any directory', async t => {
  const { at, files } = openAgent(t, [])
  const name = formatSnapshotName({ time: 0, node: 's1', clusterId: secrets.agent, sequence: 1 })
  t.match(files.describe(at(`keys/${name}`)), /snapshot/)
})

void t.test('a config or data directory that replaces another is private at once', async t => {
  for (const [directory, what] of [
    ['conf', descriptions.config],
    ['data', descriptions.data],
  ] as const) {
    const { at, files } = openAgent(t, ['data/a', 'next/new.json'])
    // The index seems to take an hour to build, so it does not expire.
    const times = [0, 3_600_000]
    const { restore } = t.capture(performance, 'now', () => times.shift() ?? 0)
    const before = files.describe(at('next/new.json'))
    fs.renameSync(at(directory), at('previous'))
    fs.renameSync(at('next'), at(directory))
    const after = files.describe(at(`${directory}/new.json`))
    restore()
    t.strictSame([before, after], [undefined, what])
  }
})

void t.test('a config file on the command line is private, and so is the secret file of a running token', async t => {
  const { at, declared, settings } = openAgent(t, ['keys/web', 'keys/agent.json', 'keys/other.json'])
  const configFiles = { ...declared.configFiles, paths: [at('keys/agent.json')], secretFiles: [] }
  const files = new PrivateFiles({ ...declared, configFiles }, settings)
  t.strictSame(
    ['keys/agent.json', 'keys/web', 'keys/other.json'].map(name => files.describe(at(name))),
    [descriptions.config, descriptions.secret, undefined],
  )
})

void t.test("the command line's settings are private, and a package.json only if it has some", async t => {
  const packages = { 'app/package.json': { muster: { token: 'a' } }, 'package.json': { name: 'a' } }
  const { at, files } = openAgent(t, ['app/.musterrc'], packages)
  const { restore } = t.capture(process, 'cwd', () => at('app'))
  const found = ['app/.musterrc', ...Object.keys(packages)].map(name => files.describe(at(name)))
  restore()
  t.strictSame(found, [descriptions.secret, descriptions.secret, undefined])
})

void t.test('the target of a link is private if the link is a config file or a secret data file', links, async t => {
  const { at, files } = openAgent(t, ['data/a', 'www/tokens', 'www/web', 'www/web~'])
  fs.symlinkSync(at('www/tokens'), at('data/acl-tokens.json'))
  fs.symlinkSync(at('www/web'), at('conf/web.json'))
  t.strictSame(
    ['www/tokens', 'www/web', 'www/web~'].map(name => files.describe(at(name))),
    [descriptions.data, descriptions.config, descriptions.config],
  )
})

void t.test("only a value that resembles a process's environment counts as leaked from it", needs('Linux'), async t => {
  const { files } = openAgent(t, [])
  const isLeaked = (value: string) => files.isOriginOf(Buffer.from(value), '/proc/self/environ', '')
  t.strictSame(['A=1\0', 'my value'].map(isLeaked), [true, false])
})
