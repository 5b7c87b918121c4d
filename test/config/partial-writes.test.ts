import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { validatePaths, validateText } from '../../src/config/index.js'
import type { ConfigLoad } from '../../src/config/index.js'
import { isBlankText } from '../../src/config/read/blank-text.js'
import { needs, needsSymlinks } from '../support/needs.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { findings, openConf, states } from './support.js'
import { loadAtOnce, planAtOnce } from './at-once.js'

// A config file that is empty, half written or temporarily missing must not remove services or checks.

const web = (port: number): unknown => ({ service: { name: 'web', port } })
const services = (load: ConfigLoad): string[] =>
  [...load.declared.services.values()].map(({ definition: { id, port } }) => `${id}:${port}`).sort()

t.test('a config file with only whitespace and comments counts as empty', t => {
  for (const text of ['', ' ', '\n\t\r\n', '// a', '/* a */\n // b\n', '\u00a0'])
    for (const format of ['json', 'hcl'] as const) t.ok(isBlankText(text, format), JSON.stringify(text))
  t.ok(isBlankText('# a\n  # b', 'hcl'))
  for (const text of ['{}', 'null', '0', '# a', '/* a', '/', '// a\n{}', '\0'])
    t.notOk(isBlankText(text, 'json'), JSON.stringify(text))
  t.notOk(isBlankText('# a\nservice {}', 'hcl'))
  t.ok(isBlankText('/* */'.repeat(20_000), 'json'))
  t.end()
})

for (const [kind, text] of [
  ['0 bytes', ''],
  ['a space', ' '],
  ['a byte order mark', '\ufeff'],
] as const) {
  t.test(`replacing a config file's content with ${kind} removes no services or checks`, t => {
    const conf = openConf(t, {
      'web.json': web(1),
      'checks.json': { check: { name: 'up', service_id: 'web', ttl: '1m' } },
    })
    conf.load()
    const emptied = conf.change({ 'web.json': text })
    t.strictSame(services(emptied), ['web:1'])
    t.strictSame(states(emptied), ['checks.json applied', 'web.json last-good'])
    t.strictSame(findings(emptied), ['web.json:1:1 warning empty-file'], "the service's check causes no error")
    t.strictSame(services(conf.load()), ['web:1'], 'an explicit reload retains the service too')
    t.strictSame(services(planAtOnce(conf.source, 0)), ['web:1'])
    const restarted = conf.restart().start()
    t.strictSame(services(restarted), ['web:1'])
    t.ok(restarted.mayStart)
    t.strictSame(services(conf.change({ 'web.json': web(2) })), ['web:2'])
    t.strictSame(services(conf.change({ 'web.json': '{}' })), [], 'an empty object removes the service')
    t.end()
  })
  t.test(`a new config file with only ${kind} declares no services or checks`, t => {
    const load = openConf(t, { 'web.json': text }).load()
    t.ok(load.mayStart)
    t.strictSame(
      [services(load), states(load), findings(load)],
      [[], ['web.json applied'], ['web.json:1:1 warning empty-file']],
    )
    t.end()
  })
}

for (const [name, text, comment] of [
  ['a.json5', '{ service: { name: "web", port: 1 }, node_meta: { a: "b" } }', '//'],
  ['a.hcl', 'service { name = "web" port = 1 } node_meta { a = "b" }', '#'],
] as const)
  t.test(`${name} declares nothing once a requested reload has found it commented out`, async t => {
    const conf = openConf(t, { [name]: text })
    const outcome = (load: ConfigLoad) => [services(load), load.settings?.nodeMeta, states(load), findings(load)]
    const warning = [`${name}:1:1 warning commented-out`]
    const retained = [['web:1'], { a: 'b' }, [`${name} last-good`], warning]
    const removed = [[], {}, [`${name} applied`], warning]
    conf.load()
    conf.write(name, `${comment} ${text}`)
    t.strictSame(outcome(conf.onEvent([name])), retained)
    t.strictSame(outcome(loadAtOnce(conf.source, { cause: 'timer', now: 60_000 })), retained)
    t.strictSame(outcome(conf.restart().start()), retained)
    t.strictSame(outcome(planAtOnce(conf.source, 60_000)), removed)
    t.strictSame(outcome(conf.load()), removed)
    t.strictSame(outcome(loadAtOnce(conf.source, { cause: 'timer', now: 61_000 })), removed)
    t.strictSame(outcome(conf.restart().start()), removed)
    conf.write(name, `${comment} another comment`)
    t.strictSame(outcome(conf.onEvent([name], 62_000)), removed)
  })

