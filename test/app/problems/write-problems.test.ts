import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { WriteProblems } from '../../../src/app/problems/write-problems.js'
import { openToAppend, replaceFile, replaceFileSync } from '../../../src/lib/fs/durable-files.js'
import { failedWritesIn, recordWrite, writeOrRetry } from '../../../src/lib/fs/failed-writes.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const systemError = (code: string): Error => Object.assign(new Error(`${code}: failed`), { code, syscall: 'write' })

function setUp(t: Test) {
  const directory = temporaryDirectory(t)
  const at = (name: string): string => path.join(directory, name)
  const clock = new FakeClock()
  const writes = new WriteProblems({ paths: [directory, at('pid')], store: at('store') }, clock, new RecordingLog())
  t.teardown(() => {
    writes.close()
  })
  return { directory, at, clock, writes, codes: () => writes.problems().map(({ code }) => code) }
}

t.test('a failed write is a problem until the same file is written', async t => {
  const writers: Record<string, (file: string) => unknown> = {
    replaceFileSync: file => {
      replaceFileSync(file, 'x')
    },
    replaceFile: file => replaceFile(file, 'x'),
    openToAppend: async file => (await openToAppend(file)).close(),
  }
  for (const [name, write] of Object.entries(writers)) {
    const { directory, at, writes, codes } = setUp(t)
    await t.rejects(async () => await write(at('missing/file')), { code: 'ENOENT' })
    await write(at('other'))
    t.match(writes.problems(), [{ code: 'write-failed', subject: directory, cause: /missing.file: ENOENT/ }], name)
    fs.mkdirSync(at('missing'))
    await write(at('missing/file'))
    t.strictSame(codes(), [], name)
  }
})

t.test("an agent lists each of its own failures once, and its store's apart", async t => {
  const { directory, at, writes, codes } = setUp(t)
  const other = setUp(t)
  for (const name of ['a', 'pid', 'store']) recordWrite(at(name), systemError('ENOSPC'))
  t.strictSame([codes(), other.codes()], [['store-unwritable', 'write-failed'], []])
  t.match(writes.problems()[1], { cause: /1 other file/, remedy: /free up space/ })
  for (let number = 0; number < 200; number++) recordWrite(at(`upload-${number}`), systemError('EIO'))
  t.equal(failedWritesIn(directory).length, 100)
  writes.close()
  t.strictSame(codes(), [])
})

t.test('only a failure of the disk delays a write, which is repeated until it succeeds', async t => {
  const { at, clock, codes } = setUp(t)
  const errors = ['EACCES', 'ENOSPC', 'EROFS', 'EIO']
  const write = (): void => {
    const code = errors.shift()
    if (code !== undefined) throw systemError(code)
    fs.writeFileSync(at('file'), 'x')
  }
  t.throws(() => {
    writeOrRetry(at('file'), write)
  }, /EACCES/)
  writeOrRetry(at('file'), write)
  await clock.advance(10_000)
  t.strictSame([errors, codes()], [[], ['write-failed']])
  await clock.advance(5000)
  t.strictSame([fs.existsSync(at('file')), codes()], [true, []])
})

t.test('a trial write ends a failure that nothing repeats, but not one that recurs', async t => {
  const { directory, at, clock } = setUp(t)
  for (const name of ['once', 'store']) recordWrite(at(name), systemError('ENOSPC'))
  const failing = (): string[] => failedWritesIn(directory).map(({ file }) => path.basename(file))
  await until('the failure has ended', async () => {
    recordWrite(at('journal'), systemError('ENOSPC'))
    await clock.advance(5000)
    return !failing().includes('once')
  })
  t.strictSame([failing(), fs.readdirSync(directory)], [['store', 'journal'], []])
})
