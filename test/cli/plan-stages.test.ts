import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { commandLine } from '../support/command-line.js'
import { plan, type Files } from '../support/plan.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const layout = ['-shared=common', '-hosts=hosts']
const stages = [...layout, '-stages']

/** A checkout with the hosts a to d. `others` has paths from its top. */
const checkout = (hosts: Files = {}, others: Files = {}): Files => ({
  'common/a.json': { enable_local_script_checks: true },
  ...Object.fromEntries(['a', 'b', 'c', 'd'].map(host => [`hosts/${host}/a.json`, hosts[host] ?? {}])),
  ...others,
})
const service = (name: string, more = {}) => ({ service: { name, ...more } })
const script = (file: string) => ({ args: ['sh', '-c', `/etc/deploy/${file} -q`], interval: '5s' })
const watch = (key: string, file: string) => ({ watches: [{ type: 'key', key, args: [`/bin/${file}`] }] })
const template = (more: object) => ({ templates: [{ destination: '/run/out', ...more }] })
const onBoth = (config: unknown): Files => ({ b: config, c: config })

type Case = readonly [title: string, before: Files, after: Files, stages: string]

const edit = (title: string, before: Files, after: Files, expected: string): Case => [
  title,
  checkout(before),
  checkout(after),
  expected,
]
const fileEdit = (title: string, hosts: Files, files: readonly string[], expected: string): Case => {
  const version = (text: string) => checkout(hosts, Object.fromEntries(files.map(file => [file, text])))
  return [title, version('1'), version('2'), expected]
}
const web = service('web', { check: script('web.sh') })
const keys = { kv: [{ prefix: 'app/', directory: 'kv' }] }
const readsKey = template({ contents: '{{ key "app/x" }}' })
const webWithCheck = (id: string, ttl: string) => ({
  ...service('web', { id }),
  check: { id, name: id, service_id: id, ttl },
})

const cases: readonly Case[] = [
  edit(
    'a service is one change under any ID',
    {},
    { b: service('web', { id: '1' }), c: service('web', { id: '2' }) },
    'b|a c d',
  ),
  edit(
    'a top-level check counts as its service',
    { b: webWithCheck('1', '5s'), c: webWithCheck('2', '5s') },
    { b: webWithCheck('1', '6s'), c: webWithCheck('2', '7s') },
    'b|a c d',
  ),
  edit('a node check has a canary', {}, onBoth({ check: { name: 'disk', ttl: '5s' } }), 'b|a c d'),
  edit('a template has a canary', {}, onBoth(template({ contents: 'x' })), 'b|a c d'),
  edit('a setting has a canary', {}, { b: { log_level: 'warn' }, c: { log_level: 'debug' } }, 'b|a c d'),
  edit('a watch is known by what it watches', {}, { ...onBoth(watch('x', 'h')), d: watch('y', 'h') }, 'b d|a c'),
  edit(
    'a replaced watch counts as removed',
    onBoth(watch('x', 'h')),
    { b: watch('y', 'h'), c: watch('z', 'h') },
    'b|c|a d',
  ),
  edit('a service is added before it is removed', { a: web }, { d: web }, 'd|a b c'),
  edit('a removal does not test an edit', { a: web, ...onBoth(web) }, onBoth(service('web')), 'a|b|c d'),
  edit('hosts with declared data share a stage', {}, onBoth({ kv: [{ key: 'k', value: 'v' }] }), 'b c|a d'),
  edit(
    'a new key precedes the templates that may read it',
    {},
    { ...onBoth(template({ contents: '{{key "k"}}' })), d: { kv: [{ key: 'k', value: 'v' }] } },
    'd|b|a c',
  ),
  edit(
    'declared data alone is in the first stage, since it may fix a template',
    {},
    { a: service('web'), d: { kv: [{ key: 'k', value: 'v' }] } },
    'a d|b c',
  ),
  [
    'an alias has a canary when its target changes',
    checkout(onBoth(service('proxy', { check: { alias_service: 'db' } })), { 'common/db.json': service('db') }),
    checkout(onBoth(service('proxy', { check: { alias_service: 'db' } })), {
      'common/db.json': service('db', { id: '2' }),
    }),
    'a|b|c d',
  ],
  edit(
    'a watch of nodes does not wait for declared data',
    {},
    {
      a: { ...service('web'), watches: [{ type: 'nodes', args: ['true'] }] },
      d: { ...service('web'), kv: [{ key: 'k', value: 'v' }] },
    },
    'a|b c d',
  ),
  edit(
    'the target of a new alias comes first',
    {},
    { a: service('proxy', { check: { alias_node: 'c', alias_service: 'db' } }), c: service('db') },
    'c|a|b d',
  ),
  ['a move between files is no change', checkout({ b: web }), checkout({}, { 'hosts/b/z.json': web }), 'a b c d'],
  fileEdit('REVISION is no change', { b: web }, ['hosts/b/REVISION'], 'a b c d'),
  fileEdit(
    'a script first reaches a host that mentions it',
    { a: watch('x', 'h'), ...onBoth(web) },
    ['common/bin/web.sh'],
    'b|a c d',
  ),
  fileEdit(
    'a script outside the config directories counts',
    { a: watch('x', 'h'), ...onBoth(web) },
    ['web.sh'],
    'b|a c d',
  ),
  fileEdit(
    'a script counts as each definition that mentions it',
    { a: watch('x', 'web.sh'), ...onBoth(web) },
    ['common/web.sh'],
    'a|b|c d',
  ),
  fileEdit(
    'equal paths on several hosts are one change',
    { b: web, c: watch('x', 'web.sh') },
    ['hosts/b/web.sh', 'hosts/c/web.sh'],
    'b|c|a d',
  ),
  fileEdit(
    'a library counts as each definition with a program',
    { a: service('db'), b: web, c: watch('x', 'h'), d: web },
    ['common/.lib'],
    'b|c|a d',
  ),
  fileEdit(
    'an unused file counts on the hosts that receive it',
    {},
    ['hosts/c/x/y.json', 'hosts/d/x/y.json'],
    'c|a b d',
  ),
  fileEdit(
    'a template source counts as its template',
    { a: web, ...onBoth(template({ source: '/etc/t.ctmpl' })) },
    ['common/t.ctmpl'],
    'b|a c d',
  ),
  fileEdit(
    'the files of keys are declared data',
    onBoth({ ...keys, ...web }),
    ['hosts/b/kv/x', 'hosts/c/kv/x'],
    'b c|a d',
  ),
  [
    'the file of a key is no change of a template that reads the key',
    checkout({ d: { ...keys, ...readsKey } }, { 'hosts/d/kv/x': '1' }),
    checkout({ ...onBoth(readsKey), d: { ...keys, ...readsKey } }, { 'hosts/d/kv/x': '2' }),
    'd|b|a c',
  ],
  ['OLD may lack the hosts', {}, checkout(onBoth(web)), 'a|b|c d'],
  ['OLD may be invalid', checkout({ b: '{', c: '{' }), checkout(onBoth(web)), 'b|a c d'],
  ['a removed host is not printed', checkout({}, { 'hosts/e/a.json': web }), checkout({ d: web }), 'd|a b c'],
]

