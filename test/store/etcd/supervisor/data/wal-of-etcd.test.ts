import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { appliedIndex } from '../../../../../src/store/etcd/supervisor/data/read-database.js'
import { crc32c, readWalSegment, stateRecord } from '../../../../../src/store/etcd/supervisor/data/wal-records.js'
import { commitWholeLog, recoverWal, lastEntry } from '../../../../../src/store/etcd/supervisor/data/wal-recovery.js'
import { milliseconds } from '../../../../../src/lib/time/duration.js'
import { openEtcdStore, type Store } from '../../../../../src/store/index.js'
import { killAll, processesOf } from '../../../../support/processes.js'
import { until } from '../../../../support/until.js'
import { addLearner, openChild, type Child } from '../support/child.js'

/** Starts two voters. The follower persists the commit index of an entry only with the next entry. */
async function pair(t: Test): Promise<{ readonly first: Child; readonly second: Child }> {
  const first = await openChild(t)
  await first.process.start({ how: 'bootstrap' })
  const { second, id } = await addLearner(t, first)
  await until('the learner is promoted', () =>
    first.process.admin.promote(id).then(
      () => true,
      () => false,
    ),
  )
  return { first, second }
}

const openStore = (child: Child): Store =>
  openEtcdStore({ connection: { endpoints: [child.process.endpoint] }, prefix: 'p/', holdTimeout: milliseconds(5000) })

/** Writes the values in order through the first member, and kills both members after the last acknowledgement. */
async function writeAndKill(
  { first, second }: { readonly first: Child; readonly second: Child },
  values: readonly string[],
): Promise<void> {
  const store = openStore(first)
  for (const [number, value] of values.entries()) {
    await until(
      'the value is written',
      async () =>
        (await store.commit({ when: [], then: [{ kind: 'put', key: `k${number}`, value: Buffer.from(value) }] })).ok,
    )
  }
  for (const { directory } of [first, second]) killAll(processesOf([directory], 'etcd'))
  await Promise.all([first.process.stop(), second.process.stop()])
  await store.close()
}

const segments = (child: Child): readonly string[] => {
  const folder = path.join(child.directory, 'data', 'member', 'wal')
  return fs
    .readdirSync(folder)
    .filter(name => name.endsWith('.wal'))
    .sort()
    .map(name => path.join(folder, name))
}

/** The offset of each WAL record. */
function recordsOf(bytes: Buffer): readonly number[] {
  const starts: number[] = []
  for (let at = 0; at < bytes.length && bytes.readBigUInt64LE(at) !== 0n;) {
    starts.push(at)
    const length = Number(bytes.readBigUInt64LE(at) & 0xffff_ffffn)
    at += 8 + length + ((8 - (length % 8)) % 8)
  }
  return starts
}

async function valuesAlone(t: Test, child: Child): Promise<readonly number[]> {
  await child.process.start({ how: 'force-new-cluster' })
  const store = openStore(child)
  t.teardown(() => store.close())
  const { entries } = await until('the store loads', () => store.load().catch(() => undefined))
  return entries.filter(({ key }) => key.startsWith('k')).map(({ value }) => value.length)
}

t.test('CRC-32C matches the test vectors of RFC 3720, and can be computed incrementally', async t => {
  t.equal(crc32c(0, Buffer.alloc(32)), 0x8a9136aa)
  t.equal(crc32c(0, Buffer.alloc(32, 0xff)), 0x62a8ab43)
  t.equal(
    crc32c(
      0,
      Uint8Array.from({ length: 32 }, (_, i) => i),
    ),
    0x46dd794e,
  )
  t.equal(crc32c(crc32c(0, Buffer.from('12345')), Buffer.from('6789')), 0xe3069283)
})

t.test('forcing a new cluster retains the last acknowledged write of a killed etcd follower', async t => {
  const both = await pair(t)
  const child = both.second
  await writeAndKill(both, ['one', 'second'])
  const [file = ''] = segments(child)
  const before = readWalSegment(fs.readFileSync(file))
  t.ok(before.isClean)
  t.equal(
    before.state?.commit,
    BigInt(before.entry?.index ?? 0) - 1n,
    'the follower has not recorded the last entry as committed',
  )
  t.strictSame(await child.process.lastEntry(), before.entry)
  const { index = 0 } = before.entry ?? {}
  const [last, previous] = await Promise.all([index, index - 1].map(at => child.process.committedEntry(at)))
  t.strictSame([last?.index, previous?.index], [index, index - 1])
  t.strictSame(await both.first.process.committedEntry(index), last, 'both members have the same entry')
  t.not(last?.digest, previous?.digest)
  const applied = await appliedIndex(path.join(child.directory, 'data', 'member', 'snap', 'db'))
  t.strictSame(await child.process.committedEntry(), applied === index ? last : previous)
  t.strictSame(await valuesAlone(t, child), [3, 6])
  await child.process.stop()
  t.ok((await appliedIndex(path.join(child.directory, 'data', 'member', 'snap', 'db'))) >= index)
  for (const hasDiverged of [true, false, true, false, false]) {
    fs.mkdirSync(path.join(child.directory, 'data'), { recursive: true })
    child.process.discardData({ hasDiverged })
  }
  t.strictSame(
    child.process.divergedCopies.map(copy => path.basename(copy)),
    ['diverged-1', 'diverged-2'],
    'no later copy replaces diverged data',
  )
})

