import fs from 'node:fs'
import path from 'node:path'
import { Readable } from 'node:stream'
import t, { type Test } from 'tap'
import { SnapshotSchedule, type SnapshotScheduleDeps } from '../../../src/backup/schedule/snapshot-schedule.js'
import { readArchive } from '../../../src/backup/index.js'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { archiveBytes } from '../../support/archive-bytes.js'
import { FakeClock } from '../../support/fake-clock.js'
import { assertPrivateMode } from '../../support/file-mode.js'
import { needs } from '../../support/needs.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const minute = 60_000
const hour = 60 * minute
const ownId = '00000000-0000-4000-8000-00000000000a'
const otherId = '00000000-0000-4000-8000-00000000000b'
const meta = { ID: '1-7-0', Index: 7, Term: 1, Build: '0.4.0', Datacenter: 'dc1' }
const archive = await archiveBytes({ meta, records: [] }, 0)
const saved = (clusterId: string, bytes = archive) => ({ archive: Readable.from([bytes]), clusterId })

/** A server that retains two hourly snapshots. Tests replace members of `deps`, and `restart` applies that. */
function openServer(t: Test, directory = path.join(temporaryDirectory(t), 'new', 'backups')) {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const settings = { directory, interval: milliseconds(hour), retain: 2 }
  const state = { clusterId: ownId, error: undefined as Error | undefined }
  const open = (changes: Partial<SnapshotScheduleDeps> = {}): SnapshotSchedule =>
    new SnapshotSchedule(
      {
        nodeName: 'n1',
        clusterId: () => state.clusterId,
        save: () => (state.error === undefined ? Promise.resolve(saved(state.clusterId)) : Promise.reject(state.error)),
        spaceIn: () => Promise.resolve({ free: archive.length + 10, reserved: 10 }),
        isRestoreIncomplete: () => false,
        clock,
        log,
        ...changes,
      },
      settings,
    )
  const files = (): string[] => fs.readdirSync(directory).sort()
  const server = {
    clock,
    log,
    state,
    settings,
    directory,
    files,
    schedule: open(),
    restart: (changes?: Partial<SnapshotScheduleDeps>) => (server.schedule = open(changes)),
    /** Returns the sequence numbers of the snapshots of `n1` and its first cluster. */
    pollAfter: async (ms: number): Promise<number[]> => {
      clock.stall(ms)
      await server.schedule.poll()
      return files()
        .flatMap(name => new RegExp(`Z_n1_${ownId}_(\\d+)\\.snap$`).exec(name)?.[1] ?? [])
        .map(Number)
        .sort((a, b) => a - b)
    },
    problems: () => server.schedule.problems().map(({ code, cause }) => `${code}: ${cause}`),
  }
  return server
}

t.test('a server saves a private snapshot at once and after each interval, and retains the last ones', async t => {
  const server = openServer(t)
  t.equal(Number.isNaN(server.schedule.ageSeconds), true, 'there is no age without a snapshot')
  t.strictSame(await server.pollAfter(0), [1])
  const name = `1970-01-12T134640Z_n1_${ownId}_1.snap`
  t.strictSame(server.files(), [name])
  const file = path.join(server.directory, name)
  assertPrivateMode(t, file)
  t.equal(fs.statSync(server.directory).mode & 0o777, 0o700, 'the directory is private', needs('file modes'))
  t.equal((await readArchive(fs.readFileSync(file), { limit: 100 })).meta.Index, 7)
  t.strictSame(await server.pollAfter(hour - 1000), [1])
  t.equal(server.schedule.ageSeconds, 3599)
  t.strictSame(await server.pollAfter(1000), [1, 2])
  t.equal(server.schedule.ageSeconds, 0)
  for (let i = 3; i < 11; i++) await server.pollAfter(hour)
  t.strictSame(await server.pollAfter(hour), [10, 11])
  t.strictSame(server.problems(), [])
})

