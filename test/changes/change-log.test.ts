import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { ChangeFiles, MemoryStorage, mergeEntries, mergeResults } from '../../src/changes/index.js'
import type { ChangeStorage } from '../../src/changes/storage.js'
import { deferred } from '../../src/lib/async/deferred.js'
import { systemClock, type Clock } from '../../src/lib/async/clock.js'
import type { ChangeEntry } from '../../src/model/changes.js'
import { FakeClock } from '../support/fake-clock.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { startChangeLog } from './support.js'

const entry = (clock: Clock, ServiceID: string, more: Partial<ChangeEntry> = {}): ChangeEntry => ({
  Time: new Date(clock.now()).toISOString(),
  Server: 'n1',
  Kind: 'service',
  Action: 'registered',
  ServiceID,
  ...more,
})
const names = (entries: readonly ChangeEntry[]) => entries.map(({ ServiceID, Reason }) => ServiceID ?? Reason)

/** Reading and closing then wait for the disk, however slow it is. */
const withoutTimeouts: Clock = { ...systemClock, after: () => ({ cancel: () => undefined }) }

function onDisk(t: Test) {
  const directory = path.join(temporaryDirectory(t), 'changes')
  const start = (options: Parameters<typeof startChangeLog>[0] = {}) =>
    startChangeLog({ storage: new ChangeFiles(directory, systemClock), clock: withoutTimeouts, ...options })
  const files = () =>
    fs.readdirSync(directory).flatMap(name => (name.endsWith('.jsonl') ? path.join(directory, name) : []))
  return { directory, start, files }
}

/** A storage in memory whose writes first wait for `before`. */
function storageWith(before: () => Promise<void>): ChangeStorage {
  const storage = new MemoryStorage()
  const append = storage.append.bind(storage)
  return Object.assign(storage, { append: (lines: readonly string[]) => before().then(() => append(lines)) })
}

t.test('entries survive a clean restart without a gap, in private files of JSON lines', async t => {
  const { directory, start, files } = onDisk(t)
  const first = start()
  first.changeLog.append(entry(systemClock, 'a\u009b2J\u202e\n'))
  await first.changeLog.close()
  const second = start({ wasServer: true })
  second.changeLog.append(entry(systemClock, 'b'))
  t.strictSame(names(await second.entries()), ['a\u009b2J\u202e\n', 'b'])
  await second.changeLog.close()
  const [file = ''] = files()
  t.match(fs.readFileSync(file, 'utf8'), /^(\{[ -~]+\}\n){2}$/, 'control characters are escaped')
  if (process.platform !== 'win32')
    t.strictSame([fs.statSync(directory).mode & 0o777, fs.statSync(file).mode & 0o777], [0o700, 0o600])
})

for (const how of ['a crash', 'a run with the log disabled'])
  t.test(`${how} is recorded as a gap, and an incomplete line damages no other`, async t => {
    const { start, files } = onDisk(t)
    const first = start()
    first.changeLog.append(entry(systemClock, 'a'))
    await first.changeLog.close()
    const second = start({ enabled: how === 'a crash' })
    if (how !== 'a crash') await second.changeLog.close()
    else second.changeLog.append(entry(systemClock, 'lost', { Time: 'never' }))
    await second.entries()
    fs.appendFileSync(files()[0] ?? '', '{"Time":"20')
    const third = start()
    third.changeLog.append(entry(systemClock, 'b'))
    await third.changeLog.close()
    t.strictSame(names(await third.entries()).sort(), [
      'a',
      'b',
      'the server stopped unexpectedly, or ran without a change log',
    ])
  })

t.test('a gap has no start if the clock was set back while the server was down', async t => {
  const { start, files } = onDisk(t)
  const first = start()
  first.changeLog.append(entry(systemClock, 'a'))
  await first.entries()
  const tomorrow = new Date(Date.now() + 86_400_000)
  fs.utimesSync(files()[0] ?? '', tomorrow, tomorrow)
  const second = start()
  await second.changeLog.close()
  const { entries } = await second.read({ until: Date.now() })
  t.match(
    entries.find(({ Kind }) => Kind === 'gap'),
    { Since: new Date(0).toISOString() },
  )
})

