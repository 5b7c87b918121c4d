import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { readTemplateFiles, type Diagnostic } from '../../src/config/index.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { configWith } from './example-configs.js'
import { openConf } from './support.js'

const skippedNames = ({ diagnostics }: { readonly diagnostics: readonly Diagnostic[] }): readonly string[] =>
  diagnostics.flatMap(({ code, at }) => (code === 'skipped-file' ? path.basename(at?.file ?? '') : []))

t.test('a file that a setting names gets no warning, and an unrelated file still does', t => {
  const conf = openConf(t, { 'named.txt': 'x', 'notes.txt': 'x' }, [], { expandFrom: {} })
  const file = conf.path('named.txt')
  const cases: readonly (readonly [string, unknown])[] = [
    ['join_token_file', file],
    ['join_token_file', path.relative('.', file)],
    ['tls.https.key_file', file],
    ['mirror.ca_file', file],
    ['pid_file', file],
    ['acl.declared.tokens.*.secret_file', file],
    ['acl.tokens.agent', `\${file:${file}}`],
    ['templates.*.source', file],
    ['templates.*.destination', file],
    ['templates.*.command', `cat '${file}'; true`],
    ['kv.*.file', 'named.txt'],
    ['check.args', ['sh', file]],
    ['check.args', ['probe', `--config=${file}`]],
    ['watches.*.handler', `sh ${file}>out`],
    ['retry_join.*', `exec=${file} dc1`],
    // As in CI, where the files are not at their final location.
    ['join_token_file', '/no/such/directory/named.txt'],
  ]
  for (const [key, value] of cases) {
    t.strictSame(skippedNames(conf.change({ 'a.json': configWith(key, value) })), ['notes.txt'], key)
    t.strictSame(skippedNames(conf.change({ 'a.json': {} })), ['named.txt', 'notes.txt'], `without ${key}`)
  }
  t.end()
})

t.test('a file that a flag names gets no warning', t => {
  const directory = temporaryDirectory(t, { 'muster.pid': '1', 'other.pid': '1' })
  const flags = [`-config-dir=${directory}`, `-pid-file=${path.join(directory, 'muster.pid')}`]
  t.strictSame(skippedNames(openConf(t, {}, flags).load()), ['other.pid'])
  t.end()
})

t.test('a file stays named while the file that names it is invalid', t => {
  const conf = openConf(t, { 'check.sh': '' })
  conf.change({ 'a.json': configWith('check.args', [conf.path('check.sh')]) })
  t.strictSame(skippedNames(conf.change({ 'a.json': '{' })), [])
  t.end()
})

t.test('a file is not named by a word of a command, or by another file with the same name', t => {
  const conf = openConf(t, { 'web': '{}', 'ca.pem': '' })
  fs.mkdirSync(conf.path('other'))
  conf.write('a.json', { ca_file: conf.path('other/ca.pem'), ...configWith('check.args', ['probe', 'web']) })
  fs.writeFileSync(conf.path('other/ca.pem'), '')
  t.strictSame(skippedNames(conf.load()), ['ca.pem', 'web'])
  t.end()
})

t.test('a subdirectory gets no warning if it is named, or if all its config files are', t => {
  const conf = openConf(t, {})
  for (const file of ['ui/manifest.json', 'values/a.json', 'mixed/b.json', 'mixed/web.json']) {
    fs.mkdirSync(path.dirname(conf.path(file)), { recursive: true })
    fs.writeFileSync(conf.path(file), '{}')
  }
  const kv = ['values/a.json', 'mixed/b.json'].map(file => ({ key: file, file }))
  conf.write('a.json', { ui_config: { dir: conf.path('ui') }, kv })
  t.strictSame(skippedNames(conf.load()), ['mixed'])
  t.end()
})

t.test('muster template does not warn about the source of a template in its config directory', t => {
  const directory = temporaryDirectory(t, { 'web.ctmpl': '{{ key "a" }}', 'unused.ctmpl': '{{ key "a" }}' })
  const template = { source: path.join(directory, 'web.ctmpl'), destination: 'out' }
  fs.writeFileSync(path.join(directory, 'a.json'), JSON.stringify({ template }))
  const files = readTemplateFiles([directory], { required: [], inline: '', validate: () => undefined })
  t.strictSame(skippedNames(files), ['unused.ctmpl'])
  t.end()
})
