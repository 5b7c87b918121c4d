import path from 'node:path'
import t from 'tap'
import type { ConfigLoad } from '../../src/config/index.js'
import { failOn } from '../support/failing-fs.js'
import { findings, states } from './support.js'
import { watchedConf } from './timed-conf.js'

const services = (...names: readonly string[]) => ({ services: names.map(name => ({ name })) })
const typo = (content: unknown): string => JSON.stringify(content).replace(':', ' ')
const ids = ({ declared }: ConfigLoad): string => [...declared.services.keys()].sort().join(' ')
const all = ({ declared }: ConfigLoad): readonly unknown[] => [
  ...[declared.services, declared.checks, declared.objects].flatMap(map => [...map.keys()].sort()),
  ...[...declared.templates.keys()].map(file => path.basename(file)),
  ...declared.watches.map(({ written }) => written.type),
]
const everything = {
  service: { name: 'web' },
  check: { name: 'disk', ttl: '1m' },
  kv: [{ key: 'secret-name', value: '1' }],
  prepared_queries: [{ name: 'q', service: { service: 'web' } }],
  nodes: [{ name: 'rds', address: '192.0.2.1' }],
  templates: [{ contents: 'x', destination: 'out.txt' }],
  watches: [{ type: 'nodes', args: ['true'] }],
}
const allIds = ['web', 'disk', 'key/secret-name', 'node/rds', 'query/q', 'out.txt', 'nodes']

t.test('a deleted file takes effect after three seconds', t => {
  const conf = watchedConf(t, { 'a.json': everything, 'b.json': {} })
  const deleted = conf.change({ 'a.json': undefined })
  t.strictSame([all(deleted), findings(deleted)], [allIds, []])
  t.strictSame(all(conf.plan()), [], 'a plan shows the removal')
  t.strictSame(all(conf.wait(2999)), allIds)
  const after = conf.wait(1)
  t.strictSame([all(after), after.waiting], [[], []])
  t.notOk(conf.remembered.has(conf.path('a.json')))
  t.end()
})

t.test('a reload applies a deletion at once, as a watcher does an edit or a rename', t => {
  const conf = watchedConf(t, {
    'a.json': services('a'),
    'b.json': services('b', 'c', 'd'),
    'l.json': { log_level: 'WARN' },
  })
  t.equal(ids(conf.change({ 'b.json': services('b', 'c') })), 'a b c')
  t.equal(
    ids(conf.change({ 'a.json': undefined, 'b.json': services('b') })),
    'a b c',
    'an edit beside a deletion waits',
  )
  t.equal(ids(conf.reload()), 'b')
  const renamed = conf.change({ 'b.json': undefined, 'z.json': services('b') })
  t.strictSame([renamed.declared.services.get('b')?.origin.file, renamed.waiting], [conf.path('z.json'), []])
  const edited = conf.change({ 'z.json': undefined, 'y.json': { service: { name: 'b', port: 2 } } })
  t.strictSame([edited.declared.services.get('b')?.definition.port, findings(edited)], [2, []])
  const settings = conf.change({
    'l.json': undefined,
    'm.json': { log_level: 'WARN' },
    'n.json': { node_meta: { a: 'b' } },
  })
  t.strictSame(settings.settings?.nodeMeta, { a: 'b' })
  t.end()
})

t.test('other files prolong the wait for up to 30 seconds, but not one that changes continuously', t => {
  const conf = watchedConf(t, { 'a.json': services('a'), 'b.json': services('b'), 'busy.json': {} })
  conf.change({ 'a.json': undefined })
  for (let second = 0; second < 29; second++) {
    conf.change({ [`new${second}.json`]: {} })
    conf.wait(1000)
  }
  t.equal(ids(conf.change({ 'busy.json': {} })), 'a b')
  t.equal(ids(conf.wait(1000)), 'b')
  conf.change({ 'b.json': undefined })
  for (let second = 0; second < 3; second++) {
    conf.change({ 'busy.json': { node_meta: { second: `${second}` } } })
    conf.wait(1000)
  }
  t.equal(ids(conf.wait(0)), '')
  t.end()
})

t.test('a file that is deleted and copied again prolongs the wait, even if it had changed before', t => {
  const conf = watchedConf(t, { 'a.json': services('a'), 'b.json': services('b') })
  conf.change({ 'b.json': services('b', 'c') })
  conf.change({ 'a.json': undefined, 'b.json': undefined })
  conf.wait(2000)
  conf.change({ 'b.json': services('b', 'd') })
  t.match(ids(conf.wait(2999)), /^a b/)
  t.equal(ids(conf.wait(1)), 'b d')
  t.end()
})

