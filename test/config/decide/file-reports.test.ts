import t from 'tap'
import { findings, openConf } from '../support.js'
import { agent, checkOf, hcl, services } from './scenarios.js'

void t.test('a load counts as delayed only if no file has changed and no reload was requested', async t => {
  for (const [cause, edit, expected] of [
    ['timer', {}, true],
    ['file-event', { 'a.json': {} }, false],
    ['file-event', { 'a.json': undefined }, false],
    ['reload', {}, false],
  ] as const) {
    const load = agent()
    load('start', 0, { 'a.json': services('web') })
    t.equal(load(cause, 10, edit).isDelayed, expected, `${cause} ${JSON.stringify(edit)}`)
  }
})

void t.test('a check counts as leaving while its removal is delayed, but not while it is held', async t => {
  for (const [what, edit, expected] of [
    ['a deleted file', { 'a.json': undefined }, ['c']],
    ['an edited HCL file', { 'b.hcl': hcl('db') }, ['disk']],
    ['an edited JSON file', { 'a.json': {} }, []],
    ['a held removal', { 'a.json': {}, 'x.json': '{' }, []],
  ] as const) {
    const load = agent()
    load('start', 0, {
      'a.json': { ...services('web'), ...checkOf('web') },
      'b.hcl': 'check { name = "disk" ttl = "1m" }',
    })
    t.strictSame([...load('file-event', 10, edit).leavingChecks], expected, what)
  }
})

void t.test('a service whose removal waits is listed as removed from its file', async t => {
  const load = agent()
  load('start', 0, { 'a.hcl': hcl('db', 'web') })
  const { declared, removedOrigins } = load('file-event', 10, { 'a.hcl': hcl('db') })
  t.strictSame([...removedOrigins], [declared.services.get('web')?.origin])
})

void t.test('a file has lost its content only if a version has run before, and none runs now', async t => {
  const load = agent()
  const script = { check: { name: 'c', args: ['true'], interval: '1m' } }
  load('start', 0, { 'a.json': script, 'b.json': services('web'), 's.json': { enable_local_script_checks: true } })
  const { files } = load('start', 0, { 'b.json': services('db', 'db'), 'c.json': services('x', 'x'), 's.json': {} })
  t.strictSame(
    files.filter(({ hasLostContent }) => hasLostContent === true).map(({ path }) => path),
    ['a.json'],
  )
})

void t.test('a running file whose check has lost its service is not reported as applied', async t => {
  const load = agent()
  load('start', 0, { 'a.json': services('web'), 'c.json': checkOf('web') })
  t.match(load('reload', 10, { 'a.json': {} }).files, [{ state: 'applied' }, { state: 'last-good' }])
})

void t.test('equal errors on different lines are all reported', async t => {
  const entry = '{ name: "web", prot: 1 },'
  const { diagnostics } = agent()('start', 0, { 'a.json': `{ services: [\n${entry}\n${entry}\n] }` })
  const lines = diagnostics.filter(({ code }) => code === 'unknown-key').map(({ at }) => at?.line)
  t.strictSame(lines, [2, 3])
})

void t.test('a setting that names a file gets a warning only while that file is missing', async t => {
  const conf = openConf(t, { '.ca.pem': '' })
  const findingsWith = (name: string) => findings(conf.change({ 'a.json': { ca_file: conf.path(name) } }))
  t.strictSame(findingsWith('.ca.pem'), [])
  t.strictSame(findingsWith('other.pem'), ['a.json:1:12 warning missing-file'])
})

void t.test('a file counts as saved if it is written again with the same content', async t => {
  const conf = openConf(t, { 'a.json': services('web'), 'b.json': services('db') })
  conf.load()
  t.strictSame([...conf.change({ 'a.json': services('web') }).savedFiles], [conf.path('a.json')])
})

void t.test('the secret file of a running version stays private while a newer version is rejected', async t => {
  const load = agent()
  load('start', 0, { 'a.json': { key_file: 'tls.key' }, 'b.json': services('web') })
  t.strictSame(load('reload', 10, { 'a.json': services('web') }).declared.configFiles.secretFiles, ['tls.key'])
})
