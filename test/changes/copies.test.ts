import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { ChangeCopier, ChangeFiles, ChangeReader, mergeCursors, type PeerServer } from '../../src/changes/index.js'
import { systemClock, type Clock } from '../../src/lib/async/clock.js'
import { newRandom } from '../support/seeded.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { startChangeLog } from './support.js'

/** Servers with real files. Nothing times out, and only the test starts a round of copying. */
function newServers(t: Test, maxBytes = 100_000_000) {
  const time = { offset: 0 }
  const clock: Clock = {
    ...systemClock,
    now: () => Date.now() + time.offset,
    monotonic: () => time.offset,
    after: (ms, callback) => {
      if (ms < 100) setImmediate(callback)
      return { cancel: () => undefined }
    },
  }
  const servers = new Set<ReturnType<typeof start>>()
  const counts = { entries: 0, fetchedBytes: 0 }
  const peersOf = (self: string): readonly PeerServer[] =>
    [...servers]
      .filter(({ id }) => id !== self)
      .map(({ id, copier, files, disk }) => ({
        id,
        state: 'alive',
        inventory: () => (disk.isUp ? copier.inventory() : Promise.reject(new Error('down'))),
        readBytes: (file, from) => {
          counts.fetchedBytes += file.size - from
          return files.readBytes(file, from)
        },
      }))
  function start(id: string, directory: string) {
    const disk = { bsize: 1024 ** 2, blocks: 10_000, bavail: 10_000, isUp: true }
    const files = new ChangeFiles(directory, clock, () => Promise.resolve(disk))
    const { changeLog, log } = startChangeLog({ storage: files, clock, server: id, maxBytes })
    const copier = new ChangeCopier({ self: id, files, changeLog, servers: () => peersOf(id), clock, log })
    const { read } = new ChangeReader({ storage: files, changeLog, copier, server: id, nodeId: id, clock })
    const record = (count: number, name?: string): Promise<void> => {
      const entry = { Time: new Date().toISOString(), Server: id, Kind: 'key', Action: 'created' } as const
      for (let i = 0; i < count; i++)
        changeLog.append({ ...entry, Index: ++counts.entries, Name: name ?? `é${counts.entries}` })
      return changeLog.flush()
    }
    const paths = (suffix = '') =>
      fs.readdirSync(directory).flatMap(name => (name.endsWith(suffix) ? path.join(directory, name) : []))
    const bytes = (suffix = '') => paths(suffix).reduce((sum, file) => sum + fs.statSync(file).size, 0)
    return { id, directory, disk, files, copier, read, record, paths, bytes }
  }
  let added = 0
  const add = (
    id = `00000000-0000-4000-8000-${String(++added).padStart(12, '0')}`,
    directory = temporaryDirectory(t),
  ) => {
    const server = start(id, directory)
    servers.add(server)
    return server
  }
  const running = () => [...servers].filter(({ disk }) => disk.isUp)
  const settle = async (): Promise<void> => {
    for (let round = 0; round < 4; round++) await Promise.all(running().map(({ copier }) => copier.round()))
  }
  /** The indexes that the running servers return, including any duplicates. */
  const listed = async (reader = { cursor: '' }): Promise<readonly number[]> => {
    const all = { since: 0, until: Infinity, ...reader, limit: 50_000, caller: '', timeout: Infinity }
    const query = { ...all, withCopies: true, mayMatch: () => true, matches: () => true }
    const pages = await Promise.all(running().map(({ read }) => read(query, new AbortController().signal)))
    reader.cursor = mergeCursors([reader.cursor, ...pages.map(({ cursor }) => cursor)])
    return pages.flatMap(({ entries }) => entries.flatMap(({ Index }) => Index ?? [])).sort((a, b) => a - b)
  }
  const totalBytes = (suffix: string) => running().reduce((sum, { bytes }) => sum + bytes(suffix), 0)
  return { servers, add, settle, listed, totalBytes, counts, time }
}

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i + 1)

