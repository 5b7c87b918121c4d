import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { EntryLog } from '../../../src/agent/persistence/entry-log.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

void t.test('a damaged journal is not replaced until a copy of it has been saved', async t => {
  const file = path.join(temporaryDirectory(t), 'journal')
  const damaged = '["a",\n["b",1]\n'
  fs.writeFileSync(file, damaged)
  fs.mkdirSync(`${file}.damaged`)
  const log = new EntryLog(file, systemClock, new RecordingLog())
  t.teardown(() => log.discard())
  await t.rejects(log.put('c', 1))
  t.equal(fs.readFileSync(file, 'utf8'), damaged)
})