t.test('recovery finds the last Raft entry in an etcd WAL with several segments', async t => {
  const both = await pair(t)
  const child = both.second
  // etcd starts a new segment after 64 MB, and each value is close to the request size limit.
  const large = 'x'.repeat(10_400_000)
  await writeAndKill(
    both,
    Array.from({ length: 7 }, () => large),
  )
  const files = segments(child)
  t.ok(files.length > 1)
  const parts = files.map(file => readWalSegment(fs.readFileSync(file)))
  t.strictSame(
    parts.map(({ isClean }) => isClean),
    files.map(() => true),
  )
  const entries = parts.flatMap(({ entry }) => entry ?? [])
  t.strictSame(await lastEntry(child.directory), entries.at(-1))
  const { index = 0 } = entries[0] ?? {}
  t.equal((await child.process.committedEntry(index))?.index, index, 'an entry of an earlier segment is found')
  t.strictSame(
    await valuesAlone(t, child),
    Array.from({ length: 7 }, () => large.length),
  )
  await child.process.stop()

  // A new segment has no entry yet, only a checksum, the member's metadata and the Raft hard state.
  const newest = segments(child).at(-1) ?? ''
  const before = segments(child)
    .slice(0, -1)
    .flatMap(file => readWalSegment(fs.readFileSync(file)).entry ?? [])
    .at(-1)
  const [, , , fourth = 0] = recordsOf(fs.readFileSync(newest))
  fs.writeFileSync(newest, Buffer.concat([fs.readFileSync(newest).subarray(0, fourth), Buffer.alloc(1 << 20)]))
  t.equal(readWalSegment(fs.readFileSync(newest)).entry, undefined)
  t.ok(before)
  t.strictSame(await lastEntry(child.directory), before)
})

t.test("a Raft hard state record in etcd's WAL round-trips extreme terms and 64-bit votes", async t => {
  for (const state of [
    { term: 0n, vote: 0n, commit: 0n },
    { term: 300n, vote: 2n ** 64n - 1n, commit: 2n ** 40n },
  ]) {
    const opening = stateRecord({ term: 1n, vote: 2n, commit: 3n }, 0)
    const part = readWalSegment(
      Buffer.concat([opening, stateRecord(state, readWalSegment(opening).checksum), Buffer.alloc(64)]),
    )
    t.strictSame(part.state, state)
    t.equal(part.isClean, true)
    t.equal(part.end % 8, 0)
  }
})

t.test('a truncated or corrupt etcd WAL is read up to the damage, and recovery edits only an intact WAL', async t => {
  const both = await pair(t)
  const child = both.second
  await writeAndKill(both, ['one', 'second'])
  const [file = ''] = segments(child)
  const whole = fs.readFileSync(file)
  const { end, entry } = readWalSegment(whole)
  // Depending on timing, the last record is the entry or a Raft hard state that follows it.
  const last = recordsOf(whole).at(-1) ?? 0
  // A segment is preallocated with 64 MB of zeros. Use only 4 KiB of them, since it is parsed hundreds of times.
  const start = whole.subarray(0, end + 4096)
  for (let cut = last + 1; cut < end; cut++) {
    const bytes = Buffer.concat([start.subarray(0, cut), Buffer.alloc(start.length - cut)])
    if (bytes.equals(start)) continue
    const part = readWalSegment(bytes)
    t.equal(part.end, last, `cut at ${cut - last} of ${end - last}`)
  }
  for (let at = last + 8; at < end; at++) {
    const bytes = Buffer.from(start)
    bytes[at] = (bytes[at] ?? 0) ^ 0x10
    const part = readWalSegment(bytes)
    // The checksum does not cover the padding.
    if (part.end !== end) t.match(part, { end: last, isClean: false }, `altered at ${at - last}`)
    else t.ok(at >= end - 7)
  }
  t.equal(
    readWalSegment(Buffer.concat([whole.subarray(0, end), Buffer.alloc(64), Buffer.from('left over')])).isClean,
    false,
  )
  const altered = Buffer.from(whole)
  altered[last + 12] = (altered[last + 12] ?? 0) ^ 1
  fs.writeFileSync(file, altered)
  t.equal(await commitWholeLog(child.directory), 0)
  t.ok(fs.readFileSync(file).equals(altered))
  fs.writeFileSync(file, whole)
  await recoverWal(child.directory, '4.0.0', child.log)
  t.ok(fs.readFileSync(file).equals(whole), 'the WAL of an untested version is not edited')
  t.match(child.log.messages('warn').at(-1), 'etcd 4.0.0')
  t.equal(await commitWholeLog(child.directory), 1)
  t.ok(fs.readFileSync(path.join(child.directory, `${path.basename(file)}.before-recovery`)).equals(whole))
  t.equal(await commitWholeLog(child.directory), 0, 'a second recovery changes nothing')
  t.match(readWalSegment(fs.readFileSync(file)), { entry, isClean: true, state: { commit: BigInt(entry?.index ?? 0) } })
  t.equal(
    await lastEntry(path.join(child.directory, 'none')).catch(
      (error: unknown) => (error as NodeJS.ErrnoException).code,
    ),
    'ENOENT',
  )
})
