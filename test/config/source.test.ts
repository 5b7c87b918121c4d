import assert from 'node:assert'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { difference, settingsDifference } from '../../src/config/index.js'
import { runAtOnce } from '../../src/lib/async/in-slices.js'
import { needsSymlinks } from '../support/needs.js'
import { findings, openConf, states } from './support.js'
import { planAtOnce } from './at-once.js'

const web = (port: number): unknown => ({ service: { name: 'web', port } })

t.test('the first load applies all config files and warns about skipped and empty ones', t => {
  const conf = openConf(t, {
    'b.json': web(80),
    'a.hcl': 'service { name = "api" }\ncheck { name = "disk", ttl = "1m" }',
    'empty.json': '',
    'notes.txt': 'x',
  })
  const load = conf.load()
  t.strictSame(states(load), ['a.hcl applied', 'b.json applied', 'empty.json applied'], 'in byte order of names')
  t.strictSame([...load.declared.services.keys()], ['api', 'web'])
  t.strictSame([...load.declared.checks.keys()], ['disk'])
  t.strictSame(load.declared.services.get('web')?.origin, { file: conf.path('b.json'), line: 1, column: 12 })
  t.strictSame(findings(load), ['notes.txt:1:1 warning skipped-file', 'empty.json:1:1 warning empty-file'])
  t.ok(load.mayStart)
  t.notOk(load.settingsRejected)
  t.equal(load.settings?.nodeName, 'host-1')
  t.strictSame([...conf.remembered.keys()].sort(), [
    '-removals',
    '-settings',
    ...['a.hcl', 'b.json', 'empty.json'].map(conf.path),
  ])
  t.strictSame(
    findings(conf.load()),
    ['notes.txt:1:1 warning skipped-file', 'empty.json:1:1 warning empty-file'],
    'the warnings are repeated at each load',
  )
  t.end()
})

t.test('the location of a service in its config file is a plain object with file, line and column', t => {
  const conf = openConf(t, { 'a.json': '\n\n  {"service": {"name": "web"}}' })
  const origin = conf.load().declared.services.get('web')?.origin
  t.equal(JSON.stringify(origin), JSON.stringify({ file: conf.path('a.json'), line: 3, column: 15 }))
  t.strictSame({ ...origin }, { file: conf.path('a.json'), line: 3, column: 15 })
  t.end()
})

t.test('a reload reuses the objects of unchanged agent settings and service definitions', t => {
  const conf = openConf(t, {
    'a.json': web(1),
    'b.json': { service: { name: 'api' } },
    'agent.json': { log_level: 'WARN' },
  })
  const before = conf.load()
  const again = conf.load()
  t.equal(again.settings, before.settings)
  t.equal(again.declared.services.get('web'), before.declared.services.get('web'))
  t.strictSame(difference(before.declared, again.declared), [])
  const after = conf.change({ 'a.json': web(2) })
  t.equal(after.declared.services.get('api'), before.declared.services.get('api'))
  t.equal(after.settings, before.settings)
  t.strictSame(
    difference(before.declared, after.declared).map(({ op, id }) => `${op} ${id}`),
    ['change web'],
  )
  t.equal(after.declared.services.get('web')?.definition.port, 2)
  t.end()
})

