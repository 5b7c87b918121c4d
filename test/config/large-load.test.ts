import t from 'tap'
import { runAtOnce } from '../../src/lib/async/in-slices.js'
import { openConf } from './support.js'
import { loadAtOnce } from './at-once.js'

const filesWith = (tag: string) =>
  Object.fromEntries(
    Array.from({ length: 300 }, (_, at) => [`s${at}.json`, { service: { name: `s${at}`, tags: [tag] } }]),
  )

t.test('a load of many files yields between them, and applies nothing before its end', async t => {
  const conf = openConf(t, filesWith('old'))
  const { source } = conf
  source.start()
  const files = Object.entries({ ...filesWith('new'), 'added.json': { service: { name: 'added', tags: ['new'] } } })
  for (const [name, content] of files) conf.write(name, content)
  const tagsOf = ({ declared }: ReturnType<typeof loadAtOnce>) =>
    new Set([...declared.services.values()].flatMap(({ definition }) => definition.tags))

  const work = source.prepare({ cause: 'file-event', changed: new Set(files.map(([name]) => conf.path(name))), now: 0 })
  for (let slice = 0; slice < 3; slice++) {
    t.equal(work.next().done, false)
    t.strictSame(tagsOf(loadAtOnce(source, { cause: 'known-services', now: 0 })), new Set(['old']))
  }
  const load = source.commit(runAtOnce(work))
  t.strictSame([tagsOf(load), load.declared.services.size], [new Set(['new']), 301])
})

t.test('a decision is made again if another load has come before its commit', async t => {
  const conf = openConf(t, { 'web.json': { service: { name: 'web' } } })
  const { source } = conf
  source.start()
  conf.write('web.json', { service: { name: 'web', port: 80 } })
  const work = source.prepare({ cause: 'file-event', changed: new Set([conf.path('web.json')]), now: 0 })
  work.next()
  t.equal(loadAtOnce(source, { cause: 'known-services', now: 0 }).savedFiles.size, 1)
  t.equal(runAtOnce(work).load.savedFiles.size, 0, 'the file does not count as saved twice')
})
