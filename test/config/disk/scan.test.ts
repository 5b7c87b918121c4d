import t from 'tap'
import type { ConfigLoad } from '../../../src/config/index.js'
import { failOn } from '../../support/failing-fs.js'
import { openConf } from '../support.js'

const web = { service: { name: 'web' } }
const ids = ({ declared }: ConfigLoad): readonly string[] => [...declared.services.keys()]

void t.test('a directory that cannot be listed loses no file, also on an event for that file', async t => {
  const conf = openConf(t, { 'web.json': web })
  conf.load()
  failOn(t, 'readdirSync', conf.folder)
  conf.remove('web.json')
  t.strictSame(ids(conf.load()), ['web'])
  t.strictSame(ids(conf.onEvent(['web.json'])), ['web'])
  t.equal(conf.restart().start().mayStart, false)
  t.ok(conf.remembered.has(conf.path('web.json')))
})