t.test('a requested reload also applies the removals that a commented-out file has held', async t => {
  for (const firstText of ['// later', '{']) {
    const conf = openConf(t, { 'a.json': web(1) })
    conf.load()
    conf.write('a.json', {})
    conf.write('b.json', firstText)
    t.strictSame(services(conf.onEvent(['a.json', 'b.json'])), ['web:1'])
    t.strictSame(services(conf.change({ 'b.json': '// later' })), [])
  }
})

t.test('the settings of an emptied config file stay in force while other files change', t => {
  const conf = openConf(t, { 'agent.json': { node_name: 'kept' }, 'log.json': { log_level: 'WARN' } })
  conf.load()
  const load = conf.change({ 'agent.json': '', 'log.json': { log_level: 'ERR' } })
  t.match(load.settings, { nodeName: 'kept', log: { level: 'error' } })
  t.notOk(load.settingsRejected)
  t.match(conf.restart().start().settings, { nodeName: 'kept' })
  t.end()
})

t.test('a config file that is removed and recreated empty does not fall back to its old content', t => {
  const conf = openConf(t, { 'web.json': web(1) })
  conf.load()
  const source = conf.restart()
  source.start()
  conf.remove('web.json')
  t.strictSame(services(loadAtOnce(source, { cause: 'reload', now: 0 })), [], 'removing the file removes the service')
  conf.write('web.json', '')
  t.strictSame(
    services(loadAtOnce(source, { cause: 'reload', now: 0 })),
    [],
    'an empty file of that name counts as new',
  )
  t.end()
})

t.test('a config directory without config files causes a warning and declares no services', t => {
  const folder = temporaryDirectory(t, { 'notes.txt': '' })
  t.match(
    validatePaths([folder])
      .diagnostics.map(({ severity, code }) => `${severity} ${code}`)
      .sort(),
    ['warning empty-directory', 'warning skipped-file'],
  )
  t.match(validateText('-', '', 'json').diagnostics, [{ severity: 'warning', code: 'empty-file' }])
  const conf = openConf(t, { 'web.json': web(1) })
  conf.remove('web.json')
  const load = conf.load()
  t.ok(load.mayStart)
  t.strictSame(findings(load), [`${path.basename(conf.folder)}:1:1 warning empty-directory`])
  t.strictSame(services(conf.change({ 'web.json': web(1) })), ['web:1'])
  t.strictSame(services(conf.change({ 'web.json': undefined })), [], 'removing the last file removes its service')
  t.end()
})

const block = (name: string, port = 1): string => `services { name = "${name}" port = ${port} }\n`

/** A folder with an HCL file, which is changed at given times. */
function hcl(t: Parameters<typeof openConf>[0], text: string, more: Readonly<Record<string, unknown>> = {}) {
  const conf = openConf(t, { 'a.hcl': text, ...more })
  conf.load()
  /** Loads the file at the time `now`, after writing `changed` to it if given. */
  const at = (now: number, changed?: string): ConfigLoad => {
    if (changed !== undefined) conf.write('a.hcl', changed)
    return conf.onEvent(['a.hcl'], now)
  }
  return { ...conf, at }
}

