import fs from 'node:fs'
import t from 'tap'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import { Rig } from './support.js'
import { needs } from '../../support/needs.js'

t.test('a reload renders a template again if its output file was deleted or overwritten', async t => {
  const rig = new Rig(t)
  rig.api.setKey('a', 'good')
  rig.declare({ one: { contents: 'good' }, two: { contents: '{{key "a"}}' } })
  await Promise.all(['one', 'two'].map(name => rig.status(name, ({ state }) => state === 'ok')))
  fs.rmSync(rig.path('one'))
  fs.writeFileSync(rig.path('two'), 'other')
  rig.templates.reload()
  await Promise.all([rig.holds('one', 'good'), rig.holds('two', 'good')])
})

t.test("after a reload fixes a template's token, data filtered under the old token is never rendered", async t => {
  const before = new Rig(t).api
  const after = new Rig(t).api
  let api = before
  let writes = 0
  const rig = new Rig(t, {
    api: (...request) => api.get(...request),
    onEvent: event => (writes += Number(event === 'write')),
  })
  const keys = (...names: string[]) => names.map(name => ({ Key: `p/${name}` }))
  before.set('/v1/kv/p?recurse=', keys('a', 'b'))
  after.set('/v1/kv/p?recurse=', keys('a', 'b', 'c'))
  rig.declare({ out: { contents: '{{range ls "p"}}{{.Key}}{{end}}' } })
  await rig.status('out', ({ state }) => state === 'ok')
  before.set('/v1/kv/p?recurse=', keys('a'), { isFiltered: true })
  await rig.status('out', ({ state }) => state === 'failed')
  api = after
  rig.templates.reload()
  await rig.status('out', ({ state }) => state === 'ok')
  t.strictSame([rig.read('out'), writes, before.blocked.size], ['abc', 2, 0])
})

t.test('a template source file that is edited in place is reloaded only once it stops changing', async t => {
  const clock = new FakeClock()
  const outputs: string[] = []
  const rig = new Rig(t, { clock, print: (_, output) => outputs.push(output.toString()) })
  fs.writeFileSync(rig.path('in'), 'old')
  rig.declare({ out: { source: rig.path('in') } })
  await until('the first output', () => outputs.length === 1)
  fs.writeFileSync(rig.path('in'), 'half')
  for (let turn = 0; turn < 30; turn++) await clock.advance(50)
  fs.appendFileSync(rig.path('in'), ' and whole')
  await clock.advance(3000)
  await until('the second output', () => outputs.length > 1)
  t.strictSame(outputs, ['old', 'half and whole'])
})

t.test('a template file still open for writing is not reloaded', needs('Linux'), async t => {
  const rig = new Rig(t)
  fs.writeFileSync(rig.path('in'), 'old')
  rig.declare({ out: { source: rig.path('in') } })
  await rig.holds('out', 'old')
  const writer = fs.openSync(rig.path('in'), 'w')
  fs.writeSync(writer, 'half')
  // The clock of a file server need not agree with this machine's.
  fs.futimesSync(writer, 1000, 1000)
  fs.rmSync(rig.path('out'))
  rig.templates.reload()
  t.equal(await until('the destination is restored', () => rig.read('out')), 'old')
  fs.writeSync(writer, ' and whole')
  fs.closeSync(writer)
  await rig.holds('out', 'half and whole')
})