t.test('a deleted file that returns invalid or empty has its last good content', t => {
  for (const content of ['{', '']) {
    const conf = watchedConf(t, { 'a.json': services('a') })
    conf.change({ 'a.json': undefined })
    conf.wait(1000)
    conf.change({ 'a.json': content })
    t.strictSame(states(conf.wait(60_000)), ['a.json last-good'])
    t.equal(ids(conf.restart()), 'a')
  }
  t.end()
})

t.test('the settings of a deleted file stay until it takes effect', t => {
  const conf = watchedConf(t, { 'a.json': { node_meta: { rack: '1' }, recursors: ['192.0.2.1'] }, 'b.json': {} })
  const { settings } = conf.wait(0)
  t.equal(conf.change({ 'a.json': undefined }).settings, settings)
  t.equal(conf.change({ 'c.json': { recursors: ['192.0.2.1'] } }).settings, settings)
  t.match(conf.wait(3000).settings, { recursors: { length: 1 } })
  t.strictSame(conf.wait(0).settings?.nodeMeta, {})
  t.end()
})

t.test('a check in another file stays for as long as its service', t => {
  const check = { check: { name: 'c', service_id: 'a', ttl: '1m' } }
  const conf = watchedConf(t, { 'a.json': services('a'), 'c.json': check })
  const deleted = conf.change({ 'a.json': undefined })
  t.strictSame([all(deleted), findings(deleted)], [['a', 'c'], []])
  conf.change({ 'b.json': typo(services('a')) })
  t.strictSame(all(conf.wait(60_000)), ['a', 'c'])
  t.strictSame(all(conf.restart()), ['a', 'c'])
  const fixed = conf.change({ 'b.json': services('a') })
  t.strictSame([all(fixed), findings(fixed)], [['a', 'c'], []])
  t.end()
})

t.test('a service or watch that another entry has replaced does not run beside it', t => {
  const service = (name: string) => ({ service: { name, check: { id: 'c', ttl: '1m' } } })
  const watch = (program: string) => ({ watches: [{ type: 'nodes', args: [program] }] })
  const conf = watchedConf(t, { 'a.json': { ...service('old'), ...watch('old') } })
  const load = conf.change({ 'a.json': { ...service('new'), ...watch('new') }, 'b.json': '{' })
  t.strictSame(all(load), ['new', 'nodes'])
  t.end()
})

t.test('entries that move into an invalid file stay until it is fixed', t => {
  const conf = watchedConf(t, { 'old.json': everything, 'new.json': {} })
  conf.change({ 'new.json': typo(everything), 'old.json': undefined })
  const held = conf.wait(60_000)
  t.strictSame(all(held), allIds)
  t.equal(
    held.diagnostics.find(({ code }) => code === 'removal-held')?.message,
    'the removal of 1 service, 1 check, 1 template, 1 key, 1 node, 1 prepared query, 1 watch '
      + `from ${conf.path('old.json')} is held, because ${conf.path('new.json')} became invalid with the same change`,
  )
  for (const step of [conf.plan, conf.reload, conf.restart, conf.restart]) t.strictSame(all(step()), allIds)
  conf.change({ 'new.json': '' })
  conf.wait(60_000)
  t.strictSame(all(conf.change({ 'new.json': '{' })), allIds, 'overwriting the file does not fix it')
  t.strictSame(findings(conf.change({ 'new.json': services('web') })), [])
  t.strictSame(all(conf.wait(3000)), ['web'])
  t.notOk(conf.remembered.has('-removals'))
  t.end()
})

t.test('a removal is held by a file that breaks in the same deployment, in any order', t => {
  const broken = { 'b.json': typo(services('a')) }
  const cases = [
    ['deleted, then broken', [{ 'a.json': undefined }, 2900, broken], 'a'],
    ['broken, then deleted', [broken, 2900, { 'a.json': undefined }], 'a'],
    ['broken, then edited', [broken, 2900, { 'c.json': {} }, 2900, { 'a.json': {} }], 'a'],
    ['edited, then broken', [{ 'a.json': {} }, 2900, broken], 'a'],
    ['edited, then broken without the service', [{ 'a.json': {} }, 2900, { 'b.json': '{' }], ''],
    ['rejected for a duplicate', [{ 'a.json': {}, 'b.json': services('a', 'x', 'x') }], 'a'],
    ['broken before', [broken, 3000, { 'a.json': undefined }], ''],
    ['broken before, and edited', [{ 'b.json': '{' }, 3000, { ...broken, 'a.json': {} }], ''],
    ['broken before, and copied', [broken, 3000, { 'a.json': undefined, 'b.json': undefined }, 1000, broken], ''],
    ['broken afterwards', [{ 'a.json': undefined }, 3000, broken], ''],
    ['broken, then removed', [{ ...broken, 'a.json': {} }, 9000, { 'b.json': undefined }], ''],
  ] as const
  for (const [title, steps, expected] of cases) {
    const conf = watchedConf(t, { 'a.json': services('a') })
    for (const step of steps)
      if (typeof step === 'number') conf.wait(step)
      else conf.change(step)
    t.equal(ids(conf.wait(60_000)), expected, title)
  }
  t.end()
})