t.test("a service dropped from an HCL file is removed two seconds after the file's last change", t => {
  const { at, source, path: pathOf } = hcl(t, block('a') + block('b'))
  const half = at(0, block('a', 2))
  t.strictSame(services(half), ['a:2', 'b:1'], 'a changed service applies at once')
  t.strictSame([half.waiting, half.wakeAt], [[pathOf('a.hcl')], 2000])
  t.strictSame(states(half), ['a.hcl applied'])
  t.strictSame(services(planAtOnce(source, 0)), ['a:2'], 'a preview includes the pending removal')
  t.strictSame(services(at(1999)), ['a:2', 'b:1'])
  const more = at(1999, block('a', 2) + block('c'))
  t.strictSame(services(more), ['a:2', 'b:1', 'c:1'], 'a new service applies at once')
  t.equal(more.wakeAt, 3999, 'each change of the file restarts the delay')
  const settled = at(3999)
  t.strictSame(services(settled), ['a:2', 'c:1'])
  t.strictSame(settled.waiting, [])
  t.end()
})

t.test('rewriting an HCL file block by block never removes a service', t => {
  const { at } = hcl(t, block('a') + block('b'))
  for (const [now, text] of [
    [0, ''],
    [10, block('a')],
    [1900, block('a') + block('b')],
  ] as const)
    t.strictSame(services(at(now, text)), ['a:1', 'b:1'])
  t.strictSame(at(1901).waiting, [])
  t.end()
})

t.test('a service dropped from a config file is removed at once for a JSON file or a manual reload', t => {
  const explicit = hcl(t, block('a') + block('b'))
  explicit.at(0, block('a'))
  const load = explicit.load()
  t.strictSame([services(load), load.waiting], [['a:1'], []], 'with an explicit reload')
  const json = openConf(t, { 'a.json': { services: [{ name: 'a' }, { name: 'b' }] } })
  json.load()
  json.write('a.json', { services: [{ name: 'a' }] })
  t.strictSame(services(json.onEvent(['a.json'], 0)), ['a:0'], 'with a JSON file')
  const likeJson = hcl(t, '{"service": {"name": "a"}, "check": {"name": "c", "ttl": "1m"}}')
  t.equal(likeJson.at(0, '{"service": {"name": "a"}}').declared.checks.size, 0, 'with JSON syntax in an HCL file')
  t.end()
})

t.test('a service dropped from an HCL file can move to another file before its delayed removal', t => {
  for (const other of ['0.json', 'z.json']) {
    const conf = hcl(t, block('a') + block('b'))
    conf.write('a.hcl', block('a'))
    conf.write(other, { service: { name: 'b', port: 7 } })
    const load = conf.onEvent(['a.hcl', other], 0)
    t.strictSame([services(load), findings(load)], [['a:1', 'b:7'], []], other)
    t.strictSame(services(conf.at(1, block('a', 2))), ['a:2', 'b:7'])
    t.strictSame(services(conf.at(2001)), ['a:2', 'b:7'])
  }
  t.end()
})

t.test('checks, watches and settings dropped from an HCL file are removed once it is valid for 2 s', t => {
  const rest =
    'check { name = "c" ttl = "1m" }\nwatches = [{ type = "key" key = "k" handler_type = "http" http_handler_config { path = "http://x/" } }]\n'
  const { at, remembered, path: pathOf } = hcl(t, `node_meta { row = "1" rack = "r1" }\n${rest}`)
  const counts = ({ declared, settings }: ConfigLoad): unknown[] => [
    declared.checks.size,
    declared.watches.length,
    settings?.nodeMeta,
  ]
  t.strictSame(counts(at(0, 'node_meta { row = "2" }')), [1, 1, { row: '1', rack: 'r1' }])
  t.match(remembered.get(pathOf('a.hcl')), /rack/, 'the new content is not the last good version yet')
  t.strictSame(counts(at(1, 'node_meta { row = ')), [1, 1, { row: '1', rack: 'r1' }])
  t.strictSame(counts(at(2500)), [1, 1, { row: '1', rack: 'r1' }])
  t.strictSame(counts(at(3000, 'node_meta { row = "3" }')), [1, 1, { row: '1', rack: 'r1' }])
  t.strictSame(counts(at(5000)), [0, 0, { row: '3' }])
  t.equal(remembered.get(pathOf('a.hcl')), 'node_meta { row = "3" }')
  t.end()
})