t.test('an incremental config load picks up added, removed and renamed files', t => {
  const conf = openConf(t, { 'a.json': web(1) })
  conf.load()
  t.strictSame([...conf.change({ 'b.json': { service: { name: 'api' } } }).declared.services.keys()], ['web', 'api'])
  t.strictSame(
    states(conf.change({ '0.json': { service: { name: 'zero' } } })),
    ['0.json applied', 'a.json applied', 'b.json applied'],
    'a new file is sorted by name',
  )
  t.strictSame([...conf.change({ 'a.json': undefined }).declared.services.keys()], ['zero', 'api'])
  t.notOk(conf.remembered.has(conf.path('a.json')), 'a removed file is forgotten')
  fs.renameSync(conf.path('b.json'), conf.path('c.json'))
  const renamed = conf.onEvent(['c.json', 'b.json'])
  t.strictSame(states(renamed), ['0.json applied', 'c.json applied'])
  t.strictSame(findings(renamed), [])
  t.strictSame(findings(conf.change({ 'readme.txt': 'x' })), ['readme.txt:1:1 warning skipped-file'])
  t.strictSame(
    findings(conf.change({ 'readme.txt': undefined, '.web.json': '{}' })),
    ['.web.json:1:1 warning skipped-file'],
    'a hidden file gets a warning, because Consul would read it',
  )
  t.match(conf.load().diagnostics, [{ message: `${conf.path('.web.json')} is not read: it is hidden` }])
  conf.remove('.web.json')
  t.strictSame(findings(conf.load()), [])
  t.strictSame(
    findings(
      conf.change({ '.#web.json': 'x', '._web.json': 'x', '.c.json.swp': 'x', 'c.json~': 'x', '#c.json#': 'x' }),
    ),
    [],
  )
  t.end()
})

t.test('a broken config file falls back to its last good content while other files apply', t => {
  const conf = openConf(t, { 'a.json': web(1), 'b.json': { service: { name: 'api', port: 1 } } })
  const before = conf.load()
  const broken = conf.change({
    'a.json': '{"service": {"name": "web", "port": 2}',
    'b.json': { service: { name: 'api', port: 2 } },
  })
  t.strictSame(states(broken), ['a.json last-good', 'b.json applied'])
  t.match(findings(broken), [/^a\.json:1:\d+ error /])
  t.equal(broken.declared.services.get('web'), before.declared.services.get('web'), 'untouched')
  t.equal(broken.declared.services.get('api')?.definition.port, 2)
  t.notOk(broken.settingsRejected)
  t.equal(conf.remembered.get(conf.path('a.json')), JSON.stringify(web(1)))
  t.strictSame(
    states(conf.change({ 'a.json': { service: { name: 'web', prot: 3 } } })),
    ['a.json last-good', 'b.json applied'],
    'unknown keys break a file',
  )
  t.strictSame(
    states(conf.change({ 'a.json': { service: { name: 'web', check: { http: 'http://x/' } } } })),
    ['a.json last-good', 'b.json applied'],
    'an incomplete check breaks a file',
  )
  t.strictSame(states(conf.change({ 'a.json': Buffer.from([0x7b, 0xff]).toString('latin1') })), [
    'a.json last-good',
    'b.json applied',
  ])
  const repaired = conf.change({ 'a.json': web(4) })
  t.strictSame(states(repaired), ['a.json applied', 'b.json applied'])
  t.equal(repaired.declared.services.get('web')?.definition.port, 4)
  t.end()
})

t.test('a new config file that is broken is rejected and does not affect other files', t => {
  const conf = openConf(t, { 'a.json': web(1) })
  conf.load()
  const load = conf.change({ 'new.json': '{' })
  t.strictSame(states(load), ['a.json applied', 'new.json refused'])
  t.strictSame([...load.declared.services.keys()], ['web'])
  t.end()
})

t.test('a broken config file prevents the first start of an agent, but not a restart', t => {
  const conf = openConf(t, { 'a.json': web(1), 'bad.json': '{' })
  t.notOk(conf.load().mayStart)
  t.strictSame([...conf.remembered.keys()], ['-settings', '-removals', conf.path('a.json')])
  const other = openConf(t, { 'a.json': web(1), 'b.json': { service: { name: 'api' } } })
  t.ok(other.load().mayStart)
  other.write('a.json', '{')
  other.write('new.json', '[')
  const restarted = other.restart().start()
  t.ok(restarted.mayStart)
  t.strictSame(states(restarted), ['a.json last-good', 'b.json applied', 'new.json refused'])
  t.equal(restarted.declared.services.get('web')?.definition.port, 1, 'from the last good content')
  t.equal(other.remembered.get(other.path('a.json')), JSON.stringify(web(1)))
  t.end()
})

