import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { afterDeclarations } from '../../src/app/roles/server-declarations.js'
import {
  countWrittenData,
  createSession,
  destroySession,
  drafted,
  kvAcquire,
  kvCas,
  kvDelete,
  kvDeleteCas,
  kvDeleteTree,
  kvPut,
  kvRelease,
  runTransaction,
  startMirror,
  type CatalogCommand,
  type KvData,
  type TxnOp,
} from '../../src/catalog/index.js'
import { kvKey } from '../../src/catalog/keys.js'
import { encodeKv } from '../../src/catalog/kv/kv-codec.js'
import { derivedUuid } from '../../src/lib/text/uuid.js'
import { milliseconds } from '../../src/lib/time/duration.js'
import { callerAllowed } from '../support/caller.js'
import { failOn } from '../support/failing-fs.js'
import { needsSymlinks } from '../support/needs.js'
import { kv, openDatacenter, type Datacenter, type Files } from './datacenter.js'

const data = (key: string, value = 'api'): KvData => ({ key, value: Buffer.from(value), flags: 0n })
const entries = (...list: readonly object[]): Files => ({ 'conf/kv.json': { kv: list } })
const directory = { prefix: 'config', directory: '../values' }

/** Writes or deletes a key as a server of an earlier release does, without the guard. */
const unguarded = (key: string, value?: string): CatalogCommand<void> =>
  drafted(draft => {
    if (value === undefined) draft.delete(kvKey(key))
    else draft.put(kvKey(key), encodeKv(data(key, value)))
  })

async function openSession({ catalog }: Datacenter): Promise<string> {
  const zero = milliseconds(0)
  const request = { id: derivedUuid('session'), name: '', node: 's1', behavior: '', ttl: '', lockDelay: zero }
  return (await catalog.execute(createSession({ ...request, checks: [], nodeChecks: [], serviceChecks: [] }, zero)))
    .result
}

t.test('values, files and directories become keys, byte for byte', async t => {
  const dc = await openDatacenter(t)
  const binary = Buffer.from([0xef, 0xbb, 0xbf, 0, 255, 13, 10])
  const server = await dc.start({
    ...entries(
      { key: 'app/flag', value: 'on', flags: 7 },
      { key: 'app/empty', value: '' },
      { key: 'app/ca', file: 'tls/ca.pem' },
      directory,
    ),
    'conf/tls/ca.pem': 'PEM\n',
    'values/web,prod/data.yml': binary,
    'values/.git/HEAD': 'ref',
    'values/.env': '',
  })
  t.strictSame(dc.keys, {
    'app/ca': 'PEM\n',
    'app/empty': '',
    'app/flag': 'on',
    'config/web,prod/data.yml': binary.toString(),
  })
  t.strictSame(
    [dc.catalog.kv.get('config/web,prod/data.yml')?.value, dc.catalog.kv.get('app/flag')?.flags],
    [binary, 7n],
  )
  t.strictSame(countWrittenData(dc.catalog, { id: server.id, name: server.name, initialToken: '' }), {})
})

t.test('only the difference is written, also after a restart or when a declaration moves', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start({ ...entries(directory), 'values/a': '1', 'values/b': '1' })
  const { revision } = dc.catalog
  const modified = dc.catalog.kv.get('config/b')?.modified
  server.stop()
  await server.start()
  await dc.run(3000)
  t.equal(dc.catalog.revision, revision)
  server.write({ 'conf/kv.json': `\n\n${JSON.stringify({ kv: [directory] })}`, 'values/a': '2' })
  await dc.run()
  t.strictSame(
    [dc.keys['config/a'], dc.catalog.kv.get('config/b')?.modified, dc.catalog.origins.get('key', 'config/b')?.modified],
    ['2', modified, modified],
  )
  t.match(dc.catalog.origins.locationOf('key', 'config/b'), /kv.json:3$/)
})

