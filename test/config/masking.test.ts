// The outputs of src/config that quote what a user wrote.
import path from 'node:path'
import t from 'tap'
import { changeDetails, defineService, difference, parseServiceText, readRedactedFile } from '../../src/config/index.js'
import { maskDiagnostics, maskExpanded } from '../../src/config/read/mask-diagnostics.js'
import { SecretValues } from '../../src/lib/text/secret-values.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { openConf } from './support.js'

const secret = 'Zq8vXw3kLm9pRt2y'
const secrets = new SecretValues()
secrets.add(secret)

void t.test('the message, the hint and the key of a diagnostic are masked', async t => {
  const diagnostic = {
    severity: 'error',
    code: 'bad-value',
    message: `found "${secret}"`,
    hint: `not "${secret}"`,
  } as const
  t.notMatch(JSON.stringify(maskDiagnostics([diagnostic], [], secrets)), /Xw3k/, 'an expanded secret')
  const written = maskDiagnostics([{ ...diagnostic, key: secret }], [JSON.stringify({ token: secret })])
  t.notMatch(JSON.stringify(written), /Xw3k/, 'a secret in the file')
  const url = maskDiagnostics([{ ...diagnostic, message: `found "http://me:${secret}@a"`, hint: '' }], [])
  t.notMatch(JSON.stringify(url), /Xw3k/, 'a password in a URL')
})

void t.test("the errors in a container's service definition do not quote its secrets", async t => {
  const check = { http: `http://me:${secret}@[/`, interval: '10s' }
  const { diagnostics } = defineService({ name: 'web', check }, written => written, { checkOutputMaxSize: 1 }, 9)
  for (const found of [diagnostics, parseServiceText(`{token: ${secret}}`).diagnostics]) {
    t.ok(found.length > 0)
    t.notMatch(JSON.stringify(found), /Zq8v|Xw3k/)
  }
})

void t.test('the details of a change mask secrets in names, in old values and in new ones', async t => {
  const config = (version: string) => ({
    check: { id: secret, name: 'c', http: 'http://a/', interval: '10s', expect: { body: `${version} ${secret}` } },
    nodes: [{ name: 'db', address: '192.0.2.1', services: [{ id: `${version}-${secret}`, name: 'db' }] }],
  })
  const conf = openConf(t, { 'a.json': config('old') })
  const before = conf.load().declared
  const changes = difference(before, conf.change({ 'a.json': config('new') }).declared)
  t.strictSame(changes.flatMap(change => changeDetails(change, secrets)).sort(), [
    'add service new-<hidden>',
    'expect.body of <hidden>: old <hidden> -> new <hidden>',
    'remove service old-<hidden>',
  ])
})

void t.test('a config file is shown without its secrets, and on request without its comments', async t => {
  const folder = temporaryDirectory(t, { 'a.json': `{token: "${secret}"} // a note` })
  const file = { path: path.join(folder, 'a.json'), format: 'json' } as const
  t.match((await readRedactedFile(file))?.text, /^\{token: "\W+"\} \/\/ a note$/)
  t.notMatch((await readRedactedFile(file, { masksComments: true }))?.text ?? 'note', /note|Xw3k/)
})

void t.test('a diagnostic that quotes no source text has no expanded secret in its message or hint', async t => {
  const diagnostic = { severity: 'error', code: 'bad-value', message: secret, hint: secret } as const
  t.strictSame(maskExpanded([diagnostic], secrets), [{ ...diagnostic, message: '<hidden>', hint: '<hidden>' }])
})
