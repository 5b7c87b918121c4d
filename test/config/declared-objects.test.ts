import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { difference, report, validatePaths } from '../../src/config/index.js'
import { findings, openConf, states } from './support.js'

const key = (name: string, value = '1') => ({ kv: [{ key: name, value }] })
const query = { prepared_queries: [{ name: 'db', service: { service: 'db' } }] }

t.test('a broken file retains its keys, and holds back neither other files nor settings', t => {
  const conf = openConf(t, { 'a.json': key('a'), 'b.json': key('b'), 'log.json': {} })
  const before = conf.load()
  const after = conf.change({
    'a.json': { kv: [{ key: 'a' }] },
    'b.json': { ...key('b', '2'), ...query },
    'log.json': { log_level: 'debug' },
  })
  t.strictSame(states(after), ['a.json last-good', 'b.json applied', 'log.json applied'])
  t.strictSame(
    difference(before.declared, after.declared).map(({ op, kind, id }) => `${op} ${kind} ${id}`),
    ['change key b', 'add query db'],
  )
  t.equal(after.settings?.log.level, 'debug')
  t.strictSame([...conf.restart().start().declared.objects.keys()], ['key/a', 'key/b', 'query/db'])
  t.end()
})

t.test('the file that had a key first retains it', t => {
  const conf = openConf(t, { 'b.json': key('k', 'first') })
  conf.load()
  const load = conf.change({ 'a.json': key('k', 'second') })
  t.strictSame(
    [findings(load), states(load)],
    [['a.json:1:8 error duplicate-id'], ['a.json refused', 'b.json applied']],
  )
  t.end()
})

for (const [what, settings, declared, expected] of [
  ['a key on a client agent', { server: false, retry_join: ['192.0.2.1'] }, key('a'), '1:8 error servers-only'],
  ['a query on a client agent', { server: false, retry_join: ['192.0.2.1'] }, query, '1:22 error servers-only'],
  [
    'a mirrored key',
    { mirror: { address: 'http://192.0.2.1:8500', kv_prefixes: ['a'] } },
    key('a/b'),
    '1:15 error mirrored-key',
  ],
  ['a value over the limit', { limits: { kv_max_value_size: 4 } }, key('a', 'ééé'), '1:27 error too-long'],
] as const)
  t.test(`${what} is an error that prevents the first start`, t => {
    const load = openConf(t, {
      'agent.json': { bind_addr: '127.0.0.1', ...settings },
      'data.json': declared,
    }).load()
    t.strictSame([findings(load), load.mayStart, load.declared.objects.size], [[`data.json:${expected}`], false, 0])
    t.end()
  })

t.test('a file that ran before a restart still runs if the new settings reject one of its keys', t => {
  const conf = openConf(t, { 'data.json': { ...key('a', 'too long'), service: { name: 'web' } } })
  conf.load()
  conf.write('agent.json', { limits: { kv_max_value_size: 4 } })
  const load = conf.restart().start()
  t.strictSame([findings(load), [...load.declared.services.keys()]], [['data.json:1:27 error too-long'], ['web']])
  t.end()
})

t.test('a file beside the config files is not reported as skipped if it holds the value of a key', t => {
  const conf = openConf(t, { 'kv.json': { kv: [{ key: 'ca', file: 'ca.pem' }] }, 'ca.pem': 'PEM', 'other.pem': 'PEM' })
  t.strictSame(findings(conf.load()), ['other.pem:1:1 warning skipped-file'])
  t.end()
})

t.test('validate checks the sizes and duplicates of files, and only warns about a missing one', t => {
  const kv = [
    { prefix: 'p', directory: 'values' },
    { key: 'p/a', value: '' },
    { key: 'ca', file: 'ca.pem' },
  ]
  const conf = openConf(t, { 'kv.json': { kv, limits: { kv_max_value_size: 4 } } })
  fs.mkdirSync(conf.path('values'))
  for (const [name, value] of Object.entries({ a: '1', large: '12345' }))
    fs.writeFileSync(path.join(conf.path('values'), name), value)
  const found = validatePaths([conf.folder]).diagnostics.map(
    ({ severity, code, at }) => `${severity} ${code} ${at?.column}`,
  )
  t.strictSame(found, ['error duplicate-id 8', 'error bad-file 8', 'warning missing-file 69'])
  t.end()
})

t.test('an entry that was pasted from kv export gets a warning, and one that only has flags does not', t => {
  const conf = openConf(t, {})
  for (const [entry, isExport] of [
    [{ flags: 0, value: btoa('on') }, true],
    [{ flags: 7, value: btoa('yes') }, true],
    [{ flags: 0, value: btoa('\xff\x00') }, true],
    [{ value: btoa('on') }, false],
    [{ flags: 0, value: 'true' }, false],
    [{ flags: 0, value: 'pool: 10' }, false],
    [{ flags: 0, value: '' }, false],
  ] as const) {
    const { diagnostics, declared } = conf.change({ 'kv.json': { kv: [{ key: 'a', ...entry }] } })
    const found = diagnostics.map(({ severity, code }) => `${severity} ${code}`)
    t.strictSame([found, declared.objects.size], [isExport ? ['warning base64-value'] : [], 1], entry.value)
  }
  t.end()
})

t.test('no diagnostic quotes a value, whatever character of its entry is missing', t => {
  const conf = openConf(t, {})
  for (const [name, text] of [
    ['kv.json', '{kv: [{key: "db", value: "hunter2-xyzzy"}, {key: "pin", value: 7351}]}'],
    ['kv.hcl', 'kv {\n  key = "db"\n  value = "hunter2-xyzzy"\n}\n'],
  ] as const) {
    const leaks = Array.from(text, (_, at) => text.slice(0, at) + text.slice(at + 1)).filter(broken => {
      const { diagnostics } = conf.change({ [name]: broken })
      // A source line shows the value if `value` is misspelled.
      const sourceOf = (): string => (broken.split('value').length === text.split('value').length ? broken : '')
      return /hunter|xyzzy|7351/.test(report('text', { diagnostics, files: [], sourceOf }))
    })
    t.strictSame(leaks, [])
  }
  t.end()
})