t.test('an empty log has a gap only on a server that has run before', async t => {
  for (const wasServer of [true, false]) {
    const { changeLog, entries } = onDisk(t).start({ wasServer })
    changeLog.append(entry(systemClock, 'a'))
    await entries()
    t.equal(names(await entries()).includes("the server's change log starts here"), wasServer)
    await changeLog.close()
  }
})

t.test('a read returns the entries of its period, and each gap that overlaps it', async t => {
  const clock = new FakeClock()
  const start = clock.now()
  const { changeLog, read } = startChangeLog({ clock })
  const at = (seconds: number): string => new Date(start + seconds * 1000).toISOString()
  changeLog.append(entry(clock, 'at 10', { Time: at(10) }))
  changeLog.append(entry(clock, '20 to 40', { Kind: 'gap', Action: 'gap', Since: at(20), Time: at(40) }))
  changeLog.append(entry(clock, 'at 50', { Time: at(50) }))
  await clock.advance(60_000)
  for (const [since, until, expected] of [
    [0, 9, []],
    [10, 10, ['at 10']],
    [0, 20, ['at 10', '20 to 40']],
    [25, 30, ['20 to 40']],
    [40, 50, ['20 to 40', 'at 50']],
    [41, 49, []],
  ] as const) {
    const { entries } = await read({ since: start + since * 1000, until: start + until * 1000 })
    t.strictSame(names(entries), expected, `from ${since} s to ${until} s`)
  }
  await changeLog.close()
})

t.test('the files stay within max_bytes, and a reader learns that earlier changes were deleted', async t => {
  const { start, files } = onDisk(t)
  const { changeLog, entries, read } = start({ maxBytes: 1_000_000 })
  for (let i = 0; i < 6000; i++) changeLog.append(entry(systemClock, `s${i}`, { Detail: 'é'.repeat(100) }))
  const [first, ...rest] = names(await entries())
  t.match(first, /deleted because of change_log.max_bytes/)
  t.strictSame(
    rest,
    Array.from({ length: rest.length }, (_, i) => `s${6000 - rest.length + i}`),
  )
  const size = files().reduce((sum, file) => sum + fs.statSync(file).size, 0)
  t.ok(size > 800_000 && size <= 1_000_000, `${size} bytes`)
  const page = await read({ limit: 2 })
  t.strictSame([names(page.entries), page.isTruncated], [['s5998', 's5999'], true])
  await changeLog.close()
})

t.test('entries older than max_age are deleted', async t => {
  const { directory, files } = onDisk(t)
  const clock = new FakeClock()
  const storage = new ChangeFiles(directory, clock)
  const retention = { maxBytes: 1_000_000, maxAge: 60_000 }
  await storage.append(['old'], retention)
  clock.jump(50_000)
  await storage.append(['new'], retention)
  t.equal(files().length, 2)
  clock.jump(20_000)
  await storage.append([], retention)
  t.strictSame(
    files().map(file => fs.readFileSync(file, 'utf8')),
    ['new\n'],
  )
})

t.test('the oldest file is deleted first, also after all file times were reset', async t => {
  const { directory } = onDisk(t)
  const now = Date.now()
  const copy = (id: number) => `00000000-0000-4000-8000-000000000000-${id}.copy`
  const names = [`changes-${now - 1000}.jsonl`, copy(now - 9000), copy(now - 8000)]
  fs.mkdirSync(directory)
  for (const [at, name] of names.entries()) {
    fs.writeFileSync(path.join(directory, name), '\n'.repeat(400))
    fs.utimesSync(path.join(directory, name), 0, now / 1000 + at)
  }
  await new ChangeFiles(directory, systemClock).append([], { maxBytes: 1000, maxAge: 3_600_000 })
  t.strictSame(fs.readdirSync(directory).sort(), [names[2], names[0]])
})

