import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { readRedactedFile, report } from '../../src/config/index.js'
import { listKeyFiles } from '../../src/config/key-files.js'
import { readReferenced } from '../../src/config/read/expand.js'
import { listTemplateConfig } from '../../src/config/template-listing.js'
import { readSecretFile } from '../../src/declared/kinds/secret-file.js'
import { makePrivateSync } from '../../src/lib/fs/private-files.js'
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
