import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { putDeclaredKey } from '../../src/catalog/index.js'
import { loadOnce, PrivateFiles, readKeyFile, validatePaths } from '../../src/config/index.js'
import { needs } from '../support/needs.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { openDatacenter, writeFiles, type Files } from './datacenter.js'

const links = needs('POSIX links')
const token = 'c0ffee00-0000-4000-8000-000000000001'
const declarations = (directory = '../values'): Files => ({
  'conf/kv.json': {
    kv: [
      { prefix: 'app', directory },
      { key: 'ca', file: '../ca.pem' },
    ],
  },
})
const snapshot = `backups/2026-03-01T031200Z_n1_${token.replace(/1$/, '2')}_1.snap`
const values = { 'values/a': '1', 'ca.pem': 'PEM' }

/** An agent's files. Only `agent.json` contains the token, so the others must be recognized as files. */
const agentFiles = (home: string): Files => ({
  'conf/agent.json': {
    data_dir: path.join(home, 'data'),
    tls: { grpc: { key_file: path.join(home, 'keys/tls.key') } },
    acl: {
      enabled: true,
      tokens: { agent: token },
      declared: { tokens: [{ name: 'web', secret_file: path.join(home, 'keys/web') }] },
    },
  },
  [snapshot]: 'compressed',
  'old-data/node-id': '',
  'old-data/format.json': '',
  'conf/web.json': { service: { name: 'web', token: 'private' } },
  ...Object.fromEntries(
    ['conf/web.json.old', 'conf/.gone.hcl.swp', 'keys/tls.key', 'keys/web', 'keys/web~', 'data/serf/local.keyring'].map(
      name => [name, `private ${name}`],
    ),
  ),
})

function replace(home: string, name: string, target: string, link: (from: string, to: string) => void): void {
  fs.rmSync(path.join(home, name), { recursive: true, force: true })
  link(path.resolve(home, target), path.join(home, name))
}

const validation = (home: string): readonly string[] =>
  validatePaths([path.join(home, 'conf')]).diagnostics.flatMap(({ severity, code }) =>
    severity === 'error' ? code : [],
  )

const { symlinkSync: symlink, linkSync: hardLink, copyFileSync: copy } = fs

for (const [name, target, link, cause] of [
  ['values', 'conf', symlink, 'values is a configuration directory'],
  ['values', 'data', symlink, "values is part of the agent's data directory"],
  ['values', 'data/serf', symlink, "values is part of the agent's data directory"],
  ['values', 'old-data', symlink, "values is part of the agent's data directory"],
  ['values', 'keys', symlink, 'is a secret file'],
  ['values', 'backups', symlink, 'is a snapshot of the cluster'],
  ['values/a', 'conf/web.json', hardLink, 'values/a is a configuration file'],
  ['values/a', 'data/serf/local.keyring', hardLink, "values/a is part of the agent's data directory"],
  ['values/a', 'keys/web~', hardLink, 'values/a is a secret file'],
  ['values/a', 'conf/agent.json', copy, 'values/a contains a secret'],
  ['ca.pem', 'conf/web.json', symlink, 'ca.pem is a configuration file'],
  ['ca.pem', 'conf/web.json.old', symlink, 'ca.pem is a configuration file'],
  ['ca.pem', 'conf/.gone.hcl.swp', symlink, 'ca.pem is a configuration file'],
  ['ca.pem', 'keys/tls.key', symlink, 'ca.pem is a secret file'],
  ['ca.pem', 'data/serf/local.keyring', symlink, "ca.pem is part of the agent's data directory"],
  ...(fs.existsSync('/proc/self')
    ? ([['ca.pem', '/proc/self/environ', symlink, 'ca.pem is the state of a process']] as const)
    : []),
] as const)
  t.test(`${name} that leads to ${target} changes no key, and is reported`, links, async t => {
    const dc = await openDatacenter(t)
    const server = dc.add({ ...declarations(), ...values })
    server.write(agentFiles(server.directory))
    await server.start()
    await dc.run()
    replace(server.directory, name, target, link)
    server.write({})
    await dc.run(5000)
    t.strictSame(dc.keys, { 'app/a': '1', 'ca': 'PEM' })
    t.match(server.problems().join(), new RegExp(`declared-unreadable conf/kv.json:1: [^,]*${cause}`))
    t.strictSame(new Set(validation(server.directory)), new Set(['private-file']))
  })

