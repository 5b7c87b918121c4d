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

/** Record callbacks, by the program that wrote the snapshot. */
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

async function readMusterState(bytes: ByteReader, size: number, on: RecordReader['muster']): Promise<void> {
  let remaining = size
  const read = (count: number): Promise<Buffer> => {
    remaining -= count
    if (remaining < 0) throw new Error('unexpected EOF')
    return bytes.read(count)
  }
  while (remaining > 0) {
    const header = await read(headerBytes)
    const keyLength = header.readUInt32BE(0)
    const valueLength = header.readUInt32BE(4)
    if (keyLength === 0) throw new Error('a record has no key')
    if (keyLength > maxBytes.key || valueLength > maxBytes.value) throw new Error('a record is too large')
    const key = (await read(keyLength)).toString()
    on({
      key,
      value: await read(valueLength),
      created: Number(header.readBigUInt64BE(8)),
      modified: Number(header.readBigUInt64BE(16)),
    })
  }
}