t.test('a server that restarts more often than the interval neither saves more often nor less', async t => {
  const server = openServer(t)
  await server.pollAfter(0)
  for (let i = 1; i < 6; i++) {
    server.restart()
    t.strictSame(await server.pollAfter(10 * minute), [1])
    t.equal(server.schedule.ageSeconds, i * 600)
  }
  server.restart()
  t.strictSame(await server.pollAfter(10 * minute), [1, 2])
})

t.test('a jump of the wall clock changes neither the interval nor which snapshots are the last', async t => {
  const server = openServer(t)
  await server.pollAfter(0)
  server.clock.jump(100 * hour)
  t.strictSame(await server.pollAfter(minute), [1])
  t.strictSame(await server.pollAfter(hour), [1, 2])
  server.clock.jump(-200 * hour)
  server.restart()
  t.strictSame(await server.pollAfter(0), [2, 3], 'a snapshot from the future does not delay the next')
  server.restart()
  t.strictSame(await server.pollAfter(0), [2, 3], 'nor does it cause one at every start')
  t.strictSame(await server.pollAfter(hour), [3, 4])
})

t.test('a rebuilt cluster deletes no snapshot of the lost one, and continues them after a restore', async t => {
  const server = openServer(t)
  await server.pollAfter(0)
  await server.pollAfter(hour)
  server.state.clusterId = otherId
  server.restart()
  for (let i = 0; i < 4; i++) t.strictSame(await server.pollAfter(hour), [1, 2])
  server.state.clusterId = ownId
  t.strictSame(await server.pollAfter(0), [2, 3])
  t.equal(server.files().filter(name => name.includes(otherId)).length, 2)
})

t.test('a snapshot never counts for another cluster than the one that it contains', async t => {
  const server = openServer(t)
  server.restart({ save: () => Promise.resolve(saved(otherId)) })
  t.strictSame(await server.pollAfter(0), [])
})

t.test('servers that share a directory delete only their own files', async t => {
  const first = openServer(t)
  await first.pollAfter(0)
  const temporary = `1970-01-12T134641Z_n1_${ownId}_2.snap.tmp`
  const foreign = ['notes.tmp', 'backup.snap', `${first.files().join()}.gpg`, `old-${first.files().join()}`, temporary]
  for (const name of foreign) fs.writeFileSync(path.join(first.directory, name), '')
  const before = first.files()
  const second = openServer(t, first.directory)
  second.restart({ nodeName: '../n1' })
  for (let i = 0; i < 4; i++) await second.pollAfter(hour)
  t.strictSame(
    first.files().filter(name => !name.includes('_..-n1_')),
    before,
  )
  t.equal(first.files().length, before.length + 2)

  first.restart()
  t.strictSame(await first.pollAfter(0), [1, 1], 'an incomplete file is no snapshot')
  t.notOk(first.files().includes(temporary), 'its own server deletes it')
})

t.test('links and directories with the name of a snapshot are left alone', needs('POSIX links'), async t => {
  const server = openServer(t, temporaryDirectory(t))
  const named = (sequence: number) => path.join(server.directory, `1970-01-12T134640Z_n1_${ownId}_${sequence}.snap`)
  fs.symlinkSync('missing', named(70))
  fs.mkdirSync(named(71))
  t.strictSame(await server.pollAfter(0), [1, 70, 71])
  await server.pollAfter(hour)
  t.strictSame(await server.pollAfter(hour), [2, 3, 70, 71])
})