t.test('rapid edits of an HCL file leave at most 16 dropped services waiting for their delayed removal', t => {
  const { at } = hcl(t, block('first'))
  const sizes = Array.from({ length: 40 }, (_, i) => at(i, block(`s${i}`)).declared.services.size)
  t.equal(Math.max(...sizes), 17)
  t.strictSame(services(at(2039)), ['s39:1'])
  t.end()
})

t.test(
  'a dangling symlink counts as a broken config file, whose last good content stays in force',
  needsSymlinks,
  t => {
    const conf = openConf(t, {})
    const target = path.join(conf.folder, 'rel/current/dep.json')
    fs.mkdirSync(path.dirname(target), { recursive: true })
    fs.writeFileSync(target, JSON.stringify(web(1)))
    fs.symlinkSync('rel/current/dep.json', conf.path('dep.json'))
    const changed = ['dep.json']
    t.strictSame(services(conf.load()), ['web:1'])
    fs.rmSync(path.dirname(target), { recursive: true })
    for (const load of [conf.onEvent(changed, 0), conf.load()]) {
      t.strictSame(
        [services(load), states(load), findings(load)],
        [['web:1'], ['dep.json last-good'], ['dep.json:1:1 error dangling-link']],
      )
      t.match(load.diagnostics[0]?.message, /dep\.json is a symbolic link to rel.current.dep\.json, which is not there/)
    }
    fs.mkdirSync(target, { recursive: true })
    t.match(conf.onEvent(changed, 0).diagnostics[0]?.message, /which is a folder/, 'a folder', needs('POSIX links'))
    fs.rmdirSync(target)
    t.strictSame(services(conf.restart().start()), ['web:1'], 'also after a restart')
    fs.writeFileSync(target, JSON.stringify(web(2)))
    const back = conf.onEvent(changed, 0)
    t.strictSame([services(back), findings(back)], [['web:2'], []])
    fs.rmSync(conf.path('dep.json'))
    conf.onEvent(changed, 0)
    t.strictSame(services(conf.onEvent(changed, 3000)), [], 'removing the link removes the service')
    t.end()
  },
)

t.test('file events from a moved or replaced config directory remove no services', t => {
  const conf = openConf(t, { 'a.json': web(1), 'b.json': { service: { name: 'b' } } })
  conf.load()
  const away = `${conf.folder}-away`
  t.teardown(() => {
    fs.rmSync(away, { recursive: true, force: true })
  })
  const all = ['a.json', 'b.json']
  const name = path.basename(conf.folder)
  fs.renameSync(conf.folder, away)
  for (const load of [conf.onEvent(all, 0), conf.onEvent(['a.json'], 0)]) {
    t.strictSame([services(load), findings(load)], [['b:0', 'web:1'], [`${name}:1:1 error missing`]])
  }
  fs.mkdirSync(conf.folder)
  const replaced = conf.onEvent(all, 0)
  t.strictSame(
    [services(replaced), findings(replaced)],
    [['b:0', 'web:1'], [`${name}:1:1 error directory-replaced`]],
    'replacing the directory with an empty directory removes nothing either',
  )
  planAtOnce(conf.source, 0)
  t.strictSame(services(conf.onEvent(all, 0)), ['b:0', 'web:1'])
  conf.write('a.json', web(2))
  conf.onEvent(all, 0)
  const restored = conf.onEvent(all, 3000)
  t.strictSame([services(restored), findings(restored)], [['web:2'], []])
  fs.rmSync(conf.folder, { recursive: true })
  fs.mkdirSync(conf.folder)
  t.strictSame(services(conf.onEvent(all, 3000)), ['web:2'])
  t.strictSame(services(conf.load()), [], 'an explicit reload accepts the empty directory')
  t.end()
})

t.test('reading an HCL file that may be half written requires permission on the services of both versions', t => {
  const { files } = hcl(t, block('a') + block('b')).at(0, block('a'))
  t.match(JSON.stringify(files[0]?.subjects), /"name":"b"/)
  t.end()
})
