import fs from 'node:fs'
import t from 'tap'
import type { ConfigLoad } from '../../src/config/index.js'
import { openConf, states } from './support.js'
import { watchedConf } from './timed-conf.js'
import { loadAtOnce, planAtOnce } from './at-once.js'

const web = { service: { name: 'web' } }
const db = { service: { name: 'db' } }
const checkOf = (service: string, name = 'c') => ({ check: { name, service_id: service, ttl: '1m' } })
const ids = ({ declared }: ConfigLoad): string =>
  [...declared.services.keys(), ...declared.checks.keys()].sort().join(' ')
const codes = ({ diagnostics }: ConfigLoad): string =>
  diagnostics
    .map(({ code }) => code)
    .sort()
    .join(' ')

t.test('neither a preview nor a load without paths applies an edit', async t => {
  const conf = openConf(t, { 'a.json': web, 'b.json': db })
  conf.load()
  const stored = [...conf.remembered]
  conf.write('a.json', { service: { name: 'api' } })
  conf.remove('b.json')
  t.equal(ids(planAtOnce(conf.source, 0)), 'api')
  const load = loadAtOnce(conf.source, { cause: 'timer', now: 0 })
  t.strictSame([ids(load), load.waiting, load.savedFiles.size, [...conf.remembered]], ['db web', [], 0, stored])
  fs.renameSync(conf.folder, `${conf.folder}-away`)
  conf.load()
  fs.renameSync(`${conf.folder}-away`, conf.folder)
  t.equal(ids(loadAtOnce(conf.source, { cause: 'timer', now: 0 })), 'db web', 'after a path error')
  t.strictSame([...conf.load().savedFiles], [conf.path('a.json')])
})

t.test('a file that a deployment leaves empty holds its removals', async t => {
  for (const apply of ['watch', 'reload', 'restart'] as const)
    for (const target of ['new.json', 'db.json'])
      for (const rest of [undefined, {}]) {
        const conf = watchedConf(t, { 'a.json': { ...web, node_meta: { a: 'b' } }, 'db.json': db })
        conf[apply === 'watch' ? 'change' : 'write']({ [target]: '', 'a.json': rest })
        if (apply !== 'watch') conf[apply]()
        for (const load of [conf.wait(60_000), conf.plan(), conf.reload(), conf.restart(), conf.restart()])
          t.strictSame(
            [ids(load), load.settings?.nodeMeta, codes(load)],
            ['db web', { a: 'b' }, 'empty-file removal-held settings-held'],
            `${apply} ${target}`,
          )
        conf.change({ 'new.json': {}, 'db.json': db })
        const fixed = conf.wait(3000)
        t.strictSame([ids(fixed), fixed.settings?.nodeMeta, codes(fixed)], ['db', {}, ''])
      }
})

t.test('a file that was empty before holds nothing, unless it becomes invalid', async t => {
  const conf = watchedConf(t, { 'a.json': { ...web, node_meta: { a: 'b' } }, 'db.json': db, 'empty.json': '' })
  conf.write({ 'a.json': undefined })
  const load = conf.restart()
  t.strictSame([ids(load), load.settings?.nodeMeta], ['db', {}])
  conf.change({ 'db.json': undefined, 'empty.json': '{' })
  t.equal(ids(conf.wait(60_000)), 'db')
})

t.test('a file whose check has lost its service loses nothing at a restart', async t => {
  const conf = watchedConf(t, { 'a.json': web, 'c.json': { ...db, ...checkOf('web') } })
  conf.change({ 'a.json': {} })
  const load = conf.restart()
  t.strictSame([ids(load), codes(load), load.mayStart], ['c db', 'unknown-service', true])
})

t.test('a rejected file is loaded without a read when the API registers its service', async t => {
  const known: string[] = []
  const conf = openConf(t, { 'c.json': checkOf('web') }, [], { knownServices: () => known })
  t.strictSame([...conf.load().undeclaredServices.keys()], ['web'])
  known.push('web')
  const load = loadAtOnce(conf.source, { cause: 'timer', now: 0 })
  t.strictSame([ids(load), codes(load)], ['c', 'undeclared-service'])
})