t.test('every way to change a declared key is rejected with its position', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start({ ...entries({ key: 'app/flag', value: 'on' }, directory), 'values/a': '1' })
  const session = await openSession(dc)
  for (const key of ['app/flag', 'config/a']) {
    const message = `the key "${key}" is declared at ${path.join(server.directory, 'conf/kv.json')}:1: change it there`
    const index = dc.catalog.kv.get(key)?.modified ?? 0
    const commands = [
      kvPut(data(key)),
      kvCas(data(key), index),
      kvCas(data(key), 0),
      kvAcquire(data(key), session),
      kvRelease(data(key), session),
      kvDelete(key),
      kvDeleteCas(key, 1),
      kvDeleteTree(key.slice(0, 3)),
    ]
    for (const command of commands) await t.rejects(dc.catalog.execute<boolean>(command), { status: 409, message })
    for (const verb of ['set', 'cas', 'lock', 'unlock', 'delete', 'delete-cas', 'delete-tree']) {
      const ops: TxnOp[] = [
        { kind: 'kv', verb: 'set', data: data('other'), index: 0, session: '' },
        { kind: 'kv', verb, data: data(key), index, session },
      ]
      t.strictSame(await runTransaction(dc.catalog, ops), { errors: [{ opIndex: 1, what: message }] }, verb)
    }
  }
  t.strictSame(dc.keys, { 'app/flag': 'on', 'config/a': '1' })
})

t.test('a write that was planned before a key was declared conflicts with the declaration', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start(kv({ other: '' }))
  await dc.catalog.execute(kvPut(data('a/b', 'api')))
  const plans = [kvPut(data('a/b', 'late')), kvDelete('a/b'), kvDeleteTree('a/')].map(command => command(dc.catalog))
  server.write(kv({ 'other': '', 'a/b': 'api' }))
  await dc.run()
  for (const plan of plans)
    await t.rejects(
      dc.catalog.execute(() => plan),
      { code: 'CATALOG_CONFLICT' },
    )
})

t.test('an initial key is written while it is absent, and otherwise belongs to the API', async t => {
  const dc = await openDatacenter(t)
  await dc.catalog.execute(kvPut(data('existing')))
  const initial = (value: string): Files =>
    entries(...['counter', 'existing', 'owned'].map(key => ({ key, value, initial: true })))
  const server = await dc.start(kv({ owned: 'file' }))
  server.write(initial('0'))
  await dc.run()
  t.strictSame(dc.keys, { counter: '0', existing: 'api', owned: 'file' })
  for (const command of [kvPut(data('counter', '5')), kvPut(data('owned')), kvDelete('existing')])
    await dc.catalog.execute(command)
  await dc.run()
  server.write(initial('1'))
  await dc.run()
  server.write(entries())
  await dc.run(3000)
  t.strictSame(dc.keys, { counter: '5', existing: '0', owned: 'api' })
})

t.test('a key is deleted once no file has changed for four seconds, and only if the files owned it', async t => {
  const dc = await openDatacenter(t)
  const server = dc.add({ ...entries(directory), 'values/a': '1', 'values/b': '1', 'values/c/d': '1' })
  await server.start(true)
  await dc.run()
  await dc.catalog.execute(kvPut(data('config/api')))
  const steps = [{ 'values/b': undefined }, { 'values/a': '1' }, { 'conf/web.json': {} }, { 'values/c': undefined }]
  for (const step of steps) {
    server.copy(step)
    await dc.run(3000)
    t.equal(Object.keys(dc.keys).length, 4)
  }
  await dc.run(1500)
  t.strictSame(dc.keys, { 'config/a': '1', 'config/api': 'api' })
  server.write({ 'conf/kv.json': undefined })
  await dc.run(0)
  t.strictSame(
    [dc.keys, [...dc.catalog.origins.ids('prefix')]],
    [{ 'config/api': 'api' }, []],
    'a reload does not wait',
  )
})

t.test('a file that cannot be read does not delay a deletion, and constant changes do for a minute', async t => {
  const dc = await openDatacenter(t)
  const declare = (...keys: readonly string[]) => entries(directory, ...keys.map(key => ({ key, value: '' })))
  const server = dc.add(declare('a', 'b'))
  await server.start(true)
  await dc.run()
  server.copy(declare('a'))
  await dc.run(4500)
  t.strictSame(dc.keys, { a: '' })
  for (let second = 0; second < 60; second += 3) {
    server.copy(entries(directory, { key: 'busy', value: `${second}` }))
    await dc.run(0)
    t.equal(dc.keys.a, '')
    await dc.clock.advance(3000)
  }
  await dc.run()
  t.strictSame(dc.keys, { busy: '57' })
})

