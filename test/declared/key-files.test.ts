import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { KeyFiles } from '../../src/declared/key-files/key-files.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { needs, needsSymlinks } from '../support/needs.js'
import { RecordingLog } from '../support/recording-log.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { writeFiles, type Files } from './datacenter.js'

/** Watches `values` in a new directory. Unless `isPolled`, only the watches can find a change. */
async function watch(
  t: Test,
  prepare: Files | ((home: string) => void),
  { isPolled = false, isDirectory = true, monotonic = () => performance.now() } = {},
) {
  const home = temporaryDirectory(t)
  if (typeof prepare === 'function') prepare(home)
  else writeFiles(home, prepare)
  const published: string[] = []
  const files = new KeyFiles(
    { path: path.join(home, 'values'), isDirectory, prefix: '', maxValueSize: 512 * 1024 },
    {
      clock: {
        ...systemClock,
        // The clock of a file server need not agree with this machine's.
        now: () => 0,
        monotonic,
        after: (ms, run) => systemClock.after(ms === 1000 && !isPolled ? 3_600_000 : ms, run),
      },
      log: new RecordingLog(),
      isWatched: true,
      onChange: names => {
        if (names.length > 0) published.push(text())
      },
    },
  )
  const text = (): string =>
    Array.from(files.values, ([name, { value }]) => `${name}=${value.toString()}`)
      .sort()
      .join(' ')
  t.teardown(() => {
    files.close()
  })
  await files.readAll()
  const becomes = (expected: string) => until(`the values are ${expected}`, () => text() === expected, 20_000)
  return { home, files, published, becomes }
}

function relink(home: string, link: string, target: string): void {
  fs.symlinkSync(target, path.join(home, `${link}_tmp`))
  fs.renameSync(path.join(home, `${link}_tmp`), path.join(home, link))
}

t.test('edits, new directories and a directory that is replaced are each published as one change', async t => {
  const { home, published, becomes } = await watch(t, { 'values/a': '1', 'values/d/b': '1' })
  writeFiles(home, { 'values/a': '2', 'values/d/b': '2', 'values/e/f/c': '2' })
  await becomes('a=2 d/b=2 e/f/c=2')
  writeFiles(home, { 'values/d': undefined, 'values/d/x': '3', 'values/e': undefined, 'values/./e': '3' })
  await becomes('a=2 d/x=3 e=3')
  writeFiles(home, { 'values/d/x': '4' })
  await becomes('a=2 d/x=4 e=3')
  t.equal(published.length, 4)
})

t.test(
  'a ConfigMap is read through its links, and its update is published as one change',
  needs('POSIX links'),
  async t => {
    const { home, published, becomes } = await watch(t, home => {
      writeFiles(home, { 'values/..1/a': '1', 'values/..1/d/b': '1', 'values/..1/gone': '1' })
      relink(home, 'values/..data', '..1')
      for (const name of ['a', 'd', 'gone']) relink(home, `values/${name}`, `..data/${name}`)
    })
    writeFiles(home, { 'values/..2/a': '2', 'values/..2/d/b': '2' })
    relink(home, 'values/..data', '..2')
    writeFiles(home, { 'values/..1': undefined })
    await becomes('a=2 d/b=2')
    t.strictSame(published, ['a=1 d/b=1 gone=1', 'a=2 d/b=2'])
  },
)

t.test(
  'a directory that appears late, is relinked, or is deleted and created again is followed',
  needs('POSIX links'),
  async t => {
    const { home, files, becomes } = await watch(t, { 'one/a': '1', 'two/a': '2' })
    relink(home, 'values', 'one')
    await becomes('a=1')
    relink(home, 'values', 'two')
    await becomes('a=2')
    writeFiles(home, { two: undefined })
    await until('the directory is reported as missing', () => files.errors.has(''))
    t.ok(files.isUnknown('a'))
    writeFiles(home, { 'two/b': '3' })
    await becomes('b=3')
    writeFiles(home, { 'two/b': '4' })
    await becomes('b=4')
  },
)

t.test(
  'a link that loops yields no keys, and one whose target is gone is followed when it returns',
  needsSymlinks,
  async t => {
    const { home, files, becomes } = await watch(t, { 'values/common/db': '1', 'values/prod/.keep': '' })
    relink(home, 'values/prod/db', '../common/db')
    relink(home, 'values/prod/loop', '..')
    await becomes('common/db=1 prod/db=1')
    writeFiles(home, { 'values/common/db': undefined, 'values/other': '1' })
    await becomes('other=1')
    t.ok(files.isUnknown('prod/db'))
    writeFiles(home, { 'values/common/db': '2' })
    await becomes('common/db=2 other=1 prod/db=2')
  },
)

t.test('backup files are no keys, whether they exist at the start or appear later', async t => {
  const { home, published, becomes } = await watch(t, { 'values/a': '1', 'values/a.bak': '0', 'values/d.orig/a': '0' })
  writeFiles(home, { 'values/a~': '1', 'values/#a#': '1', 'values/a.42.2026-01-02~': '1', 'values/a': '2' })
  await becomes('a=2')
  t.strictSame(published, ['a=1', 'a=2'])
})

t.test('a single file is followed when an editor replaces it', async t => {
  const { home, published, becomes } = await watch(t, { values: '1' }, { isDirectory: false })
  for (const value of ['2', '3']) {
    writeFiles(home, { new: value })
    fs.renameSync(path.join(home, 'new'), path.join(home, 'values'))
    await becomes(`=${value}`)
  }
  t.strictSame(published, ['=1', '=2', '=3'])
})

t.test('a file that has just been emptied retains its value for four seconds', async t => {
  let skipped = 0
  const { home, published, becomes } = await watch(
    t,
    { 'values/a': '1', 'values/b': '1' },
    { isPolled: true, monotonic: () => performance.now() + skipped },
  )
  writeFiles(home, { 'values/a': '', 'values/b': '2' })
  await becomes('a=1 b=2')
  skipped = 4000
  await becomes('a= b=2')
  t.strictSame(published, ['a=1 b=1', 'a=1 b=2', 'a= b=2'])
})

t.test('polling finds a change that causes no event in the directory', async t => {
  const { home, published, becomes } = await watch(t, { 'values/a': '1' }, { isPolled: true })
  fs.linkSync(path.join(home, 'values/a'), path.join(home, 'hard-link'))
  writeFiles(home, { 'hard-link': '2' })
  await becomes('a=2')
  t.equal(published.length, 2)
})

t.test('a directory that grows too large yields nothing until it shrinks', async t => {
  const { home, files, published, becomes } = await watch(t, { 'values/a': '1' })
  writeFiles(home, { 'values/a': '2', 'values/large/0': Buffer.alloc(512 * 1024) })
  for (let i = 1; i <= 128; i++) fs.linkSync(path.join(home, 'values/large/0'), path.join(home, `values/large/${i}`))
  t.match(await until('the size is reported', () => files.errors.get('')), 'has more than 50000 files or 64 MiB')
  writeFiles(home, { 'values/large': undefined })
  await becomes('a=2')
  t.strictSame(published, ['a=1', '', 'a=2'])
})
