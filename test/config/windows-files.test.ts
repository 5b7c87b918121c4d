import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { readRedactedFile, report } from '../../src/config/index.js'
import { listKeyFiles } from '../../src/config/key-files.js'
import { readReferenced } from '../../src/config/read/expand.js'
import { listTemplateConfig } from '../../src/config/template-listing.js'
import { readSecretFile } from '../../src/declared/kinds/secret-file.js'
import { makePrivateSync } from '../../src/lib/fs/private-files.js'
import { tryReadFile, tryReadForDisplay } from '../../src/lib/fs/try-read-file.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { findings, openConf, states } from './support.js'

const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le')
const web = { service: { name: 'web' } }

t.test('the secrets of a UTF-16 config file are masked', async t => {
  const text = '{"service": {"token": "topsecret"}}'
  const folder = temporaryDirectory(t, { le: utf16(text), be: utf16(text).swap16() })
  for (const name of ['le', 'be'])
    t.equal(
      (await readRedactedFile({ path: path.join(folder, name), format: 'json' }))?.text,
      text.replace('topsecret', '*********'),
    )
})

t.test('referenced files and secret files may be UTF-16 with CRLF', async t => {
  const secret = '0f8fad5b-d9cb-469f-a165-70867728950e'
  const file = path.join(temporaryDirectory(t, { secret: utf16(`${secret}\r\n`) }), 'secret')
  fs.chmodSync(file, 0o600)
  makePrivateSync(file)
  t.strictSame([readReferenced(file), readSecretFile(file)], [secret, secret])
})

t.test('a config file with a NUL character is neither shown nor quoted', async t => {
  const text = '{"service": {"token": "topsecret"}}'
  const files = {
    'unmarked.json': Buffer.from(text, 'utf16le'),
    // What `>>` does to a UTF-8 file in Windows PowerShell.
    'appended.json': Buffer.concat([Buffer.from('// web '), Buffer.from(text, 'utf16le')]),
  }
  const folder = temporaryDirectory(t, files)
  for (const name of Object.keys(files)) {
    const file = path.join(folder, name)
    t.hasStrict(await readRedactedFile({ path: file, format: 'json' }), { text: '' }, name)
    const diagnostic = { severity: 'warning', code: 'any', at: { file, line: 1, column: 1 }, message: 'm' } as const
    t.notMatch(report('text', { diagnostics: [diagnostic], files: [file], sourceOf: tryReadFile }), '1 |', name)
  }
})

for (const [encoding, bytes] of [
  ['Windows-1252', Buffer.from('{"service": {"name": "db"}} // größe', 'latin1')],
  ['UTF-16 without a byte order mark', Buffer.from('{"service": {"name": "db"}}', 'utf16le')],
] as const) {
  t.test(`a config file that becomes ${encoding} retains its last good content, also after a restart`, async t => {
    const conf = openConf(t, { 'web.json': web })
    conf.load()
    fs.writeFileSync(conf.path('web.json'), bytes)
    for (const load of [conf.load(), conf.restart().start()]) {
      t.strictSame([states(load), findings(load)], [['web.json last-good'], ['web.json:1:1 error encoding']])
      t.strictSame([...load.declared.services.keys()], ['web'])
      const text = report('text', { diagnostics: load.diagnostics, files: [], sourceOf: tryReadFile })
      t.match(text, /web\.json:1:1 error encoding: .*save it as UTF-8\n1 error/, 'no line is quoted')
    }
  })

  t.test(`a referenced file or a secret file in ${encoding} is rejected`, async t => {
    const file = path.join(temporaryDirectory(t, { secret: bytes }), 'secret')
    fs.chmodSync(file, 0o600)
    makePrivateSync(file)
    t.match(readReferenced(file), { code: 'ENCODING', reason: /save it as UTF-8$/ })
    t.throws(() => readSecretFile(file), { code: 'SECRET_FILE', message: /secret .*save it as UTF-8$/ })
  })
}

t.test('UTF-8 that was appended to UTF-16 cannot be recovered from what is shown', async t => {
  const conf = openConf(t, {})
  const file = conf.path('acl.hcl')
  const appended = Buffer.from('acl { tokens { agent = "open-sesame" } }\r\n')
  fs.writeFileSync(file, Buffer.concat([Buffer.from('\ufeff# größe\r\n', 'utf16le'), appended]))
  const quoted = report('text', { diagnostics: conf.load().diagnostics, files: [], sourceOf: tryReadForDisplay })
  const view = (await readRedactedFile({ path: file, format: 'hcl' }))?.text ?? ''
  t.match([quoted, view], ['acl.hcl:2', '# größe'])
  t.notMatch(Buffer.from(quoted + view, 'utf16le').toString(), 'sesame')
})

t.test('a stored last good version with a NUL character still loads', async t => {
  const text = `/* \0 */ ${JSON.stringify(web)}`
  const conf = openConf(t, { 'web.json': text })
  conf.remembered.set(conf.path('web.json'), text)
  const load = conf.load()
  t.strictSame([states(load), [...load.declared.services.keys()]], [['web.json last-good'], ['web']])
})

t.test('the files that Explorer creates are neither configuration nor keys', async t => {
  const files = { 'web.json': web, 'Thumbs.db': 'x', 'desktop.ini': '[.ShellClassInfo]' }
  const { source, folder } = openConf(t, files, ['-config-format=json'])
  t.strictSame(states(source.start()), ['web.json applied'])
  t.equal(listTemplateConfig(folder, []).length, 1)
  const keys = listKeyFiles({ path: folder, isDirectory: true, prefix: '', maxValueSize: 1000 })
  t.strictSame(
    Array.from(keys, ({ name }) => name),
    ['', 'web.json'],
  )
})

t.test('a file whose name changes only in letter case is not read twice', async t => {
  const conf = openConf(t, { 'web.json': web })
  conf.load()
  fs.renameSync(conf.path('web.json'), conf.path('moved'))
  fs.renameSync(conf.path('moved'), conf.path('Web.json'))
  // Like Windows and macOS, find the file under each spelling.
  for (const name of ['statSync', 'lstatSync', 'readFileSync'] as const) {
    const original = fs[name] as (file: string, options: unknown) => unknown
    t.capture(fs, name, (file: string, options: unknown) => original(file.replace(/web\.json$/i, 'Web.json'), options))
  }
  const load = conf.onEvent(['Web.json'])
  t.strictSame([states(load), findings(load)], [['Web.json applied'], []])
})

t.test('SARIF names a file on a drive by a file URI', async t => {
  t.match(report('sarif', { diagnostics: [], files: ['C:\\my conf\\a.json'] }), '"file:///C:/my%20conf/a.json"')
})
