import path from 'node:path'
import t from 'tap'
import { kvPut, publishDigest } from '../../src/catalog/index.js'
import { MusterError } from '../../src/lib/errors.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import fc from '../support/fast-check.js'
import { propertyRuns } from '../support/property-runs.js'
import { kv, openDatacenter, writeFiles, type Datacenter, type Files } from './datacenter.js'

async function threeServers(t: Parameters<typeof openDatacenter>[0], files: Files) {
  const dc = await openDatacenter(t)
  return { dc, s1: await dc.start(files), s2: await dc.start(files), s3: await dc.start(files) }
}

t.test('a release is written in one transaction once all servers have it, and the wait is reported', async t => {
  const { dc, s1, s2, s3 } = await threeServers(t, kv({ a: '1', gone: '1' }))
  const release = kv({ a: '2', added: '2' })
  s1.copy(release)
  await dc.run()
  t.strictSame(s1.problems(), [], 'a rollout takes a moment')
  s2.copy(release)
  await dc.run(5000)
  t.strictSame(dc.keys, { a: '1', gone: '1' })
  t.strictSame(s1.problems(), [
    'declared-conflict kv: "kv" differs from that of s3, so nothing is changed or deleted; the first difference is the key "a" at conf/kv.json:1',
  ])
  t.match(s3.problems(), [/differs from that of s1, s2/])
  t.ok(s3.log.messages('warn').includes('the config files of the servers differ'))
  s3.copy(release)
  await dc.run(0)
  t.strictSame(dc.keys, { a: '2', added: '2', gone: '1' })
  t.equal(dc.catalog.kv.get('a')?.modified, dc.catalog.kv.get('added')?.modified)
  await dc.run(4500)
  t.strictSame([dc.keys, ...dc.servers.flatMap(server => server.problems())], [{ a: '2', added: '2' }])
})

t.test('a deletion waits while any server receives any file, and a reload of any server ends the wait', async t => {
  const { dc, s1, s2 } = await threeServers(t, kv({ a: '1', gone: '1' }))
  for (const server of dc.servers) server.copy(kv({ a: '1' }))
  await dc.run(3000)
  s2.copy({ 'conf/query.json': { prepared_queries: [{ name: 'q', service: { service: 'db' } }] } })
  await dc.run(3000)
  t.strictSame(dc.keys, { a: '1', gone: '1' })
  s1.write({})
  await dc.run(0)
  t.strictSame(dc.keys, { a: '1' })
})

t.test('a key that is only added needs no agreement, and a server with other files becomes ready', async t => {
  const { dc, s1 } = await threeServers(t, kv({ a: '1' }))
  s1.write(kv({ a: '1', added: '1' }))
  await dc.run()
  const s4 = await dc.start(kv({ a: 'other', more: 'other' }))
  t.strictSame(dc.keys, { a: '1', added: '1' })
  t.equal(s4.declarations.isPending, false)
})

t.test('a failed server holds nothing back, and its old files undo nothing when it returns or survives', async t => {
  const { dc, s1, s2, s3 } = await threeServers(t, kv({ a: '1', gone: '1' }))
  await s3.fail()
  for (const server of [s1, s2]) server.write(kv({ a: '1', added: '2' }))
  await dc.run(2500)
  t.strictSame(dc.keys, { a: '1', added: '2' })
  await s3.start()
  await dc.run(2500)
  t.strictSame(dc.keys, { a: '1', added: '2' })
  await Promise.all([s1.fail(), s2.fail()])
  await dc.run(4000)
  t.strictSame(dc.keys, { a: '1', added: '2' })
  t.match(s3.problems(), [/^declared-conflict/])
})

t.test('a server that has left no longer counts', async t => {
  const { dc, s1 } = await threeServers(t, kv({ a: '1' }))
  s1.write(kv({ a: 'draft' }))
  await dc.run()
  await s1.leave()
  await dc.run(4000)
  t.strictSame([dc.keys, dc.servers[1]?.problems()], [{ a: '1' }, []])
})

t.test('while a server declares nothing, values change and nothing is deleted', async t => {
  const dc = await openDatacenter(t)
  const s1 = await dc.start(kv({ a: '1', gone: '1' }))
  const s2 = await dc.start()
  const s3 = dc.add()
  s2.declarations.setLeader(true)
  await s3.join()
  s1.write(kv({ a: '2' }))
  await dc.run(12_000)
  t.strictSame(dc.keys, { a: '2', gone: '1' })
  t.match(s1.problems(), [/^declared-conflict kv: "kv" is not declared on s2, s3, so nothing is deleted;/])
  t.match(s2.problems(), [/differs from that of s1/])
  for (const server of [s2, s3]) server.write(kv({ a: '2' }))
  await s3.start()
  await dc.run(2500)
  t.strictSame(dc.keys, { a: '2' })
})