t.test('removing an entry releases the keys that existed before it and that the files never changed', async t => {
  const dc = await openDatacenter(t)
  const names = ['same', 'changed', 'restored', 'file-deleted'].map(name => `config/${name}`)
  for (const key of [...names, 'inline', 'moved']) await dc.catalog.execute(kvPut(data(key)))
  const inline = (...keys: readonly string[]) => keys.map(key => ({ key, value: 'api', flags: 1 }))
  const server = await dc.start({
    ...entries(directory, ...inline('inline', 'moved', 'written')),
    'values/same': 'api',
    'values/changed': 'file',
    'values/restored': 'file',
    'values/file-deleted': 'api',
    'values/new': 'api',
  })
  server.write({
    ...entries(directory, ...inline('inline')),
    'conf/moved.json': { kv: inline('moved', 'written') },
    'values/restored': 'api',
    'values/file-deleted': undefined,
  })
  await dc.run()
  server.stop()
  const restored = await openDatacenter(t)
  await restored.catalog.restore((await dc.catalog.save()).entries)
  const successor = await restored.start({
    ...entries(directory),
    'conf/moved.json': { kv: inline('moved', 'inline', 'written') },
  })
  const revert = { 'conf/kv.json': undefined, 'conf/moved.json': undefined }
  t.strictSame(await successor.plan(revert), [
    'remove config/changed',
    'remove config/new',
    'remove config/restored',
    'remove written',
  ])
  successor.write(revert)
  await restored.run()
  t.strictSame(restored.keys, { 'config/same': 'api', 'inline': 'api', 'moved': 'api' })
  t.strictSame([...restored.catalog.origins.ids('key')], [])
})

for (const entry of [directory, { ...directory, initial: true }])
  t.test(`a server is not ready until ${JSON.stringify(entry)} has been loaded once`, async t => {
    const dc = await openDatacenter(t)
    const server = await dc.start(entries(entry))
    const readiness = { lostContact: () => undefined, readiness: () => Promise.resolve({ writable: true } as const) }
    const open = (store: string) => afterDeclarations({ readiness, store }, server.declarations)
    const single = open('single-server')
    t.match(await single.readiness(), { writable: false, serving: false, reason: /never been loaded/ })
    t.match(await open('etcd').readiness(), { writable: false, serving: true })
    server.write({ 'values/a': Buffer.alloc(512 * 1024 + 1) })
    await dc.run()
    t.match(await single.readiness(), { writable: false })
    server.write({ 'values/a': '1' })
    await dc.run()
    t.strictSame(await single.readiness(), { writable: true })
    server.write(entries(entry, { prefix: 'later', directory: 'missing' }))
    await dc.run()
    t.match(await single.readiness(), { writable: false, serving: true })
    server.stop()
    server.write({ ...entries(entry), values: undefined })
    await server.start()
    await dc.run()
    t.strictSame(await open('single-server').readiness(), { writable: true })
  })

for (const [what, files, cause] of [
  ['a missing directory', { values: undefined }, 'values does not exist'],
  [
    'an empty directory',
    { 'values/a': undefined, 'values/b': undefined, 'values/.git/HEAD': '' },
    'values has no files',
  ],
  ['a missing file', { 'conf/ca.pem': undefined }, 'conf/ca.pem does not exist'],
  ['a file that is too large', { 'values/a': 'x'.repeat(512 * 1024 + 1) }, 'values/a has 524289 bytes'],
] as const)
  t.test(`${what} deletes nothing and is reported, also after a restart`, async t => {
    const dc = await openDatacenter(t)
    const good = { 'values/a': '1', 'values/b': '1', 'conf/ca.pem': '1' }
    const server = await dc.start({ ...entries(directory, { key: 'ca', file: 'ca.pem' }), ...good })
    const { keys } = dc
    server.write(files)
    await dc.run(3000)
    t.strictSame(dc.keys, keys)
    server.stop()
    await server.start()
    await dc.run(3000)
    t.strictSame([dc.keys, server.declarations.isPending], [keys, false])
    t.match(server.problems(), [new RegExp(`^declared-unreadable conf/kv.json:1: .*${cause}`)])
    server.write({ ...good, 'values/b': undefined })
    await dc.run(2500)
    t.strictSame([dc.keys, server.problems()], [{ 'ca': '1', 'config/a': '1' }, []])
  })

