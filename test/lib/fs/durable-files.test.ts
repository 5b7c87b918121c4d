import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { deferred } from '../../../src/lib/async/deferred.js'
import {
  flushFolder,
  flushFolderSync,
  moveAsideSync,
  openToAppend,
  removeFileSync,
  removeTemporaries,
  replaceFile,
  replaceFileSync,
  replaceSecretFile,
  replaceUserFile,
  replaceVerified,
} from '../../../src/lib/fs/durable-files.js'
import { platform } from '../../../src/lib/platform/index.js'
import { assertPrivateMode } from '../../support/file-mode.js'
import { recordFlushes } from '../../support/flushes.js'
import { needs } from '../../support/needs.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const ways: readonly (readonly [string, (file: string, content: string) => Promise<void>])[] = [
  [
    'replaceFileSync',
    (file, content) =>
      new Promise(resolve => {
        replaceFileSync(file, content)
        resolve()
      }),
  ],
  ['replaceFile', (file, content) => replaceFile(file, content)],
]

for (const [way, replace] of ways) {
  t.test(`${way} does not write into a leftover temporary file, which others may be able to read`, async t => {
    const folder = temporaryDirectory(t)
    const file = path.join(folder, 'file')
    const other = path.join(folder, 'other')
    fs.writeFileSync(other, 'old')
    fs.chmodSync(other, 0o644)
    fs.linkSync(other, `${file}.tmp`)
    await replace(file, 'secret')
    t.strictSame([fs.readFileSync(file, 'utf8'), fs.readFileSync(other, 'utf8')], ['secret', 'old'])
    assertPrivateMode(t, file)
  })

  t.test(`${way} replaces a file completely or not at all`, async t => {
    const folder = temporaryDirectory(t)
    const file = path.join(folder, 'file')
    await replace(file, 'one, which is longer')
    await replace(file, 'two')
    t.equal(fs.readFileSync(file, 'utf8'), 'two')
    assertPrivateMode(t, file)
    fs.mkdirSync(path.join(folder, 'taken'))
    await t.rejects(replace(path.join(folder, 'taken'), 'x'), {
      code: process.platform === 'win32' ? 'EPERM' : 'EISDIR',
    })
    t.strictSame(fs.readdirSync(folder).sort(), ['file', 'taken'], 'no temporary file is left behind')
    await t.rejects(replace(path.join(folder, 'absent', 'file'), 'x'), { code: 'ENOENT' })
  })
}

t.test('replaceVerified replaces a file only if its callback accepts the new temporary file', async t => {
  const folder = temporaryDirectory(t)
  const file = path.join(folder, 'file')
  const seen = await replaceVerified(file, Buffer.from('good'), async temporary => {
    t.notOk(fs.existsSync(file))
    return fs.promises.readFile(temporary, 'utf8')
  })
  t.equal(seen, 'good')
  await t.rejects(
    replaceVerified(file, 'bad', () => Promise.reject(new Error('not this one'))),
    { message: 'not this one' },
  )
  t.equal(fs.readFileSync(file, 'utf8'), 'good')
  t.strictSame(fs.readdirSync(folder), ['file'])
})

t.test(
  "replaceVerified does not write through a link that has the temporary file's name",
  needs('POSIX links'),
  async t => {
    const folder = temporaryDirectory(t)
    const file = path.join(folder, 'file')
    const other = path.join(folder, 'other')
    fs.writeFileSync(other, 'public', { mode: 0o644 })
    fs.symlinkSync(other, `${file}.tmp`)
    await replaceVerified(file, 'secret', () => Promise.resolve())
    t.equal(fs.readFileSync(other, 'utf8'), 'public')
    assertPrivateMode(t, file)
  },
)

t.test('writes of a user file may overlap, and one that fails leaves the result of the other', async t => {
  const folder = temporaryDirectory(t)
  const file = path.join(folder, 'file')
  const started = deferred()
  const renamed = deferred()
  async function* cutOff() {
    yield Buffer.from('half')
    started.resolve()
    await renamed.promise
    throw new Error('cut off')
  }
  let failed: Promise<unknown> = Promise.resolve()
  await replaceUserFile(file, 'whole', async () => {
    failed = t.rejects(
      replaceUserFile(file, cutOff(), () => Promise.resolve()),
      /cut off/,
    )
    await started.promise
  })
  renamed.resolve()
  await failed
  t.strictSame([fs.readFileSync(file, 'utf8'), fs.readdirSync(folder)], ['whole', ['file']])
  assertPrivateMode(t, file)
})

t.test('a user file replaces no directory, and no link to a device', needs('POSIX links'), async t => {
  const folder = temporaryDirectory(t)
  const link = path.join(folder, 'null')
  fs.symlinkSync('/dev/null', link)
  for (const file of [folder, link]) await t.rejects(replaceSecretFile(file, 'secret'), /is not a regular file/)
  t.equal(fs.readlinkSync(link), '/dev/null')
})

