import t from 'tap'
import { readRedactedFile } from '../../../src/config/index.js'
import { ConfigFilter } from '../../../src/http/access/config-filter.js'
import { withoutKeys } from '../../../src/http/access/log-filter.js'
import { formatText } from '../../../src/lib/telemetry/index.js'
import { openConf } from '../../config/support.js'
import { callerAllowed } from '../../support/caller.js'

const agent = { settings: { nodeName: 'n1' }, services: () => new Map() }
const filterFor = (...keys: string[]) =>
  new ConfigFilter(callerAllowed('service:read:*', 'node:read:*', ...keys), agent as never)

t.test('no typo in a file shows a key to a token that can read everything else', async t => {
  for (const [name, text] of [
    [
      'a.json',
      '{service: {name: "web"}, kv: [{key: "xyzzy/db", value: "hunter2"}, {prefix: "xyzzy", directory: "d"}]}',
    ],
    ['a.hcl', 'service {\n  name = "web"\n}\nkv {\n  key = "xyzzy/db"\n  value = "hunter2"\n}\n'],
    ['a.json', '{service: {name: "web", KV: [{ky: "xyzzy/db", vlue: "hunter2"}]}}'],
    ['a.json', '{watches: [{type: "key", key: "xyzzy/db", args: ["true"]}]}'],
  ] as const) {
    const conf = openConf(t, {})
    const leaks = Array.from(text, (_, at) => text.slice(0, at) + text.slice(at + 1)).filter(broken => {
      conf.change({ [name]: {} })
      const load = conf.change({ [name]: broken })
      const { diagnostics } = filterFor().plan({ ...load, changes: [], settings: [], needsRestart: [] })
      return filterFor().files(load.files).length > 0 || /yzz|hunter/.test(JSON.stringify(diagnostics))
    })
    t.strictSame(leaks, [])
  }
})

t.test('the diagnostics of an invalid service file retain their position for a token without key:read', async t => {
  const load = openConf(t, { 'web.json': '{service: {name: "web", prot: 80}}' }).load()
  const shown = (...keys: string[]) =>
    filterFor(...keys).plan({ ...load, changes: [], settings: [], needsRestart: [] }).diagnostics
  t.match(shown('key:read:app/*'), [{ severity: 'error', code: 'unknown-key', at: { line: 1, column: 25 } }])
  t.notMatch(JSON.stringify(shown('key:read:app/*')), /\bprot\b/)
  t.strictSame(shown('key:read:*'), load.diagnostics)
})

t.test('comments are masked, and comment markers in strings are not', async t => {
  for (const [format, text, expected] of [
    ['json', '{a: "//x", // k\n b: \'/*\' /* k\nk */}', '{a: "//x", //**\n b: \'/*\' /***\n***/}'],
    ['hcl', 'a = "#x" # k\nb = <<E\n# x\nE\nc { /* k */ } // k', 'a = "#x" #**\nb = <<E\n# x\nE\nc { /*****/ } //**'],
  ] as const) {
    const file = { path: openConf(t, { a: text }).path('a'), format }
    t.equal((await readRedactedFile(file, { masksComments: true }))?.text, expected)
    t.equal((await readRedactedFile(file))?.text, text)
  }
})

t.test('a log line retains only the fields that cannot name a key', async t => {
  for (const [module, fields, expected] of [
    ['declared', { name: 'db', at: 'kv.json:1', count: 2 }, 'name=<hidden> at=kv.json:1 count=2'],
    ['added-later', { anything: ['db'] }, 'anything=<hidden>'],
    ['checks', { output: 'refused' }, 'output=refused'],
    ['acl', { needs: 'key:read', name: 'db', path: '/v1/kv/db' }, 'needs=key:read name=<hidden> path=/v1/kv/<hidden>'],
    ['acl', { needs: 'node:read', name: 'n1' }, 'needs=node:read name=n1'],
    ['http', { url: '/v1/agent/self' }, 'url=/v1/agent/self'],
    ['http', { url: '/v1/declared?prefix=db' }, 'url=/v1/declared?<hidden>'],
    ['http', { url: '/v1/agent/stream?watch=/v1/kv/db' }, 'url=/v1/agent/stream?<hidden>'],
    ['http', { url: '/v1/%6bv/db' }, 'url=<hidden>'],
  ] as const) {
    const record = { '@level': 'info', '@timestamp': 'T', '@module': module, '@message': 'm', ...fields }
    const { text, json } = withoutKeys({ level: 'info', text: formatText(record), json: JSON.stringify(record) })
    t.equal(text, `T [INFO]  ${module}: m: ${expected}`)
    t.notMatch(json, 'db')
  }
})