t.test('a new retention applies without a write', async t => {
  const clock = new FakeClock()
  const storage = new MemoryStorage()
  const { changeLog } = startChangeLog({ clock, storage })
  await clock.advance(1000)
  const appends = t.capture(storage, 'append', () => Promise.resolve())
  changeLog.update({ ...changeLog.settings, maxBytes: 5 })
  await clock.advance(1000)
  t.match(appends.args(), [{ 1: { maxBytes: 5 } }])
})

t.test('merged results have an entry that two servers found once, and only the latest timeout', async t => {
  const at = (minute: number, more = {}) =>
    entry(systemClock, `${minute}`, { Time: `2026-01-01T00:0${minute}:00.000Z`, ...more })
  const timedOut = { TimedOut: true }
  t.strictSame(
    names(
      mergeResults([
        [at(1, timedOut), at(2), at(4)],
        [at(3, timedOut), at(4), at(5)],
      ]),
    ),
    ['2', '3', '4', '5'],
  )
})

t.test('other files in the directory are neither read nor deleted', async t => {
  const { directory } = onDisk(t)
  fs.mkdirSync(path.join(directory, 'changes-1.jsonl'), { recursive: true })
  fs.writeFileSync(path.join(directory, 'changes-2.jsonl.gz'), 'x'.repeat(2000))
  await new ChangeFiles(directory, systemClock).append(['new'], { maxBytes: 1000, maxAge: 60_000 })
  t.match(fs.readdirSync(directory).sort().join(), /^changes-1\.jsonl,changes-\d{13}\.jsonl,changes-2\.jsonl\.gz$/)
})

t.test('the last free space of a disk is left to the store', async t => {
  const append = (blocks: number, bavail: number) =>
    new ChangeFiles(onDisk(t).directory, systemClock, () =>
      Promise.resolve({ bsize: 1024 ** 2, blocks, bavail }),
    ).append(['new'], { maxBytes: 1000, maxAge: 60_000 })
  await t.rejects(append(100_000, 255), { code: 'CHANGES_NO_SPACE' })
  await t.rejects(append(400, 39), { code: 'CHANGES_NO_SPACE' })
  await t.resolves(append(100_000, 256))
  await t.resolves(append(400, 40))
})

t.test('an entry older than max_age is not returned, even if its file remains', async t => {
  const clock = new FakeClock()
  const { changeLog, entries } = startChangeLog({ clock, maxAge: 60_000 })
  changeLog.append(entry(clock, 'old'))
  await clock.advance(61_000)
  changeLog.append(entry(clock, 'new'))
  t.strictSame(names(await entries()), ['new'])
})

t.test('a log whose gap could not be written is not marked as complete', async t => {
  const storage = storageWith(() => Promise.reject(new Error('broken')))
  storage.close = () => Promise.resolve(void t.fail('it was marked'))
  const { changeLog } = startChangeLog({ storage })
  changeLog.append(entry(systemClock, 'a'))
  await changeLog.close()
  t.equal(changeLog.problems().length, 1)
})

for (const kind of ['files', 'memory'])
  t.test(`a reader that follows a log in ${kind} gets each entry once`, async t => {
    const { changeLog, read } = kind === 'files' ? onDisk(t).start({ maxBytes: 1_000_000 }) : startChangeLog()
    let { cursor } = await read()
    for (const count of [1, 0, 1500, 3]) {
      const expected = Array.from({ length: count }, (_, i) => `${count}-${i}`)
      for (const id of expected) changeLog.append(entry(systemClock, id, { Detail: 'x'.repeat(99) }))
      const page = await read({ cursor })
      t.strictSame(names(page.entries), expected)
      cursor = page.cursor
    }
    await changeLog.close()
  })

t.test('a flapping check is summarized, and its last change is never lost', async t => {
  const clock = new FakeClock()
  const { changeLog, entries } = startChangeLog({ clock })
  for (let i = 0; i < 1000; i++) {
    changeLog.append(entry(clock, 'web', { Kind: 'check', ID: 'http', Action: i % 2 ? 'critical' : 'passing' }))
    if (i === 500) changeLog.append(entry(clock, 'api'))
    clock.jump(1)
  }
  const summary = async () => (await entries()).slice(18).map(one => [one.Action, one.Frequent, one.Skipped])
  const expected = [
    ['passing', true, undefined],
    ['critical', true, undefined],
    ['registered', undefined, undefined],
    ['passing', undefined, 489],
    ['critical', undefined, 489],
  ]
  t.strictSame(await summary(), expected, 'before the summaries are written')
  await clock.advance(601_000)
  t.strictSame(await summary(), expected, 'and after')
  changeLog.append(entry(clock, 'web', { Kind: 'check', ID: 'http', Action: 'passing' }))
  t.strictSame((await summary()).at(-1), ['passing', undefined, undefined], 'the next period starts again')
})