t.test('a snapshot that fails deletes nothing, and is a problem until a retry succeeds', async t => {
  const failures: readonly (readonly [RegExp, Partial<SnapshotScheduleDeps>])[] = [
    [/No cluster leader/, { save: () => Promise.reject(new Error('No cluster leader')) }],
    [/unexpected EOF/, { save: () => Promise.resolve(saved(ownId, archive.subarray(0, -9))) }],
    [
      /too little for a snapshot that must leave 1 MB for the store/,
      { spaceIn: () => Promise.resolve({ free: archive.length + 9, reserved: 10 }) },
    ],
  ]
  for (const [cause, changes] of failures) {
    const server = openServer(t)
    await server.pollAfter(0)
    await server.pollAfter(hour)
    const before = server.files()
    server.settings.retain = 1
    server.restart(changes)
    for (const ms of [0, hour, hour]) await server.pollAfter(ms)
    t.strictSame(server.files(), before)
    t.match(server.problems().join(), new RegExp(`^snapshot-failed: .*${cause.source}`))
    t.equal(server.schedule.ageSeconds, 7200)
  }

  const server = openServer(t)
  server.state.error = new Error('No cluster leader')
  for (let i = 0; i < 10; i++) await server.pollAfter(minute)
  t.match(server.log.messages('error')[0], 'a scheduled snapshot failed')
  server.state.error = undefined
  t.strictSame(await server.pollAfter(minute - 1), [], 'retries back off')
  t.strictSame(await server.pollAfter(1), [1])
  t.strictSame(server.problems(), [])
})

t.test('a directory that cannot be used is a problem', async t => {
  const file = path.join(temporaryDirectory(t), 'file')
  fs.writeFileSync(file, '')
  const { schedule } = openServer(t, file)
  await schedule.poll()
  t.match(schedule.problems(), [{ code: 'snapshot-failed', subject: file, remedy: /snapshots\.directory/ }])
})

t.test('a snapshot that hangs is overdue after five minutes, and does not hold up a stop', async t => {
  const server = openServer(t)
  await server.pollAfter(0)
  server.clock.stall(hour)
  const finish = await new Promise<() => void>(onSave => {
    const save: SnapshotScheduleDeps['save'] = () =>
      new Promise(resolve => {
        onSave(() => {
          resolve(saved(ownId))
        })
      })
    server.restart({ save }).start()
  })
  server.clock.stall(5 * minute - 1)
  t.strictSame(server.problems(), [])
  server.clock.stall(1)
  t.strictSame(server.problems(), ['snapshot-overdue: the snapshot that was due 5 minutes ago is not complete'])
  await Promise.all([server.schedule.close(), server.clock.advance(2000)])
  finish()
  await server.schedule.close()
  t.equal(server.files().length, 1, 'it writes nothing after the stop')
})

t.test('a reload changes the interval, the retention and the directory', async t => {
  const server = openServer(t)
  await server.pollAfter(0)
  server.schedule.update({ ...server.settings, interval: milliseconds(minute), retain: 1 })
  t.strictSame(await server.pollAfter(minute), [2])
  const directory = temporaryDirectory(t)
  server.schedule.update({ ...server.settings, directory })
  t.strictSame(await server.pollAfter(0), [2])
  t.equal(fs.readdirSync(directory).length, 1)
  server.schedule.update({ ...server.settings, directory: '' })
  await server.pollAfter(2 * hour)
  t.strictSame([fs.readdirSync(directory).length, server.problems(), server.schedule.ageSeconds], [1, [], Number.NaN])
})

t.test('a schedule that is enabled together with ACLs starts only after the restart', async t => {
  const server = openServer(t, temporaryDirectory(t))
  server.schedule.update({ ...server.settings, directory: '' })
  server.schedule.update(server.settings, [{ key: 'acl.enabled' }])
  t.strictSame(await server.pollAfter(0), [])
  server.restart()
  t.strictSame(await server.pollAfter(0), [1])
})

t.test('no snapshot is saved while a restore is incomplete', async t => {
  const server = openServer(t)
  await server.pollAfter(0)
  let isIncomplete = true
  server.restart({ isRestoreIncomplete: () => isIncomplete })
  t.strictSame(await server.pollAfter(2 * hour), [1])
  t.strictSame([await server.pollAfter(2 * hour), server.problems()], [[1], []])
  isIncomplete = false
  t.strictSame(await server.pollAfter(0), [1, 2])
})
