import fs from 'node:fs'
import t from 'tap'
import { EntryLog } from '../../../src/agent/persistence/entry-log.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { FakeClock } from '../../support/fake-clock.js'
import fc from '../../support/fast-check.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

t.test('the on-disk registration log rejects a put that would exceed its size limit', async t => {
  const path = `${temporaryDirectory(t)}/journal`
  const log = new EntryLog(path, systemClock, new RecordingLog(), 100)
  await log.put('a', 'x'.repeat(80))
  await t.rejects(log.put('b', 'x'.repeat(80)), { code: 'AGENT_TOO_MANY_ENTRIES' })
  await log.put('a', 'y'.repeat(90))
  await log.delete('a')
  await log.put('b', 'x'.repeat(80))
  await log.close()
  await t.rejects(log.put('c', 1), { code: 'AGENT_STOPPING' })
  const again = new EntryLog(path, systemClock, new RecordingLog())
  t.strictSame(again.entries(), [['b', 'x'.repeat(80)]])
  await again.discard()
})

t.test('the size limit of the on-disk registration log counts bytes, not characters', async t => {
  const log = new EntryLog(`${temporaryDirectory(t)}/journal`, systemClock, new RecordingLog(), 100)
  await t.rejects(log.put('a', '€'.repeat(33)), { code: 'AGENT_TOO_MANY_ENTRIES' })
  await t.resolves(log.put('a', '€'.repeat(32)))
  await log.close()
})

t.test('the on-disk registration log persists any sequence of puts and deletes across restarts', async t => {
  const operation = fc.record({ id: fc.constantFrom('a', 'b', 'c'), value: fc.option(fc.integer()) })
  await fc.assert(
    fc.asyncProperty(fc.array(fc.array(fc.array(operation, { maxLength: 4 }), { maxLength: 4 })), async runs => {
      const path = `${temporaryDirectory(t)}/journal`
      const model = new Map<string, number>()
      for (const groups of runs) {
        const log = new EntryLog(path, systemClock, new RecordingLog())
        for (const group of groups) {
          await Promise.all(
            group.map(({ id, value }) => {
              if (value === null) model.delete(id)
              else model.set(id, value)
              return value === null ? log.delete(id) : log.put(id, value)
            }),
          )
          const seen = new EntryLog(path, systemClock, new RecordingLog())
          t.strictSame(new Map(seen.entries()), model)
        }
        await log.close()
      }
    }),
    { numRuns: 20 },
  )
})

t.test('saving an unchanged registration writes nothing to disk, but waits for its pending write', async t => {
  const path = `${temporaryDirectory(t)}/journal`
  const log = new EntryLog(path, systemClock, new RecordingLog())
  const first = log.put('a', 1)
  await nextTurn()
  const acknowledged: string[] = []
  const second = log.put('a', 2).then(() => acknowledged.push('second'))
  await first
  await Promise.all([second, log.put('a', 2).then(() => acknowledged.push('equal'))])
  t.strictSame(acknowledged, ['second', 'equal'])
  await log.put('a', 2)
  await log.delete('never there')
  await log.close()
  t.equal(fs.readFileSync(path, 'utf8'), '["a",1]\n["a",2]\n')
})

t.test(
  'while the disk is unwritable, saving a new registration fails, but saving an unchanged registration succeeds',
  async t => {
    const path = `${temporaryDirectory(t)}/journal`
    const log = new EntryLog(path, new FakeClock(), new RecordingLog())
    await log.put('kept', 1)
    fs.renameSync(path, `${path}.away`)
    fs.mkdirSync(path)
    for (const attempt of ['first', 'again']) {
      const outcomes = await Promise.allSettled([log.put('new', 2), log.put('kept', 1), log.put('new', 2)])
      t.strictSame(
        outcomes.map(({ status }) => status),
        ['rejected', 'fulfilled', 'rejected'],
        attempt,
      )
    }
    await t.rejects(log.flush(), 'flush fails too')
    fs.rmdirSync(path)
    await log.put('new', 2)
    await log.flush()
    t.equal(log.unsaved, 0)
    t.equal(fs.readFileSync(path, 'utf8'), '["kept",1]\n["new",2]\n')
    await log.close()
  },
)