t.test('an object that flaps all week takes a small share of the log, however large its entries are', async t => {
  for (const [maxBytes, services, changesPerPeriod] of [
    [1_000_000, 3, 30],
    [1_000_000, 200, 30],
    [100_000_000, 200, 30],
    [100_000_000, 200, 2],
  ] as const) {
    const clock = new FakeClock()
    const { changeLog, entries } = startChangeLog({ clock, maxBytes })
    const Services = Array.from({ length: services }, () => 'x'.repeat(40))
    for (let period = 0; period < 1000; period++) {
      for (let i = 0; i < changesPerPeriod; i++)
        changeLog.append(entry(clock, '', { Kind: 'node', Action: i % 2 ? 'failed' : 'alive', Services }))
      await clock.advance(600_000)
    }
    const all = await entries()
    const share = JSON.stringify(all).length / maxBytes
    t.ok(share < 0.15, `${share} of ${maxBytes} bytes, with ${services} services`)
    t.equal(
      all.reduce((sum, { Skipped = 0 }) => sum + 1 + Skipped, 0),
      1000 * changesPerPeriod,
      'every change is counted',
    )
  }
})

t.test('a failing disk is a problem until the gap has been written', async t => {
  const clock = new FakeClock()
  let isFull = true
  const error = Object.assign(new Error('ENOSPC: /var/lib/private'), { code: 'ENOSPC' })
  const storage = storageWith(() => (isFull ? Promise.reject(error) : Promise.resolve()))
  const { changeLog, entries, metrics, log } = startChangeLog({ clock, storage })
  for (const id of ['a', 'b']) changeLog.append(entry(clock, id))
  await clock.advance(20_000)
  const cause = '2 changes could not be recorded: writing failed with ENOSPC'
  t.match(changeLog.problems(), [{ code: 'change-log-gap', cause }])
  t.strictSame(names(await entries()), [cause])
  t.strictSame(log.messages('warn'), ['failed to record changes'])
  isFull = false
  await clock.advance(5000)
  changeLog.append(entry(clock, 'c'))
  t.strictSame(changeLog.problems(), [])
  t.strictSame(names(await entries()), [cause, 'c'])
  t.equal(metrics.values.get('change_log.dropped'), 2)
})

t.test('a disk that hangs takes a bounded amount of memory, and delays no shutdown', async t => {
  const clock = new FakeClock()
  const disk = deferred()
  const storage = storageWith(() => disk.promise)
  let isMarkedComplete = false
  storage.close = () => Promise.resolve(void (isMarkedComplete = true))
  const { changeLog, entries } = startChangeLog({ clock, storage })
  await clock.advance(1000)
  for (let i = 0; i < 20; i++) changeLog.append(entry(clock, `s${i}`, { Detail: 'x'.repeat(1024 ** 2) }))
  t.match(changeLog.problems(), [{ cause: '4 changes could not be recorded: the disk is too slow' }])
  await Promise.all([changeLog.close(), clock.advance(1000)])
  t.equal(isMarkedComplete, false)
  disk.resolve()
  t.equal((await entries()).length, 17)
})

t.test('the logs of several servers are merged by index, even if their clocks differ', async t => {
  const at = (Index: number | undefined, minute: number) =>
    entry(systemClock, `${Index}`, { Index, Time: `2026-01-01T00:0${minute}:00.000Z` })
  const merged = mergeEntries([[at(1, 5), at(4, 6)], [at(2, 1), at(3, 2)], [at(undefined, 9)]])
  t.strictSame(names(merged), ['1', '2', '3', '4', 'undefined'])
})