t.test('links are followed only within the directory, and never to hidden files', needsSymlinks, async t => {
  const dc = await openDatacenter(t)
  const server = dc.add({
    ...entries(directory),
    'values/a': '1',
    'values/.git/config': 'secret',
    'outside/secret': 'secret',
  })
  const links = { alias: 'a', dangling: 'nothing', git: '.git/config', loop: '.', out: '../outside' }
  for (const [name, target] of Object.entries(links))
    fs.symlinkSync(target, path.join(server.directory, 'values', name))
  await server.start()
  await dc.run()
  t.strictSame(dc.keys, { 'config/a': '1', 'config/alias': '1' })
  t.match(server.problems(), [
    /values.dangling is a link to nothing/,
    /values.git is a link that leads out/,
    /values.loop is a link to a directory that contains it/,
    /values.out is a link that leads out/,
  ])
})

t.test('what is changed behind its back or restored from a snapshot matches the files again', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start(kv({ a: '1', gone: '1' }))
  const { entries: snapshot } = await dc.catalog.save()
  server.write(kv({ a: '2', b: '2' }))
  await dc.run(2500)
  await dc.catalog.execute(unguarded('a', 'changed'))
  await dc.catalog.execute(unguarded('b'))
  await dc.run()
  t.strictSame(dc.keys, { a: '2', b: '2' })
  await dc.catalog.restore(snapshot)
  await dc.run()
  t.strictSame(dc.keys, { a: '2', b: '2' })
})

t.test('a key of the API is taken over with a warning, but not while it is locked or mirrored', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start()
  const session = await openSession(dc)
  await dc.catalog.execute(kvPut(data('plain')))
  await dc.catalog.execute(kvAcquire(data('locked'), session))
  await dc.catalog.execute(startMirror({ address: 'http://consul:8500', prefixes: ['consul/'], excluded: [] }))
  server.write(kv({ 'plain': 'hunter2', 'locked': 'hunter2', 'consul/a': 'hunter2' }))
  await dc.run()
  t.strictSame(dc.keys, { locked: 'api', plain: 'hunter2' })
  t.match(
    server.log.lines.filter(({ level }) => level === 'warn'),
    [{ fields: { names: 'plain' } }],
  )
  t.strictSame(server.problems(callerAllowed('key:read:locked')).toSorted(), [
    'declared-rejected conf/kv.json:1: the key "locked": a session holds a lock on the key',
    'declared-rejected kv: a key does not match its config file',
  ])
  t.notMatch(JSON.stringify(server.log.lines), 'hunter2')
  await dc.catalog.execute(destroySession(session))
  await dc.run()
  t.strictSame(dc.keys, { locked: 'hunter2', plain: 'hunter2' })
})

t.test('of two declarations of a key, the more specific one wins and the other is reported', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start({ ...entries(directory, { key: 'config/a', value: 'inline' }), 'values/a': 'file' })
  t.strictSame(dc.keys, { 'config/a': 'inline' })
  t.match(server.problems(), [/"config.a": its file is ignored/])
  server.write(entries(directory))
  await dc.run()
  t.strictSame([dc.keys, server.problems()], [{ 'config/a': 'file' }, []])
})

t.test('a plan lists the keys that would change and that the caller may read, and writes nothing', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start({ ...entries(directory), 'values/a': '1', 'values/b': '1', 'values/same': '1' })
  const { keys } = dc
  t.strictSame(await server.plan({}), [])
  t.strictSame(await server.plan({ 'values/a': '2', 'values/b': undefined, 'values/c': '1' }), [
    'add config/c',
    'change config/a',
    'remove config/b',
  ])
  t.strictSame(await server.plan({}, callerAllowed('key:read:config/a')), ['change config/a'])
  await dc.run(3000)
  t.strictSame(dc.keys, keys)
})

for (const method of ['readdirSync', 'lstatSync'] as const)
  t.test(
    `the keys at any depth below a subdirectory stay if ${method} fails for it, and others are deleted`,
    async t => {
      const dc = await openDatacenter(t)
      const files = { 'values/a': '1', 'values/gone': '1', 'values/sub/b': '2', 'values/sub/deep/c': '3' }
      const server = await dc.start({ ...entries(directory), ...files })
      failOn(t, method, path.join(server.directory, 'values/sub'))
      server.write({ 'values/gone': undefined })
      await dc.run(5000)
      t.strictSame(dc.keys, { 'config/a': '1', 'config/sub/b': '2', 'config/sub/deep/c': '3' })
      t.match(server.problems(), [/^declared-unreadable .*cannot read values.sub: EACCES/])
    },
  )
