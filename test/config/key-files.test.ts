import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { listKeyFiles, readKeyFile, sizeError, type KeySource } from '../../src/config/index.js'
import { writeFiles, type Files } from '../declared/datacenter.js'
import { failOn } from '../support/failing-fs.js'
import { needs } from '../support/needs.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const links = needs('POSIX links')

/** Writes files and links into a new directory, whose subdirectory `values` is the source. */
function sourceWith(t: Test, files: Files, targets: Readonly<Record<string, string>> = {}): KeySource {
  const home = temporaryDirectory(t)
  writeFiles(home, files)
  for (const [name, target] of Object.entries(targets)) fs.symlinkSync(target, path.join(home, name))
  return { path: path.join(home, 'values'), isDirectory: true, prefix: 'app/', maxValueSize: 4 }
}

/** The type of each name, or the code of its error. */
const listed = (source: KeySource): Record<string, string> =>
  Object.fromEntries(Array.from(listKeyFiles(source), one => [one.name, one.type === 'error' ? one.code : one.type]))

/** As text, since `t.match` accepts a Buffer for any object pattern. */
function outcomeOf(source: KeySource, name: string): string {
  const read = readKeyFile(source, name)
  return Buffer.isBuffer(read) ? read.toString() : `${read?.code}: ${read?.reason}`
}

for (const method of ['readdirSync', 'lstatSync'] as const)
  void t.test(`a subdirectory for which ${method} fails is an error, and not empty or absent`, async t => {
    const source = sourceWith(t, { 'values/a': '1', 'values/sub/b': '2' })
    failOn(t, method, path.join(source.path, 'sub'))
    t.strictSame(listed(source), { '': 'directory', 'a': 'file', 'sub': 'unreadable' })
  })

void t.test('a source that is missing or of the wrong kind is an error, and not empty', async t => {
  t.strictSame(listed(sourceWith(t, {})), { '': 'missing-file' })
  t.strictSame(listed(sourceWith(t, { values: '1' })), { '': 'bad-file' })
  t.strictSame(listed({ ...sourceWith(t, { 'values/a': '1' }), isDirectory: false }), { '': 'bad-file' })
})

void t.test('hidden files and backups are no keys, and a file that is too large is an error', async t => {
  const source = sourceWith(t, { 'values/.env': '1', 'values/a~': '1', 'values/a': '1234', 'values/b': '12345' })
  t.strictSame(listed(source), { '': 'directory', 'a': 'file', 'b': 'bad-file' })
})

void t.test('a directory of keys has limits on its entries and on its bytes', async t => {
  const source = sourceWith(t, {})
  t.equal(sizeError(source, 50_000, 64 * 2 ** 20), undefined)
  t.match(sizeError(source, 50_001, 0), /more than 50000 files or 64 MiB/)
  t.match(sizeError(source, 0, 64 * 2 ** 20 + 1), /more than 50000 files or 64 MiB/)
})

void t.test('a link is followed only to a visible file within the directory', links, async t => {
  const source = sourceWith(
    t,
    { 'values/..2024/a': '1', 'values/.git/config': '2', 'values/Thumbs.db': '3', 'values-old/a': '4' },
    {
      'values/mounted': '..2024/a',
      'values/git': '.git/config',
      'values/thumbs': 'Thumbs.db',
      'values/out': '../values-old/a',
      'values/loop': '.',
      'values/dangling': 'nothing',
    },
  )
  t.strictSame(listed(source), {
    '': 'directory',
    'mounted': 'file',
    'git': 'bad-file',
    'thumbs': 'bad-file',
    'out': 'bad-file',
    'loop': 'bad-file',
    'dangling': 'missing-file',
  })
  t.strictSame(readKeyFile(source, 'mounted'), Buffer.from('1'))
  for (const name of ['git', 'out']) t.match(outcomeOf(source, name), /^unreadable/, `reading ${name}`)
})

void t.test('a file is not read if its name leads to another file once it is open', links, async t => {
  const source = sourceWith(t, { 'values/harmless': '1', 'outside': '2' }, { 'values/a': '../outside' })
  t.capture(fs.realpathSync, 'native', (file: fs.PathLike) => String(file).replace(/a$/, 'harmless'))
  t.match(outcomeOf(source, 'a'), /^unreadable: .*it was replaced while it was read/)
})
