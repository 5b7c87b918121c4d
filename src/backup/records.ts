import { runInSlices, visiting } from '../lib/async/in-slices.js'
import type { ByteReader } from './byte-reader.js'
import { readConsulState } from './consul-state.js'
import type { ConsulRecord, SnapshotRecord } from './types.js'

/** Distinguishes muster's state from another program's or a corrupt one. */
const magic = Buffer.from('MUSTER\x00\x01')
/** Key length, value length and the two revisions. */
const headerBytes = 4 + 4 + 8 + 8

/** Encoding and hashing this much takes a few milliseconds. */
const chunkBytes = 256 * 1024

const recordBytes = ({ key, value }: SnapshotRecord): number => headerBytes + Buffer.byteLength(key) + value.length

/** Returns the total length of what {@link packRecords} yields. */
export async function packedSize(records: readonly SnapshotRecord[]): Promise<number> {
  let size = magic.length
  await runInSlices(visiting(records, record => (size += recordBytes(record))))
  return size
}

/** Encodes the magic bytes, then each record's lengths, revisions, key and value. Numbers are big-endian. */
export function* packRecords(records: readonly SnapshotRecord[]): Generator<Buffer> {
  yield magic
  let chunk: SnapshotRecord[] = []
  let size = 0
  for (const record of records) {
    chunk.push(record)
    size += recordBytes(record)
    if (size < chunkBytes) continue
    yield packChunk(chunk, size)
    chunk = []
    size = 0
  }
  yield packChunk(chunk, size)
}

function packChunk(records: readonly SnapshotRecord[], size: number): Buffer {
  const bytes = Buffer.allocUnsafe(size)
  let at = 0
  for (const { key, value, created, modified } of records) {
    at = bytes.writeUInt32BE(Buffer.byteLength(key), at)
    at = bytes.writeUInt32BE(value.length, at)
    at = bytes.writeBigUInt64BE(BigInt(created), at)
    at = bytes.writeBigUInt64BE(BigInt(modified), at)
    at += bytes.write(key, at)
    bytes.set(value, at)
    at += value.length
  }
  return bytes
}

/** Maximum key and value size; far above what any store accepts in one write. */
const maxBytes = { key: 64 * 1024, value: 16 * 1024 * 1024 }

/** Record callbacks, by the program that wrote the snapshot. A value is a view of a larger buffer. */
export interface RecordReader {
  readonly muster: (record: SnapshotRecord) => void
  readonly consul: (record: ConsulRecord) => void
}

/**
 * Reads a state of `size` bytes one record at a time.
 * @throws Error if it is malformed
 */
export async function readRecords(bytes: ByteReader, size: number, on: RecordReader): Promise<void> {
  const start = await bytes.read(Math.min(size, magic.length))
  if (start.equals(magic)) await readMusterState(bytes, size - start.length, on.muster)
  else await readConsulState(start, bytes, size - start.length, on.consul)
}

const readAheadBytes = 64 * 1024

async function readMusterState(bytes: ByteReader, size: number, on: RecordReader['muster']): Promise<void> {
  let remaining = size
  let buffered = Buffer.alloc(0)
  let at = 0
  const readMore = async (missing: number): Promise<void> => {
    if (missing > remaining) throw new Error('unexpected EOF')
    const count = Math.min(remaining, Math.max(missing, readAheadBytes))
    buffered = Buffer.concat([buffered.subarray(at), await bytes.read(count)])
    remaining -= count
    at = 0
  }
  while (at < buffered.length || remaining > 0) {
    if (at + headerBytes > buffered.length) await readMore(at + headerBytes - buffered.length)
    const keyLength = buffered.readUInt32BE(at)
    const valueLength = buffered.readUInt32BE(at + 4)
    if (keyLength === 0) throw new Error('a record has no key')
    if (keyLength > maxBytes.key || valueLength > maxBytes.value) throw new Error('a record is too large')
    const length = headerBytes + keyLength + valueLength
    if (at + length > buffered.length) await readMore(at + length - buffered.length)
    const valueAt = at + headerBytes + keyLength
    on({
      key: buffered.toString('utf8', at + headerBytes, valueAt),
      value: buffered.subarray(valueAt, at + length),
      created: Number(buffered.readBigUInt64BE(at + 8)),
      modified: Number(buffered.readBigUInt64BE(at + 16)),
    })
    at += length
  }
}
