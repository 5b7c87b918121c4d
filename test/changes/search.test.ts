import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { gapEntry } from '../../src/changes/entry.js'
import { ChangeFiles } from '../../src/changes/index.js'
import { FakeClock } from '../support/fake-clock.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { startChangeLog } from './support.js'

const perFile = 1000

/** Five files with one entry for each second. Reading a chunk takes a millisecond of the clock. */
function largeLog(t: Test) {
  const directory = temporaryDirectory(t)
  const clock = new FakeClock()
  const start = clock.now() - 10_000_000
  const at = (second: number): number => start + second * 1000
  const entry = (second: number) => ({
    Time: new Date(at(second)).toISOString(),
    Server: 'n1',
    Kind: 'key',
    Action: 'updated',
    Name: `${second}`,
    Detail: 'x'.repeat(500),
  })
  const append = (file: number, entries: readonly object[]): void => {
    const name = path.join(directory, `changes-${at(file * perFile)}.jsonl`)
    fs.appendFileSync(name, entries.map(one => `${JSON.stringify(one)}\n`).join(''))
    fs.utimesSync(name, 0, at((file + 1) * perFile) / 1000)
  }
  for (let file = 0; file < 5; file++)
    append(
      file,
      Array.from({ length: perFile }, (_, i) => entry(file * perFile + i)),
    )
  fs.writeFileSync(path.join(directory, 'closed'), '')
  const counted = { chunks: 0 }
  class CountedFiles extends ChangeFiles {
    override async *readBackward(...args: Parameters<ChangeFiles['readBackward']>) {
      for await (const chunk of super.readBackward(...args)) {
        counted.chunks++
        yield chunk
      }
    }
  }
  const ticking = { now: () => clock.now(), after: clock.after.bind(clock), monotonic: () => counted.chunks }
  return {
    at,
    entry,
    append,
    counted,
    ...startChangeLog({ storage: new CountedFiles(directory, clock), clock: ticking }),
  }
}

t.test('a search that runs out of time returns what it has found, and where to continue', async t => {
  const { read } = largeLog(t)
  const found = new Set<string | undefined>()
  let until = Infinity
  let searches = 0
  for (; !Number.isNaN(until) && searches < 20; searches++) {
    const { entries } = await read({ until, timeout: 9 })
    for (const { Kind, Name } of entries) if (Kind === 'key') found.add(Name)
    until = Date.parse(/-until (.*)/.exec(entries.find(({ TimedOut }) => TimedOut)?.Reason ?? '')?.[1] ?? '')
  }
  t.equal(found.size, 5 * perFile)
  t.ok(searches > 2 && searches < 20, `${searches} searches`)
})

t.test('the files of the window are read first, and the later ones only once', async t => {
  const { read, at, entry, append, counted } = largeLog(t)
  const search = async (timeout = Infinity) =>
    (await read({ since: at(1500), until: at(1501), timeout })).entries.map(({ Name, Reason }) => Name ?? Reason)
  t.match((await search(7)).sort(), ['1500', '1501', /may lack gaps and summaries/])
  t.strictSame(await search(), ['1500', '1501'])
  counted.chunks = 0
  await search()
  t.equal(counted.chunks, 6, 'one file, and the end of the newest')
  append(3, [{ ...entry(1500.5), Skipped: 2 }])
  append(4, [gapEntry('n1', at(1000), at(5000), 'reaches back')])
  for (const time of ['first', 'second'])
    t.strictSame(await search(), ['1500', '1500.5', '1501', 'reaches back'], `late entries, the ${time} time`)
})

t.test("one caller's searches neither reject nor starve those of another", async t => {
  const { read } = largeLog(t)
  const query = { limit: 1, matches: () => false, timeout: 100 }
  const many = Promise.allSettled(Array.from({ length: 200 }, () => read({ ...query, caller: 'greedy' })))
  t.strictSame((await read({ ...query, caller: 'operator' })).entries, [], 'it has searched everything in time')
  t.equal((await many).filter(({ status }) => status === 'fulfilled').length, 64)
})
