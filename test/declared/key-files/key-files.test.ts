import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { readKeyFiles } from '../../../src/cli/kv/sync-plan.js'
import { FileIndex } from '../../../src/declared/key-files/file-index.js'
import { KeyFiles } from '../../../src/declared/key-files/key-files.js'
import { failOn } from '../../support/failing-fs.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { writeFiles } from '../datacenter.js'

const maxValueSize = 2 ** 27

void t.test('a name is not taken for absent if its directory was not listed completely', async t => {
  const root = temporaryDirectory(t)
  writeFiles(root, { 'a': '1', 'sub/b': '2', 'z': '' })
  const files = new KeyFiles(
    { path: root, isDirectory: true, prefix: '', maxValueSize },
    { clock: new FakeClock(), log: new RecordingLog(), isWatched: false, onChange: () => undefined },
  )
  t.teardown(() => {
    files.close()
  })
  const unknown = async (): Promise<readonly string[]> => {
    await files.readAll()
    return ['gone', 'other/gone', 'sub/b', 'sub/deep/gone'].filter(name => files.isUnknown(name))
  }
  t.strictSame(await unknown(), [])
  failOn(t, 'readdirSync', path.join(root, 'sub'))
  t.strictSame(await unknown(), ['sub/b', 'sub/deep/gone'])
  fs.truncateSync(path.join(root, 'z'), maxValueSize)
  t.equal((await unknown()).length, 4, 'the listing stops at the size limit')
})

void t.test('a file with the name of a temporary file becomes a key only if it stays', async t => {
  const readers = {
    'kv sync': async (source: Parameters<typeof readKeyFiles>[0]) => [...(await readKeyFiles(source)).keys()],
    'the agent': async (source: Parameters<typeof readKeyFiles>[0]) => {
      const index = new FileIndex(source, () => undefined)
      await index.read('')
      return [...index.found.keys()].filter(name => name !== '')
    },
  }
  // The files are new and the slice never ends, however slow the machine is.
  t.capture(Date, 'now', () => 0)
  t.capture(performance, 'now', () => 0)
  for (const [reader, read] of Object.entries(readers))
    for (const name of ['4913', 'sedentary']) {
      const source = { path: temporaryDirectory(t, { [name]: 'v' }), isDirectory: true, prefix: '', maxValueSize }
      t.strictSame(await read(source), [name], reader)
      const reading = read(source)
      await new Promise(resolve => process.nextTick(resolve))
      fs.rmSync(path.join(source.path, name))
      t.strictSame(await reading, [], reader)
    }
})