t.test('servers with the same unreadable file agree, whether or not they have read it before', async t => {
  const files = (a: string): Files => ({
    'conf/kv.json': {
      kv: [
        { key: 'a', value: a },
        { key: 'ca', file: 'ca.pem' },
      ],
    },
  })
  const { dc, s1 } = await threeServers(t, { ...files('1'), 'conf/ca.pem': 'PEM' })
  s1.stop()
  for (const server of dc.servers) server.write({ ...files('2'), 'conf/ca.pem': undefined })
  await s1.start()
  await dc.run(3000)
  t.strictSame(dc.keys, { a: '2', ca: 'PEM' })
})

const other = { 'conf/other.json': { kv: [{ key: 'b', value: '1' }] } }

t.test('a key that moves into an invalid file stays, and that file holds no later removal', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start({ ...kv({ a: '1', c: '1' }), ...other })
  server.write({ 'conf/other.json': undefined, 'conf/renamed.json': '{ kv: [{ key: "b", value: "1" }' })
  await dc.run(12_000)
  server.write(kv({ a: '1' }))
  await dc.run()
  t.strictSame(dc.keys, { a: '1', b: '1' })
  server.write({ 'conf/renamed.json': {} })
  await dc.run()
  t.strictSame([dc.keys, server.problems()], [{ a: '1' }, []])
})

t.test('a config file whose last good content no longer loads deletes nothing, and that is reported', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start({ ...kv({ a: '1' }), ...other })
  server.stop()
  server.write({ 'conf/other.json': '{' })
  server.lastGood.set(path.join(server.directory, 'conf/other.json'), '{ kv: 1 }')
  await server.start()
  await dc.run(12_000)
  t.strictSame(dc.keys, { a: '1', b: '1' })
  t.match(server.problems(), [/^declared-rejected .*"b": it is not deleted while a config file cannot be loaded$/])
})

t.test('the wait for a deleted config file counts toward the wait before its keys are deleted', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start({ ...kv({ a: '1' }), ...other })
  await dc.run(5000)
  writeFiles(server.directory, { 'conf/other.json': undefined })
  for (const ms of [3000, 750]) {
    server.notice('conf/other.json')
    await dc.run(ms)
  }
  t.strictSame(dc.keys, { a: '1', b: '1' })
  await dc.run()
  t.strictSame(dc.keys, { a: '1' })
})

const isWritable = (dc: Datacenter, key: string): Promise<boolean> =>
  dc.catalog.execute(kvPut({ key, value: Buffer.from('api'), flags: 0n })).then(
    () => true,
    () => false,
  )

t.test('the last entries are deleted if all servers see them go, and a snapshot brings them back for good', async t => {
  const { dc, s1 } = await threeServers(t, kv({ a: '1' }))
  s1.declarations.setLeader(true)
  const { entries } = await dc.catalog.save()
  for (const server of dc.servers) server.write({ 'conf/kv.json': undefined })
  await dc.run(3000)
  t.strictSame(dc.keys, {})
  await dc.catalog.restore(entries)
  await dc.run(11_000)
  t.strictSame([dc.keys, await isWritable(dc, 'a')], [{ a: '1' }, true])
})

t.test('a server that starts without any entry deletes nothing, and its keys become ordinary ones', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start(kv({ a: '1' }))
  server.stop()
  server.write({ 'conf/kv.json': undefined })
  await server.start()
  server.declarations.setLeader(true)
  await dc.run(11_000)
  t.match(server.log.messages('warn'), [/^no server declares these objects/])
  t.strictSame([dc.keys, await isWritable(dc, 'a')], [{ a: '1' }, true])
})

t.test('keys stay read-only if another server declares some just before they would become ordinary ones', async t => {
  let beforeCommit: (() => Promise<unknown>) | undefined
  const dc = await openDatacenter(t, store => {
    const commit = store.commit.bind(store)
    store.commit = async txn => {
      const interfere = beforeCommit
      beforeCommit = undefined
      await interfere?.()
      return commit(txn)
    }
    return store
  })
  const s1 = await dc.start(kv({ a: '1' }))
  const s2 = await dc.start()
  s1.declarations.setLeader(true)
  s1.write({ 'conf/kv.json': undefined })
  await dc.run(5000)
  s2.stop()
  beforeCommit = () => dc.catalog.execute(publishDigest('kv', s2.id, 'digest'))
  await dc.run(6000)
  t.equal(beforeCommit, undefined, 'the leader has tried to write')
  t.strictSame([dc.keys, await isWritable(dc, 'a')], [{ a: '1' }, false])
})