t.test('if two config files declare one service ID, the file that had the ID first wins', t => {
  const conf = openConf(t, { 'b.json': web(1) })
  const before = conf.load()
  const load = conf.change({ 'a.json': web(2) })
  t.strictSame(states(load), ['a.json refused', 'b.json applied'], 'although a.json comes first')
  t.equal(load.declared.services.get('web'), before.declared.services.get('web'))
  t.strictSame(findings(load), ['a.json:1:12 error duplicate-id'])
  t.equal(load.diagnostics[0]?.other?.file, conf.path('b.json'))
  t.strictSame(states(conf.restart().start()), ['a.json refused', 'b.json applied'], 'also after a restart')
  const moved = conf.change({ 'b.json': undefined })
  t.strictSame(states(moved), ['a.json applied'])
  t.equal(moved.declared.services.get('web')?.definition.port, 2)
  t.end()
})

t.test("a config file that claims another file's service ID falls back to its last good content", t => {
  const conf = openConf(t, { 'a.json': web(1), 'b.json': { service: { name: 'api' } } })
  conf.load()
  const load = conf.change({ 'b.json': { services: [{ name: 'api', port: 5 }, { name: 'web' }] } })
  t.strictSame(states(load), ['a.json applied', 'b.json last-good'])
  t.equal(load.declared.services.get('api')?.definition.port, 0)
  t.equal(load.declared.services.get('web')?.definition.port, 1)
  t.end()
})

t.test('top-level checks and service checks share one ID namespace', t => {
  const conf = openConf(t, {
    'a.json': { service: { name: 'web', check: { ttl: '5s' } } },
    'b.json': { check: { id: 'service:web', name: 'x', ttl: '5s' } },
  })
  t.strictSame(findings(conf.load()), ['b.json:1:10 error duplicate-id'])
  t.end()
})

t.test("a config file's check stays declared, with an error, while its service is gone", t => {
  const bound = { check: { name: 'x', ttl: '5s', service_id: 'web' } }
  const conf = openConf(t, { 'a.json': web(1), 'b.json': bound })
  t.strictSame(findings(conf.load()), [])
  const load = conf.change({ 'a.json': undefined })
  t.strictSame(findings(load), ['b.json:1:46 error unknown-service'])
  t.strictSame([...load.declared.checks.keys()], ['x'])
  t.strictSame([...load.undeclaredServices.keys()], ['web'])
  const back = conf.change({ 'a.json': web(1) })
  t.strictSame([findings(back), [...back.savedFiles], back.undeclaredServices.size], [[], [conf.path('a.json')], 0])
  const registered = openConf(t, { 'b.json': bound }, [], { knownServices: () => ['web'] })
  t.strictSame(findings(registered.load()), ['b.json:1:46 warning undeclared-service'])
  t.end()
})

t.test('script checks require enable_script_checks or enable_local_script_checks', t => {
  const script = { service: { name: 'web', check: { args: ['true'], interval: '5s' } } }
  const rejected = openConf(t, { 'a.json': script }).load()
  t.strictSame(findings(rejected), ['a.json:1:42 error scripts-disabled'])
  t.notOk(rejected.mayStart)
  t.strictSame([...rejected.declared.services.keys()], [])
  for (const flag of ['-enable-script-checks', '-enable-local-script-checks'])
    t.ok(openConf(t, { 'a.json': script }, [flag]).load().mayStart, flag)
  const conf = openConf(t, { 'a.json': script, 'agent.json': { enable_local_script_checks: true } })
  conf.load()
  const off = conf.change({ 'agent.json': {} })
  t.strictSame(findings(off), ['a.json:1:42 error scripts-disabled'])
  t.strictSame([...off.declared.services.keys()], ['web'], 'a reload does not remove the running service')
  t.notOk(conf.restart().start().mayStart, 'a restart fails')
  t.end()
})

t.test('a reload that enables local script checks loads them, and requests no restart', t => {
  const conf = openConf(t, { 'agent.json': {} })
  const before = conf.load().settings ?? assert.fail()
  const { settings = assert.fail(), declared } = conf.change({
    'agent.json': { enable_local_script_checks: true },
    'a.json': { check: { name: 'up', args: ['true'], interval: '5s' } },
  })
  t.strictSame([...declared.checks.keys()], ['up'])
  t.strictSame(
    settingsDifference(before, settings, () => undefined),
    { live: ['enable_local_script_checks'], needsRestart: [] },
  )
  t.end()
})