t.test('a new check does not hold the removal of its own service, in any order', async t => {
  const removal = { 'a.json': {} }
  const addition = { 'c.json': checkOf('web') }
  for (const steps of [[removal, addition], [addition, removal], [{ ...removal, ...addition }]]) {
    const conf = watchedConf(t, { 'a.json': web })
    for (const step of steps) conf.change(step)
    t.strictSame([ids(conf.wait(60_000)), codes(conf.wait(0))], ['c', 'unknown-service'])
  }
})

t.test('a service that is held or in a fallback gets a new check', async t => {
  for (const edit of [{ 'a.json': {}, 'b.json': '{' }, { 'a.json': checkOf('nothing', 'x') }]) {
    const conf = watchedConf(t, { 'a.json': web })
    conf.change(edit)
    conf.wait(60_000)
    t.equal(ids(conf.change({ 'c.json': checkOf('web') })), 'c web')
    t.equal(ids(conf.restart()), 'c web')
  }
})

t.test('a check that moves out of its service into an invalid file stays', async t => {
  const conf = watchedConf(t, { 'a.json': { service: { name: 'web', check: { ttl: '1m' } } } })
  conf.change({ 'a.json': web, 'c.json': '{check: ' })
  for (const { declared } of [conf.wait(60_000), conf.restart()])
    t.equal(declared.checks.get('service:web')?.definition.serviceId, 'web')
  conf.change({ 'c.json': checkOf('web') })
  t.equal(ids(conf.wait(3000)), 'c web')
})

const hclService = (name: string): string => `service { name = "${name}" }\n`
const hclCheck = (service: string): string => `check { name = "c" service_id = "${service}" ttl = "1m" }\n`

t.test('a removed service does not outlast a check that another service has taken', async t => {
  const conf = watchedConf(t, { 'a.hcl': hclService('web') + hclCheck('web') })
  t.equal(ids(conf.change({ 'a.hcl': hclService('db') + hclCheck('db') })), 'c db')
})

t.test('an HCL file whose writer stops halfway loses no check or watch', async t => {
  const watch = (key: string): string => `watches { type = "key" key = "${key}" args = ["true"] }\n`
  const half = hclService('web') + watch('a')
  for (const last of ['', `${half}check {`]) {
    const conf = watchedConf(t, { 'a.hcl': half + hclCheck('web') + watch('b') })
    t.equal(codes(conf.wait(0)), '')
    conf.change({ 'a.hcl': half })
    conf.wait(1999)
    conf.change({ 'a.hcl': last })
    for (const load of [conf.wait(60_000), conf.restart()])
      t.strictSame([ids(load), load.declared.watches.length], ['c web', 2])
  }
})

t.test("a file that conflicts with another file's previous content names that file", async t => {
  for (const content of ['', '{']) {
    const conf = watchedConf(t, { 'a.json': web })
    const load = conf.change({ 'a.json': content, 'b.json': web })
    t.match(load.files[1]?.diagnostics, [{ code: 'duplicate-id', hint: /last valid version of .*a\.json/ }])
    t.strictSame(states(conf.change({ 'a.json': undefined })), ['b.json applied'])
  }
})

t.test('a file that waits for the service of a rejected file has an error of its own', async t => {
  const load = watchedConf(t, {}).change({ 'a.json': { ...web, ...checkOf('nothing', 'x') }, 'c.json': checkOf('web') })
  t.match(load.files[1], { state: 'refused', diagnostics: [{ code: 'unknown-service' }] })
})

t.test('a deletion still waits if a check that the service no longer had is declared elsewhere', async t => {
  const conf = watchedConf(t, { 'a.json': { ...web, ...checkOf('web') } })
  conf.change({ 'a.json': web })
  t.equal(ids(conf.change({ 'a.json': undefined, 'b.json': { ...db, ...checkOf('db') } })), 'c db web')
})