t.test('openToAppend creates a missing file with mode 0600 and appends to an existing one', async t => {
  const file = path.join(temporaryDirectory(t), 'file')
  for (const text of ['one\n', 'two\n']) {
    const opened = await openToAppend(file)
    await opened.append(text)
    await opened.close()
  }
  t.equal(fs.readFileSync(file, 'utf8'), 'one\ntwo\n')
  assertPrivateMode(t, file)
})

t.test('on Linux, openToAppend opens its file with O_DSYNC', needs('Linux'), async t => {
  const file = path.join(temporaryDirectory(t), 'log')
  const log = await openToAppend(file)
  const descriptor = fs.readdirSync('/proc/self/fd').find(name => targetOf(`/proc/self/fd/${name}`) === file)
  const flags = /^flags:\s+(\d+)$/m.exec(fs.readFileSync(`/proc/self/fdinfo/${descriptor ?? ''}`, 'utf8'))?.[1] ?? ''
  t.equal(Number.parseInt(flags, 8) & fs.constants.O_DSYNC, fs.constants.O_DSYNC)
  await log.close()
})

t.test('where O_DSYNC is not enough, as on macOS, each append is flushed', needs('Linux'), async t => {
  t.intercept(platform, 'files', { value: { ...platform.files, durableWriteFlag: 0 } })
  const folder = temporaryDirectory(t)
  const log = await openToAppend(path.join(folder, 'log'))
  const flushed = await recordFlushes(t, folder)
  await log.append('a')
  await log.append('b')
  t.strictSame(flushed, ['log', 'log'])
  await log.close()
})

/** The path of a file descriptor; undefined if it has been closed meanwhile. */
function targetOf(link: string): string | undefined {
  try {
    return fs.readlinkSync(link)
  } catch {
    return undefined
  }
}

t.test('removeFileSync deletes a file, and ignores a missing file', t => {
  const folder = temporaryDirectory(t)
  const file = path.join(folder, 'file')
  fs.writeFileSync(file, '')
  removeFileSync(file)
  removeFileSync(file)
  removeFileSync(path.join(folder, 'absent', 'file'))
  t.strictSame(fs.readdirSync(folder), [])
  t.end()
})

t.test('fsync of a directory ignores a file system without support, but fails if the directory is missing', async t => {
  const folder = process.platform === 'linux' ? '/proc' : temporaryDirectory(t)
  flushFolderSync(folder)
  await flushFolder(folder)
  t.throws(
    () => {
      flushFolderSync('/absent')
    },
    { code: 'ENOENT' },
  )
  await t.rejects(flushFolder('/absent'), { code: 'ENOENT' })
})

t.test('appending to an open file fails once the file was moved away or replaced', async t => {
  const folder = temporaryDirectory(t)
  const file = path.join(folder, 'file')
  const opened = await openToAppend(file)
  await opened.append('a')
  t.equal(fs.readFileSync(file, 'utf8'), 'a')
  fs.renameSync(file, `${file}.away`)
  await t.rejects(opened.append('b'), { code: 'ENOENT' })
  fs.writeFileSync(file, '')
  await t.rejects(opened.append('b'), { code: 'FILE_REPLACED' })
  await opened.close()
})

t.test('removeTemporaries deletes only files whose names end in "tmp" and pass the given filter', async t => {
  const folder = temporaryDirectory(t, { 'a.12abtmp': '', 'b.tmp': '', 'kept': '', 'tmp.json': '', 'folder.tmp': {} })
  t.strictSame(
    removeTemporaries(folder, name => name.startsWith('a')),
    [path.join(folder, 'a.12abtmp')],
  )
  t.strictSame(removeTemporaries(folder), [path.join(folder, 'b.tmp')])
  t.strictSame(fs.readdirSync(folder).sort(), ['folder.tmp', 'kept', 'tmp.json'])
  t.strictSame(removeTemporaries(path.join(folder, 'absent')), [])
})

for (const [way, replace] of ways) {
  t.test(`${way} flushes the content before the rename, and then the directory`, needs('Linux'), async t => {
    const folder = temporaryDirectory(t)
    const flushed = await recordFlushes(t, folder)
    await replace(path.join(folder, 'file'), 'one')
    t.strictSame(flushed, ['file.tmp', '.'])
  })
}

t.test('creating, moving and removing a file each flush its directory', needs('Linux'), async t => {
  const folder = temporaryDirectory(t)
  const flushed = await recordFlushes(t, folder)
  await (await openToAppend(path.join(folder, 'file'))).close()
  t.strictSame(flushed.splice(0), ['.'])
  const moved = moveAsideSync(path.join(folder, 'file'), path.join(folder, 'old'))
  t.strictSame(flushed.splice(0), ['.'])
  removeFileSync(moved)
  t.strictSame(flushed, ['.'])
})

t.test('moveAsideSync never overwrites what was moved aside before', async t => {
  const folder = temporaryDirectory(t, { 'file': 'third', 'old': 'first', 'old-2': 'second' })
  t.equal(moveAsideSync(path.join(folder, 'file'), path.join(folder, 'old')), path.join(folder, 'old-3'))
  t.strictSame(
    ['old', 'old-2', 'old-3'].map(name => fs.readFileSync(path.join(folder, name), 'utf8')),
    ['first', 'second', 'third'],
  )
})
