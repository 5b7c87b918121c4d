import t from 'tap'
import { commandLine } from '../support/command-line.js'
import { plan, type Files } from '../support/plan.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const layout = ['-shared=common', '-hosts=hosts']
const common = { 'common/a.json': { enable_local_script_checks: true } }
const web = (port: number, address = '') => ({
  service: { name: 'web', port, address, check: { args: ['true'], interval: '5s' } },
})
const checkout = (hosts: Files, others: Files = common): Files => ({
  ...others,
  ...Object.fromEntries(Object.entries(hosts).map(([host, config]) => [`hosts/${host}/a.json`, config])),
})

t.test('an equal change is printed once with its hosts, even if their services differ otherwise', async t => {
  const before = checkout({ a: web(80, '192.0.2.1'), b: web(80, '192.0.2.2'), c: web(80) })
  const after = checkout(
    { a: web(81, '192.0.2.1'), b: web(81, '192.0.2.2'), c: web(82) },
    { ...common, 'common/b.json': { ports: { dns: 53 } } },
  )
  t.strictSame(await plan(t, before, before, layout), { code: 0, out: 'No changes.\n', err: '' })
  t.strictSame((await plan(t, before, after, layout)).out.split('\n\n'), [
    'On a, b, c:\n~ setting ports.dns: 8600 -> 53 (needs a restart)',
    'On a, b:\n~ service web new/hosts/a/a.json:1\n    port: 80 -> 81',
    'On c:\n~ service web new/hosts/c/a.json:1\n    port: 80 -> 82',
    'Plan: 0 added, 2 changed, 0 removed; 1 setting changed\n',
  ])
  const Hosts = ['a', 'b', 'c']
  t.match(JSON.parse((await plan(t, before, after, [...layout, '-format=json'])).out), {
    Hosts,
    Changes: [
      { ID: 'web', Hosts: ['a', 'b'] },
      { ID: 'web', Hosts: ['c'] },
    ],
    NeedsRestart: [{ Key: 'ports.dns', Hosts }],
    SettingValues: [{ Old: 8600, New: 53, Hosts }],
  })
})

t.test('changes that differ only in a hidden value are not merged', async t => {
  const config = (token: string) => ({ service: { name: 'web', token } })
  const before = checkout({ a: config('1'), b: config('1') })
  const after = checkout({ a: config('2'), b: config('3') })
  t.match((await plan(t, before, after, layout)).out, /^On a:[^]*\nOn b:/)
})

t.test('an added or removed host gains or loses the shared declarations too', async t => {
  const shared = { 'common/a.json': { service: { name: 'ssh' }, log_level: 'warn' } }
  t.strictSame((await plan(t, checkout({ a: {} }, shared), checkout({ b: {} }, shared), layout)).out.split('\n\n'), [
    'On a:\n- host a old/hosts/a\n- service ssh old/common/a.json:1',
    'On b:\n+ host b new/hosts/b\n+ service ssh new/common/a.json:1\n    name: ssh\n~ setting log_level: info -> warn',
    'Plan: 2 added, 0 changed, 2 removed; 1 setting changed\n',
  ])
})

t.test('OLD may lack the shared directory and the hosts, and a large fleet is not listed by name', async t => {
  const hosts = Object.fromEntries(Array.from({ length: 11 }, (_, i) => [`h${i}`, web(80)]))
  t.match(await plan(t, {}, checkout(hosts), layout), { code: 2, out: /^On all 11 hosts:\n\+ service web/, err: /^$/ })
  t.match(await plan(t, checkout({ a: {} }, {}), checkout({ a: {} }), layout), { code: 2, err: /^$/ })
})

t.test('an error in a shared file is reported once, and fails the plan only in NEW', async t => {
  const good = checkout({ a: {}, b: {} })
  const bad = checkout({ a: {}, b: {} }, { 'common/a.json': '{' })
  t.match(await plan(t, good, bad, layout), { code: 1, err: /^new\/common\/a.json.* error .*\nThe plan is incomplete/ })
  t.match(await plan(t, bad, good, layout), { code: 2, err: /^old\/common\/a.json.* invalid-baseline.*\n$/ })
})

t.test('an emptied shared file does not hide a removal from a file of the same name', async t => {
  const before = checkout({ a: { service: { name: 'db' } } })
  t.match((await plan(t, before, checkout({ a: {} }, { 'common/a.json': '' }), layout)).out, '- service db')
})

t.test('a shared template changes only on the host whose own source has changed', async t => {
  const templates = [{ source: '/etc/muster/host/a.ctmpl', destination: '/run/out' }]
  const files = (text: string) =>
    checkout({ a: {}, b: {} }, { 'common/a.json': { templates }, 'common/a.ctmpl': '0', 'hosts/b/a.ctmpl': text })
  t.match((await plan(t, files('1'), files('2'), layout)).out, /^On b:\n~ template .*\n {4}change source\n\nPlan/)
})

t.test('hidden and shared directories are no hosts, and config files outside of the hosts get a warning', async t => {
  const files = { ...checkout({ 'a': {}, 'all': {}, '.git': {} }), 'hosts/stray.json': {} }
  const { out } = await plan(t, files, files, ['-hosts=hosts/', '-shared=./hosts/all/', '-format=json'])
  t.strictSame((JSON.parse(out) as { Hosts: unknown }).Hosts, ['a'])
  t.match(await plan(t, files, files, ['-hosts=hosts']), {
    out: 'may not cover all files',
    err: /stray.json is not compared[^]*common is not compared/,
  })
})

t.test('mistaken -hosts and -shared flags fail the plan', async t => {
  const files = checkout({ a: {} })
  for (const [flags, err] of [
    ['-shared=common', '-shared requires -hosts'],
    ['-hosts=', '-hosts is empty'],
    ['-hosts=hosts -shared=', '-shared is empty'],
    ['-hosts=hosts -hosts=common', '-hosts is given twice'],
    ['-hosts=new/hosts', 'there is no directory new/new/hosts'],
    ['-hosts=hosts/a', 'has no subdirectory'],
    ['-hosts=../new/hosts', 'is not a path inside'],
    ['-hosts=hosts -shared=/common', 'is not a path inside'],
    ['-hosts=hosts -shared=comon', 'there is no file or folder new/comon'],
  ] as const)
    t.match(await plan(t, files, files, flags.split(' ')), { code: 1, out: /^$/, err }, flags)
  t.match(await commandLine(['plan', ...layout], { port: 1 }), { code: 1, err: 'muster plan OLD NEW' })
})

t.test('a plan of directories without config files suggests -hosts', async t => {
  const files = checkout({ a: {} })
  t.match(await plan(t, files, files), { out: 'may not cover all files', err: 'pass -hosts' }, 'with a file at the top')
  t.match(await commandLine(['plan', temporaryDirectory(t), temporaryDirectory(t)]), {
    code: 0,
    out: 'may not cover all files',
    err: 'pass -hosts',
  })
})