t.test(
  'each entry is listed once and stored twice, while servers pause, lose their disks and are replaced',
  async t => {
    const { servers, add, settle, listed, totalBytes, counts } = newServers(t)
    const random = newRandom()
    const first = add()
    for (let i = 0; i < 2; i++) add()
    let recordedBytes = 0
    const follower = { cursor: '' }
    const followed: number[] = []
    for (let step = 0; step < 20; step++) {
      recordedBytes -= totalBytes('.jsonl')
      for (const { record } of servers) await record(step === 0 ? 2500 : Math.floor(random() * 3))
      recordedBytes += totalBytes('.jsonl')
      await settle()
      t.equal(totalBytes(''), 2 * recordedBytes, `step ${step}: stored twice`)
      const lost = [...servers][Math.floor(random() * servers.size)] ?? first
      lost.disk.isUp = false
      t.equal((await listed()).join(), upTo(counts.entries).join(), `step ${step}: listed once`)
      followed.push(...(await listed(follower)))
      t.equal(followed.join(), upTo(counts.entries).join(), `step ${step}: followed once`)
      if (random() < 0.5) await settle()
      if (step % 3 === 0) lost.disk.isUp = true
      else if (servers.delete(lost)) add(step % 3 === 1 ? lost.id : undefined)
    }
  },
)

t.test('copies stay within max_bytes, and a full log is not fetched again and again', async t => {
  const { servers, add, settle, listed, counts, time } = newServers(t, 1_000_000)
  const first = add()
  add()
  add()
  for (let step = 0; step < 12; step++) {
    for (const { record } of servers) await record(500)
    await settle()
    for (const { bytes } of servers) t.ok(bytes() <= 1_000_000)
  }
  const fetched = counts.fetchedBytes
  await settle()
  t.equal(counts.fetchedBytes, fetched)
  first.disk.isUp = false
  t.equal((await listed()).slice(-4000).join(), upTo(counts.entries).slice(-4000).join(), 'the latest entries remain')
  time.offset += 120_000
  const before = await listed()
  await settle()
  t.equal((await listed()).length, before.length, 'a server that may return costs the others no history')
  time.offset += 600_000
  await settle()
  t.ok(counts.fetchedBytes > fetched, 'until it has been away for long')
})

t.test('entries that a power failure has cut off a file are read from its copy', async t => {
  const { servers, add, settle, listed } = newServers(t)
  const first = add()
  add()
  await first.record(5)
  await settle()
  servers.delete(first)
  fs.truncateSync(first.paths('.jsonl')[0] ?? '', 50)
  await add(first.id, first.directory).record(10)
  await settle()
  t.strictSame(await listed(), upTo(15))
})

t.test('a server with a full disk reports that, and another server makes the copy', async t => {
  const { add, settle, time } = newServers(t)
  const first = add()
  const full = add()
  full.disk.bavail = 0
  await settle()
  await first.record(5)
  time.offset += 5000
  await settle()
  t.match(full.copier.problems(), [{ code: 'change-log-copy-failed', cause: /the disk is nearly full/ }])
  t.ok(full.copier.serverRemoved(first.id) < Date.now(), 'the entries do not count as copied')
  const third = add()
  await settle()
  t.equal(third.bytes('.copy'), first.bytes())
  time.offset += 30_000
  await settle()
  t.strictSame(full.copier.problems(), [])
})

t.test('the summaries of a removed server remain, and its gap starts at its last copy', async t => {
  const { add, settle, listed, time } = newServers(t)
  const first = add()
  const second = add()
  await first.record(30, 'flapping')
  const recordedAt = Date.now()
  time.offset += 5000
  await settle()
  first.disk.isUp = false
  time.offset += 3_600_000
  await settle()
  const copiedUntil = second.copier.serverRemoved(first.id)
  t.ok(copiedUntil > recordedAt && copiedUntil < Date.now() + 5000)
  await second.record(1)
  t.strictSame(await listed(), [...upTo(10), 30, 31])
  first.disk.isUp = true
  await settle()
  t.strictSame(await listed(), [...upTo(10), 30, 31], 'also once, if it returns')
})

t.test('another server cannot name a file outside the directory', async t => {
  const { files } = newServers(t).add()
  const file = { copyOf: '../x', id: 1, size: 0, modifiedAt: Date.now() }
  await t.rejects(files.appendCopy(file, Buffer.from('x'), { maxAge: 1e9, maxBytes: 1e9 }), { code: 'CHANGES_FILE' })
  await t.rejects(files.readBytes({ ...file, size: 1 }, 0), { code: 'CHANGES_FILE' })
})
