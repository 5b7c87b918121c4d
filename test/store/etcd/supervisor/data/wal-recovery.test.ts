import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import {
  crc32c,
  readWalSegment,
  recordTypes,
  stateRecord,
} from '../../../../../src/store/etcd/supervisor/data/wal-records.js'
import { commitWholeLog, recoverWal } from '../../../../../src/store/etcd/supervisor/data/wal-recovery.js'
import { ProtobufWriter } from '../../../../../src/lib/data/protobuf.js'
import { writeFiles } from '../../../../declared/datacenter.js'
import { recordFlushes } from '../../../../support/flushes.js'
import { needs } from '../../../../support/needs.js'
import { RecordingLog } from '../../../../support/recording-log.js'
import { temporaryDirectory } from '../../../../support/temporary-directory.js'

const segment = 'data/member/wal/0-0.wal'

/** Writes a log whose last entry has term 1 and index 5. */
function writeLog(t: Test, commit: bigint, tail = Buffer.alloc(64)) {
  const entry = Buffer.from([0x10, 1, 0x18, 5])
  const checksum = crc32c(0, entry)
  const writer = new ProtobufWriter()
  writer.bytes(3, entry)
  writer.integer(2, checksum)
  writer.integer(1, recordTypes.entry)
  const record = writer.finish()
  const length = Buffer.alloc(8)
  length.writeUInt32LE(record.length)
  const bytes = Buffer.concat([length, record, stateRecord({ term: 1n, vote: 7n, commit }, checksum), tail])
  const directory = temporaryDirectory(t)
  writeFiles(directory, { [segment]: bytes })
  return { directory, bytes, read: (name = segment) => fs.readFileSync(path.join(directory, name)) }
}

void t.test('a recovery backs up the WAL, and then commits its last entries durably', needs('Linux'), async t => {
  const { directory, bytes, read } = writeLog(t, 3n)
  const flushed = await recordFlushes(t, directory)
  t.equal(await commitWholeLog(directory), 2)
  t.strictSame(readWalSegment(read()).state, { term: 1n, vote: 7n, commit: 5n })
  t.strictSame(read('0-0.wal.before-recovery'), bytes)
  t.strictSame(flushed.slice(-2), ['.', segment])
})

void t.test('a recovery does not edit a WAL that is torn, fully committed, or of an untested etcd', async t => {
  for (const [name, { directory, bytes, read }, version] of [
    ['torn', writeLog(t, 3n, Buffer.alloc(64, 1)), '3.5.21'],
    ['committed', writeLog(t, 5n), '3.5.21'],
    ['committed beyond its entries', writeLog(t, 6n), '3.5.21'],
    ['untested', writeLog(t, 3n), '4.0.0'],
  ] as const) {
    await recoverWal(directory, version, new RecordingLog())
    t.strictSame([read(), fs.readdirSync(directory)], [bytes, ['data']], name)
  }
})

void t.test('a recovery commits the last entries on each tested version of etcd', async t => {
  for (const version of ['3.4.23', '3.5.16', '3.6.6']) {
    const { directory, read } = writeLog(t, 3n)
    await recoverWal(directory, version, new RecordingLog())
    t.equal(readWalSegment(read()).state?.commit, 5n, version)
  }
})