t.test('one invalid setting makes a reload reject all setting changes, but still apply service changes', t => {
  const conf = openConf(t, {
    'agent.json': { log_level: 'WARN', dns_config: { node_ttl: '1s' } },
    'more.json': { node_meta: { a: '1' } },
    'web.json': web(1),
  })
  const before = conf.load()
  const load = conf.change({
    'agent.json': { log_level: 'LOUD' },
    'more.json': { node_meta: { a: '2' } },
    'web.json': web(2),
  })
  t.ok(load.settingsRejected)
  t.equal(load.settings, before.settings)
  t.equal(load.declared.services.get('web')?.definition.port, 2, 'service changes still apply')
  t.strictSame(states(load), ['agent.json last-good', 'more.json last-good', 'web.json applied'])
  t.match(load.diagnostics[0], { code: 'not-allowed', at: { file: conf.path('agent.json'), line: 1 } })
  t.ok(conf.restart().start().mayStart, 'a restart uses the last good settings')
  t.equal(conf.restart().start().settings?.nodeMeta.a, '1')
  const repaired = conf.change({ 'agent.json': { log_level: 'ERR' } })
  t.equal(repaired.settings?.nodeMeta.a, '2')
  t.equal(repaired.settings?.log.level, 'error')
  t.notOk(repaired.settingsRejected)
  t.end()
})

t.test('a config file with an invalid setting falls back to its previous settings and services', t => {
  const conf = openConf(t, { 'all.json': { log_level: 'WARN', service: { name: 'web', port: 1 } } })
  conf.load()
  const load = conf.change({ 'all.json': { log_level: 5, service: { name: 'web', port: 2 } } })
  t.strictSame(states(load), ['all.json last-good'])
  t.equal(load.declared.services.get('web')?.definition.port, 1)
  t.equal(load.settings?.log.level, 'warn')
  t.ok(load.settingsRejected)
  t.end()
})

t.test('an invalid setting prevents the first start of an agent', t => {
  const load = openConf(t, { 'agent.json': { log_level: 'LOUD' } }).load()
  t.equal(load.settings, undefined)
  t.notOk(load.mayStart)
  t.end()
})

t.test('a settings diff separates reloadable changes from those that need a restart', t => {
  const conf = openConf(
    t,
    { '1.json': '{\n "recursors": ["192.0.2.1"], "log_level": "WARN" }', '2.json': { recursors: ['192.0.2.2'] } },
    ['-recursor=192.0.2.9', '-log-level=ERR'],
  )
  const load = conf.load()
  t.strictSame(load.settings?.recursors, ['192.0.2.9:53', '192.0.2.1:53', '192.0.2.2:53'], 'flags first')
  t.strictSame(load.settingOrigin('recursors[1]'), { file: conf.path('1.json'), line: 2, column: 16 })
  t.equal(load.settings?.log.level, 'error')
  t.equal(load.settingOrigin('log_level'), undefined, 'a flag')
  const after = conf.change({ '2.json': { recursors: [], ports: { dns: 9600 } } })
  if (load.settings === undefined || after.settings === undefined) throw new Error('settings should be good')
  const changed = settingsDifference(load.settings, after.settings, key => after.settingOrigin(key))
  t.strictSame(changed.live, ['recursors'])
  t.strictSame(changed.needsRestart, [
    { key: 'ports.dns', running: 8600, written: 9600, at: { file: conf.path('2.json'), line: 1, column: 32 } },
  ])
  t.strictSame(
    settingsDifference(load.settings, load.settings, () => undefined),
    { live: [], needsRestart: [] },
  )
  t.end()
})

t.test('check_output_max_size applies to checks that are declared in other config files', t => {
  const conf = openConf(t, { 'web.json': { service: { name: 'web', check: { ttl: '5s' } } } })
  t.equal(conf.load().declared.services.get('web')?.definition.checks[0]?.outputMaxSize, 4096)
  t.equal(
    conf.change({ 'agent.json': { check_output_max_size: 100 } }).declared.services.get('web')?.definition.checks[0]
      ?.outputMaxSize,
    100,
  )
  t.end()
})