t.test('keys that only one server declared become ordinary ones when it removes them', async t => {
  const dc = await openDatacenter(t)
  const s1 = await dc.start(kv({ a: '1' }))
  const s2 = await dc.start()
  s2.declarations.setLeader(true)
  s1.write({ 'conf/kv.json': undefined })
  await dc.run(11_000)
  t.strictSame([dc.keys, await isWritable(dc, 'a')], [{ a: '1' }, true])
  for (const server of [s1, s2]) t.match(server.problems().join(), /^declared-orphaned kv: the key "a"/)
})

t.test('objects that no server declares become ordinary ones, as after a restore into another cluster', async t => {
  const source = await openDatacenter(t)
  const dc = await openDatacenter(t)
  await source.start(kv({ a: '1' }))
  ;(await dc.start()).declarations.setLeader(true)
  await dc.catalog.restore((await source.catalog.save()).entries)
  await dc.run(11_000)
  t.strictSame(dc.keys, { a: '1' })
  await dc.catalog.execute(kvPut({ key: 'a', value: Buffer.from('2'), flags: 0n }))
  t.strictSame(dc.keys, { a: '2' })
})

t.test('a server is not ready before its keys are written, and a reload reports when they are not', async t => {
  let isDown = false
  const dc = await openDatacenter(t, store => {
    const commit = store.commit.bind(store)
    store.commit = txn =>
      isDown ? Promise.reject(new MusterError('STORE_NO_LEADER', 'No cluster leader')) : commit(txn)
    return store
  })
  const server = dc.add(kv({ a: '1' }))
  await server.start()
  isDown = true
  const reloaded = server.declarations.settle(unrestrictedCaller)
  await dc.run(6000)
  t.equal(server.declarations.isPending, true)
  t.match(await reloaded, [{ severity: 'warning', message: '"kv" has not been written to the catalog yet' }])
  isDown = false
  await dc.run(1500)
  t.strictSame([server.declarations.isPending, dc.keys], [false, { a: '1' }])
})

t.test('a release that the store finds too large is written in several transactions', async t => {
  const dc = await openDatacenter(t, store => {
    const commit = store.commit.bind(store)
    store.commit = txn =>
      txn.then.length > 8 || txn.then.some(write => write.kind === 'put' && write.value.length > 2000)
        ? Promise.reject(new MusterError('STORE_TOO_LARGE', 'over the limit'))
        : commit(txn)
    return store
  })
  const values = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`k${i}`, 'v']))
  const files = kv({ ...values, large: 'x'.repeat(3000) })
  const other = dc.add(files)
  const server = dc.add(files)
  await Promise.all([other.start(), server.start()])
  await dc.run(31_000)
  t.equal(other.declarations.isPending, false)
  t.match(other.problems(), [/"large": the server that should write it has not done so$/])
  t.strictSame(dc.keys, values)
  t.strictSame(server.problems(), ['declared-rejected conf/kv.json:1: the key "large": over the limit'])
})

t.test('through any rollout and restarts, a value never returns to an older release and the last one arrives', t => {
  const step = fc.record({
    server: fc.nat(2),
    action: fc.constantFrom('deploy', 'deploy', 'release', 'fail', 'start', 'lead'),
    ms: fc.constantFrom(0, 250, 2250),
  })
  const filesOf = (release: number): Files => kv({ version: String(release), [`only-${release}`]: '', always: '' })
  return fc
    .assert(
      fc.asyncProperty(fc.array(step, { minLength: 8, maxLength: 16 }), async steps => {
        const { dc } = await threeServers(t, filesOf(0))
        const down = new Set<number>()
        let release = 0
        let served = 0
        for (const { server: at, action, ms } of steps) {
          const server = dc.servers[at]
          if (action === 'release') release++
          // If every other server fails, files that arrived unseen cannot be told from a new release.
          if ((action === 'release' || action === 'deploy') && !down.has(at)) server?.write(filesOf(release))
          if (action === 'fail' && down.add(at)) await server?.fail()
          if (action === 'start' && down.delete(at)) await server?.start()
          if (action === 'lead')
            dc.servers.forEach((one, i) => {
              if (!down.has(i)) one.declarations.setLeader(i === at)
            })
          await dc.run(ms)
          const { version = '', always, [`only-${version}`]: own } = dc.keys
          if (Number(version) < served || always === undefined || own === undefined) return false
          served = Number(version)
        }
        for (const [at, server] of dc.servers.entries()) {
          server.write(filesOf(release))
          if (down.has(at)) await server.start()
        }
        await dc.run(4500)
        for (const server of dc.servers) server.stop()
        return Object.keys(dc.keys).join() === `always,only-${release},version` && dc.keys.version === String(release)
      }),
      { numRuns: propertyRuns(60) },
    )
    .then(() => t.pass('no counterexample'))
})
