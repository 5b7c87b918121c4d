import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { JournalFile } from '../../../src/agent/persistence/journal-file.js'
import { openPersistence } from '../../../src/agent/persistence/persistence.js'
import { RecordedSize } from '../../../src/agent/persistence/recorded-size.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { service } from '../definitions.js'

const open = (directory: string) => openPersistence(directory, systemClock, new RecordingLog())

async function writeJournal(t: Test) {
  const directory = temporaryDirectory(t)
  const persistence = open(directory)
  for (const id of ['a', 'b', 'c']) await persistence.putService(service(id))
  return { directory, persistence, file: path.join(directory, 'registered', 'journal') }
}

/** Each returns the new content of the journal, or undefined to delete it. */
const losses: Readonly<Record<string, (text: string) => string | undefined>> = {
  'is empty': () => '',
  'is missing': () => undefined,
  'is filled with zeros': text => '\0'.repeat(text.length),
  'ends within a line': text => text.slice(0, -10),
  'ends after its first line': text => text.slice(0, text.indexOf('\n') + 1),
  'has a damaged line': text => `?${text.slice(1)}`,
}

for (const [name, damage] of Object.entries(losses))
  void t.test(`a journal that ${name} is reported until its copy is deleted`, async t => {
    const { directory, persistence, file } = await writeJournal(t)
    await persistence.close()
    const left = damage(fs.readFileSync(file, 'utf8'))
    if (left === undefined) fs.rmSync(file)
    else fs.writeFileSync(file, left)
    const copy = `${file}.damaged`

    await open(directory).discard()
    const second = open(directory)
    t.equal(second.damagedJournal(), copy, 'a failed start has not hidden the loss')
    second.repairJournal()
    await second.close()
    t.equal(fs.readFileSync(copy, 'utf8'), left ?? '')

    const third = open(directory)
    t.equal(third.damagedJournal(), copy, 'after a restart')
    fs.rmSync(copy)
    t.equal(third.damagedJournal(), undefined)
    await third.close()
  })

void t.test('after a kill, an interrupted write is not reported, but an empty journal is', async t => {
  const { directory, persistence, file } = await writeJournal(t)
  t.teardown(() => persistence.close())
  fs.appendFileSync(file, '["service d",{"Sou')
  t.equal(open(directory).damagedJournal(), undefined)
  fs.truncateSync(file)
  t.equal(open(directory).damagedJournal(), `${file}.damaged`)
})

void t.test('a journal that a compaction has shortened or emptied is not damaged', async t => {
  const file = path.join(temporaryDirectory(t), 'journal')
  for (const json of ['"a long value"', '"a long value too"', '1', undefined]) {
    const journal = new JournalFile(file, 0, new RecordedSize(file))
    t.notOk(journal.isDamaged)
    journal.set('key', json)
    await journal.write(['key'])
    await journal.close()
  }
  t.equal(fs.statSync(file).size, 0)
  t.notOk(new JournalFile(file, 0, new RecordedSize(file)).isDamaged)
})