t.test('an unreadable config file falls back to its last good content', needsSymlinks, t => {
  const conf = openConf(t, { 'a.json': web(1) })
  conf.load()
  conf.remove('a.json')
  // A link to itself cannot be read by anyone, the superuser included.
  fs.symlinkSync('a.json', conf.path('a.json'))
  const load = conf.onEvent(['a.json'])
  t.strictSame(states(load), ['a.json last-good'])
  t.strictSame(findings(load), ['a.json:1:1 error unreadable'])
  t.equal(load.declared.services.get('web')?.definition.port, 1)
  t.end()
})

t.test('a config directory that disappears is an error and removes no services', t => {
  const conf = openConf(t, { 'a.json': web(1) })
  conf.load()
  fs.renameSync(conf.folder, `${conf.folder}-away`)
  t.teardown(() => {
    fs.rmSync(`${conf.folder}-away`, { recursive: true, force: true })
  })
  const load = conf.load()
  t.strictSame([...load.declared.services.keys()], ['web'])
  t.strictSame(findings(load), [`${path.basename(conf.folder)}:1:1 error missing`])
  fs.renameSync(`${conf.folder}-away`, conf.folder)
  t.strictSame(findings(conf.load()), [])
  t.end()
})

t.test('a dry run that a load interrupts shows what is on disk after that load', t => {
  const conf = openConf(t, { 'a.json': web(1) })
  conf.load()
  const planning = conf.source.plan(0)
  t.equal(planning.next().done, false)
  conf.change({ 'a.json': web(2) })
  t.equal(runAtOnce(planning).declared.services.get('web')?.definition.port, 2)
  t.end()
})

t.test('a dry run of a config load returns the new services and settings without changing any state', t => {
  const conf = openConf(t, { 'a.json': web(1), 'agent.json': { log_level: 'WARN' } })
  const before = conf.load()
  conf.write('a.json', web(2))
  conf.write('agent.json', { log_level: 'ERR' })
  const preview = planAtOnce(conf.source, 0)
  t.equal(preview.declared.services.get('web')?.definition.port, 2)
  t.equal(preview.settings?.log.level, 'error')
  t.equal(conf.remembered.get(conf.path('a.json')), JSON.stringify(web(1)))
  const broken = conf.change({ 'a.json': '{', 'agent.json': '[' })
  t.equal(
    broken.declared.services.get('web'),
    before.declared.services.get('web'),
    'the fallback is what ran, not what was previewed',
  )
  t.equal(broken.settings, before.settings)
  t.end()
})

t.test('a reload that enables verify_outgoing without encrypt on a clustered server is rejected', t => {
  const conf = openConf(t, { 'agent.json': { log_level: 'WARN' } })
  const before = conf.load().settings
  const { settings, settingsRejected, diagnostics } = conf.change({
    'acl.json': {
      verify_outgoing: true,
      ca_file: 'acl.json',
      server: true,
      bootstrap_expect: 3,
      advertise_addr: '10.0.0.1',
    },
  })
  t.equal(settings, before)
  t.equal(settingsRejected, true)
  t.match(
    diagnostics.filter(({ severity }) => severity === 'error'),
    [{ code: 'not-encrypted' }],
  )
  t.end()
})

t.test("the agent's previous role (server or client) is read from its data directory only once", t => {
  const queried: string[] = []
  const history = (dataDir: string) => {
    queried.push(dataDir)
    return { etcd: false, hasKeyring: () => true, role: queried.length === 1 ? ('client' as const) : undefined }
  }
  const conf = openConf(t, { 'agent.json': { data_dir: '/tmp/a', advertise_addr: '10.0.0.1' } }, [], { history })
  t.equal(conf.load().settings?.engine, 'none')
  t.equal(
    conf.change({ 'more.json': { log_level: 'WARN' } }).settings?.engine,
    'none',
    'a running agent does not change',
  )
  t.strictSame(queried, ['/tmp/a'])
  t.end()
})
