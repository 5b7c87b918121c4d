import t, { type Test } from 'tap'
import { deregister, exactNode, kvPut } from '../../src/catalog/index.js'
import { callerAllowed } from '../support/caller.js'
import { kv, openDatacenter, type Datacenter, type Files, type TestServer } from './datacenter.js'

const web = { 'conf/web.json': { service: { name: 'web' } } }
const data = {
  kv: [{ key: 'flag', value: 'on' }],
  prepared_queries: [{ name: 'nearest', service: { service: 'db' } }],
  nodes: [{ name: 'RDS', address: '127.0.0.1' }],
}
const all = ['flag', 'nearest', 'RDS']

const objects = ({ keys, catalog }: Datacenter): readonly string[] => [
  ...Object.keys(keys),
  ...catalog.queries.all().map(({ name }) => name),
  ...[exactNode(catalog, 'RDS')?.node].filter(name => name !== undefined),
]

const orphans = (server: TestServer): readonly string[] =>
  server.problems().map(text => /^declared-orphaned \w+: the \w+ "(.*?)"/.exec(text)?.[1] ?? text)

/** Restarts a server with other files, as the leader. */
async function restart(server: TestServer, files: Files = {}, ms = 11_000): Promise<void> {
  server.stop()
  server.write(files)
  await server.start()
  server.declarations.setLeader(true)
  await server.datacenter.run(ms)
}

/** A server that has declared the objects in a second config directory. */
async function withTwoDirectories(t: Test, files: Files) {
  const dc = await openDatacenter(t)
  const server = dc.add({ ...files, 'more/data.json': data })
  server.configDirs = ['conf', 'more']
  await restart(server, {}, 500)
  return { dc, server }
}

for (const [what, content] of [
  ['deleted', undefined],
  ['edited', {}],
] as const)
  t.test(`the last objects are deleted if their file was ${what} while the server was stopped`, async t => {
    const dc = await openDatacenter(t)
    const server = await dc.start({ ...web, 'conf/data.json': data })
    await restart(server, { 'conf/data.json': content }, 500)
    t.strictSame(objects(dc), all, 'the quiet period has not ended')
    await restart(server)
    t.strictSame([objects(dc), server.problems()], [[], []])
  })

t.test('the files of the previous run count while there is no record of the declaring files', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start({ ...web, 'conf/data.json': data })
  server.declaringFiles.clear()
  server.previousFiles = ['conf/web.json', 'conf/data.json']
  await restart(server, { 'conf/data.json': undefined })
  t.strictSame(objects(dc), [])
})

for (const [revision, remaining] of [
  ['two', []],
  ['', all],
] as const)
  t.test(
    `the last file of a deployed directory counts as deleted only if the copy has ended ("${revision}")`,
    async t => {
      const dc = await openDatacenter(t)
      const server = dc.add({ ...web, 'common/data.json': data, 'hosts/a/REVISION': 'one' })
      server.configDirs = ['conf', 'common', 'hosts/a']
      await restart(server, {}, 500)
      await restart(server, { 'common/data.json': undefined, 'hosts/a/REVISION': revision })
      t.strictSame(objects(dc), remaining)
    },
  )

const losses: Readonly<Record<string, (server: TestServer) => void>> = {
  'is no longer loaded': server => (server.configDirs = ['conf']),
  'is empty': server => {
    server.write({ 'more/data.json': undefined })
  },
  'is only the place of another loaded file': server => {
    server.write({ 'more/other.json': {} })
    server.configDirs = ['conf', 'more/other.json']
  },
}

for (const [loss, lose] of Object.entries(losses))
  for (const others of [{}, { other: '1' }])
    t.test(`objects stay and are named if their directory ${loss}, with ${JSON.stringify(others)}`, async t => {
      const { dc, server } = await withTwoDirectories(t, kv(others))
      server.stop()
      lose(server)
      await restart(server)
      await restart(server)
      t.strictSame(objects(dc), ['flag', ...Object.keys(others), 'nearest', 'RDS'])
      t.strictSame(orphans(server), all)
      t.notMatch(server.problems(callerAllowed()).join(), /flag|nearest|RDS|data\.json/)
    })

t.test('a removed entry is deleted although another directory is missing', async t => {
  const { dc, server } = await withTwoDirectories(t, kv({ a: '1', b: '1' }))
  server.configDirs = ['conf']
  await restart(server, kv({ a: '1' }))
  t.strictSame(dc.keys, { a: '1', flag: 'on' })
})

t.test('objects that are declared again are no problem, and are deleted with their file', async t => {
  const { dc, server } = await withTwoDirectories(t, web)
  server.configDirs = ['conf']
  await restart(server)
  server.configDirs = ['conf', 'more']
  await restart(server, {}, 500)
  t.strictSame(server.problems(), [])
  server.write({ 'more/data.json': undefined })
  await dc.run()
  t.strictSame([objects(dc), [...dc.catalog.origins.ids('orphaned-key')]], [[], []])
})

t.test('objects that servers declare again one at a time are deleted with their file', async t => {
  const dc = await openDatacenter(t)
  for (let i = 0; i < 3; i++) await dc.start({ ...web, 'conf/data.json': data })
  for (const configDirs of [[], ['conf']])
    for (const server of dc.servers) {
      for (const other of dc.servers) other.declarations.setLeader(false)
      server.configDirs = configDirs
      await restart(server)
    }
  for (const server of dc.servers) server.write({ 'conf/data.json': undefined })
  await dc.run()
  t.strictSame(objects(dc), [])
})

t.test('an object is no longer named once it is changed or deleted through the API', async t => {
  const { dc, server } = await withTwoDirectories(t, web)
  server.configDirs = ['conf']
  await restart(server)
  await dc.catalog.execute(kvPut({ key: 'flag', value: Buffer.from('off'), flags: 0n }))
  await dc.catalog.execute(deregister({ node: 'RDS' }))
  await dc.run()
  t.strictSame(orphans(server), ['nearest'])
})

t.test('a snapshot from before a completed deletion restores objects that stay and are named', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start({ ...web, 'conf/data.json': data })
  const { entries } = await dc.catalog.save()
  await restart(server, { 'conf/data.json': undefined })
  await dc.catalog.restore(entries)
  await restart(server)
  t.strictSame([objects(dc), orphans(server)], [all, all])
})

for (const hasRecord of [true, false])
  t.test(`a deletion needs every live server; the first one has its record: ${hasRecord}`, async t => {
    const dc = await openDatacenter(t)
    for (let i = 0; i < 3; i++) await dc.start({ ...web, 'conf/data.json': data })
    if (!hasRecord) dc.servers[0]?.declaringFiles.clear()
    for (const server of dc.servers) {
      t.strictSame(objects(dc), all)
      for (const other of dc.servers) other.declarations.setLeader(false)
      await restart(server, { 'conf/data.json': undefined })
    }
    t.strictSame(objects(dc), hasRecord ? [] : all)
    for (const server of dc.servers) t.strictSame(orphans(server), hasRecord ? [] : all)
  })
