import t, { type Test } from 'tap'
import { drafted, kvDelete, kvPut } from '../../src/catalog/index.js'
import { historyKey } from '../../src/catalog/keys.js'
import { callerAllowed } from '../support/caller.js'
import { kv, openDatacenter, type Datacenter, type Files } from './datacenter.js'

async function threeServers(t: Test, files: Files) {
  const dc = await openDatacenter(t)
  return { dc, s1: await dc.start(files), s2: await dc.start(files), s3: await dc.start(files) }
}

async function deploy(dc: Datacenter, files: Files): Promise<void> {
  for (const server of dc.servers) server.write(files)
  await dc.run()
}

const release = (names: readonly string[], services = ['db']): Files => ({
  'conf/data.json': {
    kv: names.map(key => ({ key, value: '1' })),
    prepared_queries: names.map(name => ({ name, service: { service: 'db' } })),
    nodes: names.map(name => ({
      name: name.toUpperCase(),
      address: '::1',
      services: services.map(name => ({ name })),
    })),
  },
})

const objectsIn = ({ keys, catalog }: Datacenter, name: string): number =>
  [keys[name], catalog.queries.all().find(query => query.name === name), catalog.nodes.find(name)].filter(Boolean)
    .length

const forgetHistory = drafted(draft => {
  for (const section of ['kv', 'prepared_queries', 'nodes']) draft.delete(historyKey(section))
})

for (const remaining of [['a'], []])
  for (const arrival of ['a deployment', 'a restart', 'a new server', 'a restart after an upgrade'])
    t.test(
      `old files from ${arrival} bring nothing back beside ${remaining.length} entries, until all have them`,
      async t => {
        const old = release([...remaining, 'retired'])
        const { dc, s1, s3 } = await threeServers(t, old)
        await deploy(dc, release(remaining))
        if (arrival.endsWith('upgrade')) await dc.catalog.execute(forgetHistory)
        if (arrival.startsWith('a restart')) s3.stop()
        const stale = arrival === 'a new server' ? dc.add() : s3
        stale.write(old)
        if (arrival !== 'a deployment') await stale.start()
        stale.declarations.setLeader(true)
        await dc.run()
        t.equal(objectsIn(dc, 'retired'), 0)
        t.match(stale.problems(), [/^declared-conflict conf.data.json:1: the key "retired": .* same files on s1, s2/])
        s1.copy(arrival.endsWith('upgrade') ? {} : old)
        await dc.run()
        t.equal(objectsIn(dc, 'retired'), 0)
        await deploy(dc, old)
        t.strictSame([objectsIn(dc, 'retired'), stale.problems()], [3, []])
      },
    )

t.test(
  'old files bring no service back to a node, and do not take over a key that the API has written since',
  async t => {
    const { dc, s3 } = await threeServers(t, { ...release(['a'], ['db', 'retired']) })
    await deploy(dc, release(['a']))
    s3.write(release(['a'], ['db', 'retired']))
    await dc.run()
    t.equal(dc.catalog.services.ofNode('a').length, 1)
    await deploy(dc, release([]))
    await dc.catalog.execute(kvPut({ key: 'a', value: Buffer.from('api'), flags: 0n }))
    s3.write(release(['a']))
    await dc.run()
    t.strictSame(dc.keys, { a: 'api' })
  },
)

t.test('a snapshot carries the history into another cluster, and so does a key that was released', async t => {
  const { dc: source, s1 } = await threeServers(t, kv({ a: '1', b: '1' }))
  const dc = await openDatacenter(t)
  await deploy(source, kv({ b: '1' }))
  for (const server of source.servers) server.stop()
  await deploy(source, kv({}))
  for (const server of source.servers) await server.start()
  s1.declarations.setLeader(true)
  await source.run(10_500)
  await source.catalog.execute(kvDelete('b'))
  await dc.catalog.restore((await source.catalog.save()).entries)
  await dc.start()
  await dc.start(kv({ a: '1', b: '1', new: '1' }))
  t.strictSame(dc.keys, { new: '1' })
})

t.test('a new cluster gets its keys although the files of its servers differ', async t => {
  const dc = await openDatacenter(t)
  await Promise.all([dc.add(kv({ a: '1', b: '1' })), dc.add(kv({ a: '1', c: '1' }))].map(server => server.start()))
  await dc.run()
  t.equal(dc.keys.a, '1')
})

t.test('a conflict names the first entry that differs, to a caller that may read it and not in the log', async t => {
  const keys = (more: object): Files => {
    const values = Object.fromEntries(Array.from({ length: 600 }, (_, i) => [`k${100 + i}`, 'hunter2']))
    return kv({ ...values, ...more })
  }
  const { dc, s1, s2, s3 } = await threeServers(t, kv({}))
  s1.write(keys({}))
  s2.write(keys({ k600: 'other' }))
  s3.write(keys({ k500a: '', k650: 'other' }))
  await dc.run(3000)
  const conflictOf = (server: typeof s1, caller = callerAllowed('key:read:k500a')) => server.problems(caller).at(-1)
  t.match(conflictOf(s3), /deleted; the first difference is the key "k500a" at conf.kv.json:1$/)
  t.match(conflictOf(s1), /deleted; the first difference is the key "k500a" at .*s3.conf.kv.json:1 on s3$/)
  t.match(conflictOf(s1, callerAllowed('key:read:k600')), /deleted$/)
  t.notMatch(JSON.stringify(s1.log.lines.filter(({ level }) => level === 'warn')), 'k500a')
  const outlines = () => dc.catalog.digests.of('kv:outline').map(({ digest }) => digest)
  t.ok(outlines().every(json => json.length < 4000 && !json.includes('hunter2')))
  await deploy(dc, keys({}))
  t.strictSame(outlines(), ['', '', ''])
})

const directory = { 'conf/a.json': { kv: [{ prefix: 'app/', directory: '../values' }] }, 'values/a': '1' }
const query = (service: string) => ({ 'conf/a.json': { prepared_queries: [{ name: 'q', service: { service } }] } })
const node = (address: string) => ({ 'conf/a.json': { nodes: [{ name: 'n', address }] } })
for (const [first, ours, theirs] of [
  ['key "app/b" at values/b', { ...directory, 'values/b': '1' }, { ...directory, 'values/b': '2' }],
  ['query "q" at conf/a.json:1', query('a'), query('b')],
  ['node "n" at conf/a.json:1', node('::1'), node('::2')],
] as const)
  t.test(`a conflict names the ${first}`, async t => {
    const dc = await openDatacenter(t)
    const s1 = await dc.start(ours)
    await dc.start(theirs)
    await dc.run(3000)
    t.match(s1.problems(), [new RegExp(`; the first difference is the ${first}$`)])
  })