for (const [title, before, after, expected] of cases)
  t.test(title, async t => {
    const { code, out, err } = await plan(t, before, after, stages)
    t.strictSame({ code, out }, { code: 0, out: `${expected.replaceAll('|', '\n')}\n` })
    t.notMatch(err, 'stage-conflict')
  })

t.test('warnings and lost services go to standard error, also with JSON', async t => {
  const before = checkout({ a: service('x'), b: service('y'), c: service('z') })
  const after = checkout({ a: service('y'), b: service('x') })
  const err = /^warning stage-conflict: service x .* from a .* to b.*\nService z loses all its instances.\n$/
  t.match(await plan(t, before, after, stages), { code: 0, out: /^a c\nb\nd\n$/, err })
  const json = await plan(t, before, after, [...stages, '-format=json'])
  t.match(json, { code: 0, err })
  t.hasStrict(JSON.parse(json.out), {
    Stages: [['a', 'c'], ['b'], ['d']],
  })
})

t.test('an invalid NEW or a missing -hosts prints no stages', async t => {
  for (const format of ['-format=pretty', '-format=json'])
    t.match(await plan(t, checkout(), checkout({ a: '{' }), [...stages, format]), {
      code: 1,
      out: /^$/,
      err: / error /,
    })
  t.match(await plan(t, checkout(), checkout(), ['-stages']), { code: 1, out: /^$/, err: '-stages requires -hosts' })
})

/** Creates two checkouts with empty files, and returns the paths in them and a function that plans. */
function onDisk(root: string, files: readonly string[]) {
  const at = (...steps: string[]) => path.join(root, ...steps)
  for (const side of ['old', 'new']) {
    fs.mkdirSync(at(side, 'hosts'), { recursive: true })
    for (const file of files) {
      fs.mkdirSync(path.dirname(at(side, file)), { recursive: true })
      fs.writeFileSync(at(side, file), '{}')
    }
  }
  return { at, run: (...flags: string[]) => commandLine(['plan', '-hosts=hosts', ...flags, at('old'), at('new')]) }
}

t.test('checkouts without hosts have no stages', async t => {
  t.match(await onDisk(temporaryDirectory(t), []).run('-stages'), { code: 0, out: /^$/, err: /^$/ })
})

const posix = { skip: process.platform === 'win32' && 'needs file modes and symbolic links' }

t.test('the executable bit is a change, but only for the stages', posix, async t => {
  const { at, run } = onDisk(temporaryDirectory(t), ['hosts/a/a.json', 'hosts/b/a.json', 'hosts/b/bin/x'])
  fs.chmodSync(at('new/hosts/b/bin/x'), 0o755)
  t.equal((await run('-stages')).out, 'b\na\n')
  t.match(await run(), { code: 0, out: 'No changes.' })
})

t.test('broken links in OLD do not prevent the stages', posix, async t => {
  const { at, run } = onDisk(temporaryDirectory(t), ['hosts/a/a.json', 'hosts/b/a.json'])
  fs.symlinkSync('absent', at('old/hosts/b/z.json'))
  fs.symlinkSync('.', at('old/hosts/b/loop'))
  t.match(await run('-stages'), { code: 0, out: /^b\na\n$/ })
})
