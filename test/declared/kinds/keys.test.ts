import path from 'node:path'
import t from 'tap'
import { kvPut } from '../../../src/catalog/index.js'
import { kvData } from '../../catalog/samples.js'
import { failOn } from '../../support/failing-fs.js'
import { openDatacenter, type Files } from '../datacenter.js'

const entries = (...kv: readonly object[]): Files => ({ 'conf/kv.json': { kv } })
const directory = { prefix: 'app', directory: '../values' }
const other = { key: 'other', value: '1' }

void t.test('a key that existed before its directory was declared survives a switch to a wider prefix', async t => {
  const dc = await openDatacenter(t)
  await dc.catalog.execute(kvPut(kvData('app/db/a', '1')))
  const server = await dc.start({ ...entries({ ...directory, prefix: 'app/db' }), 'values/a': '1' })
  server.write({ ...entries({ ...directory, directory: '../wider' }), 'wider/b': '2' })
  await dc.run(5000)
  t.strictSame(dc.keys, { 'app/b': '2', 'app/db/a': '1' })
})

void t.test('a key that holds a secret of the agent is deleted with its entry, although it existed before', async t => {
  const dc = await openDatacenter(t)
  const secret = 'c0ffee00-0000-4000-8000-000000000001'
  await dc.catalog.execute(kvPut(kvData('leak', secret)))
  const server = await dc.start(entries(other, { key: 'leak', value: secret }))
  server.write({ ...entries(other), 'conf/acl.json': { acl: { tokens: { agent: secret } } } })
  await dc.run(5000)
  t.strictSame(dc.keys, { other: '1' })
})

for (const unreadable of ['values', 'values/sub'])
  void t.test(`no key is deleted while ${unreadable} cannot be listed`, async t => {
    const dc = await openDatacenter(t)
    const server = await dc.start({ ...entries(directory), 'values/a': '1', 'values/sub/b': '2' })
    failOn(t, 'readdirSync', path.join(server.directory, unreadable))
    server.write({})
    await dc.run(5000)
    t.strictSame(dc.keys, { 'app/a': '1', 'app/sub/b': '2' })
    t.match(server.problems(), [/^declared-unreadable/])
  })