t.test('without a watcher, a deployment ends with the reload or the restart', t => {
  for (const apply of ['reload', 'restart'] as const) {
    const conf = watchedConf(t, { 'a.json': services('a'), 'c.json': services('c', 'd') })
    conf.write({ 'a.json': undefined, 'c.json': services('c'), 'b.json': typo(services('a', 'd')) })
    t.equal(ids(conf[apply]()), 'a c d', apply)
    conf.write({ 'c.json': undefined })
    t.equal(ids(conf[apply]()), 'a d', `the next ${apply} finds the file invalid from before`)
    conf.write({ 'b.json': undefined })
    t.equal(ids(conf[apply]()), '')
  }
  t.end()
})

t.test('a restart does not restore a held service whose script is no longer allowed', t => {
  const service = { name: 'a', check: { args: ['true'], interval: '1m' } }
  const conf = watchedConf(t, { 'a.json': { service }, 's.json': { enable_local_script_checks: true } })
  conf.write({ 'a.json': undefined, 'b.json': { service: { name: 1 } } })
  t.equal(ids(conf.restart()), 'a')
  conf.write({ 's.json': {} })
  t.equal(ids(conf.restart()), '')
  t.end()
})

t.test('a revocation in acl.declared applies while the other settings are held', t => {
  const acl = (...rules: readonly string[]) => ({
    acl: {
      enabled: true,
      declared: { policies: rules.map((one, i) => ({ name: `p${i}`, rules: `operator = "${one}"` })) },
    },
  })
  const policies = ({ declared }: ConfigLoad): string =>
    [...declared.access.values()].map(({ definition }) => /"(\w+)\\"/.exec(JSON.stringify(definition))?.[1]).join(' ')
  const cases = [
    ['a new file is invalid', { 'new.json': '{' }],
    ['a file with settings is invalid', { 'log.json': '{' }],
    ['a setting is rejected', { 'log.json': { ports: { http: 8600 } } }],
    ['a file with settings is deleted', { 'log.json': undefined }],
  ] as const
  for (const [title, other] of cases) {
    const conf = watchedConf(t, { 'acl.json': acl('write', 'write'), 'log.json': { log_level: 'WARN' } })
    t.equal(policies(conf.change({ ...other, 'acl.json': acl('write', 'write', 'write') })), 'write write', title)
    t.equal(policies(conf.change({ 'acl.json': acl('write') })), 'write', title)
    t.equal(policies(conf.change({ 'acl.json': acl('read') })), 'read', title)
    t.equal(policies(conf.change({ 'acl.json': acl('raed') })), 'read', 'invalid rules revoke nothing')
  }
  t.end()
})

t.test('a removed service returns if a file that may declare it breaks in the same deployment', async t => {
  for (const [name, content, expected] of [
    ['another name', '{service: {name: "db"', 'a'],
    ['double quotes', '{service: {name: "web"', 'a web'],
    ['single quotes', "{service: {name: 'web'", 'a web'],
    ['unreadable', '{}', 'a web'],
  ] as const)
    await t.test(`a broken file: ${name}`, async t => {
      const conf = watchedConf(t, { 'a.json': services('a', 'web') })
      conf.change({ 'a.json': services('a') })
      if (name === 'unreadable') failOn(t, 'openSync', conf.path('b.json'))
      t.equal(ids(conf.change({ 'b.json': content })), expected)
    })
})

t.test('a held removal waits for the rest of the deployment that fixes the invalid file', async t => {
  const conf = watchedConf(t, { 'a.json': services('a', 'web') })
  conf.change({ 'a.json': services('a'), 'b.json': typo(services('web')) })
  t.equal(ids(conf.wait(60_000)), 'a web')
  t.equal(ids(conf.change({ 'b.json': {} })), 'a web')
  t.equal(ids(conf.wait(3000)), 'a')
})