t.test('a directory that is written to include the config files publishes the others, and deletes nothing', async t => {
  const dc = await openDatacenter(t)
  const server = dc.add({ ...declarations(), ...values, 'conf/ca.pem': '1', 'conf/sub/web.json': '2' })
  server.write(agentFiles(server.directory))
  await server.start()
  await dc.run()
  server.write(declarations('.'))
  await dc.run(5000)
  t.strictSame(dc.keys, { 'app/a': '1', 'app/ca.pem': '1', 'app/sub/web.json': '2', 'ca': 'PEM' })
})

t.test('a key is deleted if it holds a secret that was published before, and the others stay', links, async t => {
  const dc = await openDatacenter(t)
  const server = dc.add({ ...declarations('..'), ...values })
  server.write({ ...agentFiles(server.directory), 'data/checkout/pool': '10' })
  const published = {
    'app/conf/agent.json': `an earlier version with ${token}`,
    'app/keys/tls.key': 'private keys/tls.key',
    'app/data/serf/local.keyring': 'an earlier version',
    'app/keys/web': 'a value from before the file was replaced',
    'app/data/checkout/pool': '10',
  }
  for (const [key, value] of Object.entries(published))
    await dc.catalog.execute(putDeclaredKey({ key, value: Buffer.from(value), flags: 0n }, { prefix: 'app/' }))
  await server.start()
  await dc.run(5000)
  t.strictSame(
    Object.keys(published).filter(key => key in dc.keys),
    ['app/keys/web', 'app/data/checkout/pool'],
  )
})

t.test('a key is deleted when a setting starts to name its file as a secret', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start({ ...declarations(), ...values })
  server.write({ 'conf/tls.json': { tls: { grpc: { key_file: path.join(server.directory, 'values/a') } } } })
  await dc.run(5000)
  t.strictSame(dc.keys, { ca: 'PEM' })
})

t.test('a value in a config file that contains a secret of the agent is not written', async t => {
  const dc = await openDatacenter(t)
  const inline = (value: string): Files => ({ 'conf/kv.json': { kv: [{ key: 'a', value }] } })
  const server = await dc.start({ ...inline('1'), 'conf/acl.json': { acl: { tokens: { agent: token } } } })
  server.write(inline(`token: ${token}`))
  await dc.run(5000)
  t.strictSame([dc.keys, validation(server.directory)], [{ a: '1' }, ['private-file']])
  t.match(server.problems(), [/"a": its value contains a secret/])
})

t.test('each revision of a ConfigMap is private, and a link is checked when its file is open', links, async t => {
  const home = temporaryDirectory(t)
  writeFiles(home, { 'map/..1/conf/a.json': {}, 'map/..2/conf/a.json': {}, 'map/..2/values/a.json': '1', 'other': '1' })
  replace(home, 'map/..data', 'map/..2', symlink)
  for (const name of ['conf', 'values']) replace(home, `map/${name}`, `map/..data/${name}`, symlink)
  const { declared, settings } = loadOnce([path.join(home, 'map/conf')])
  const privateFiles = settings && new PrivateFiles(declared, settings)
  const read = (root: string, name = ''): string | undefined => {
    const source = { path: path.join(home, root), isDirectory: name !== '', prefix: '', maxValueSize: 99, privateFiles }
    const found = readKeyFile(source, name)
    return Buffer.isBuffer(found) ? found.toString() : found?.reason
  }
  t.match(read('map/..1/conf/a.json'), /is a configuration file/)
  t.equal(read('map/values', 'a.json'), '1')
  replace(home, 'map/values/a.json', 'other', symlink)
  t.match(read('map/values', 'a.json'), /replaced while it was read/)
})
