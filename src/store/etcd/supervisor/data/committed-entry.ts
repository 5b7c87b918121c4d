import { createHash } from 'node:crypto'
import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { dataFolder } from '../arguments.js'
import type { CommittedEntry } from '../types.js'
import { appliedIndex } from './read-database.js'
import { crc32c, readFields, readFrame, recordTypes, type Frame } from './wal-records.js'

/** A segment has 64 MB. Reading it in parts lets the agent serve requests in between. */
const chunkBytes = 256 * 1024
/** More than the largest record. */
const maxChunkBytes = 64 * chunkBytes

/**
 * Returns the last entry that a member knows to be committed, or else the one at `index`, which must be committed.
 * Undefined if the write-ahead log does not have it. Safe while etcd runs.
 * @param directory etcd's working directory
 */
export async function committedEntry(directory: string, index?: number): Promise<CommittedEntry | undefined> {
  const member = join(dataFolder(directory), 'member')
  // The stored commit index lags by one write, which the database may already have.
  const applied = index ?? (await appliedIndex(join(member, 'snap', 'db')))
  const entries = new Map<number, WalRecord>()
  let commit = 0
  const visit = (record: WalRecord): void => {
    const numberAt = (field: number): number => Number(readFields(record.data)?.numbers.get(field) ?? 0n)
    if (record.kind === recordTypes.entry) {
      const at = numberAt(3)
      if (at === (index ?? at)) entries.set(at, record)
    } else if (record.kind === recordTypes.state && isIntact(record)) {
      commit = numberAt(3)
      if (index === undefined) for (const at of entries.keys()) if (at < commit) entries.delete(at)
    } else if (record.kind === recordTypes.snapshot) {
      // A snapshot from the leader replaces the entries that were never committed.
      for (const at of entries.keys()) if (at > commit && at <= numberAt(1)) entries.delete(at)
    }
  }
  for (const name of segmentsFrom(await readdir(join(member, 'wal')), applied))
    await readRecords(join(member, 'wal', name), applied, visit)
  const wanted = index ?? Math.max(commit, applied)
  const record = entries.get(wanted)
  return record !== undefined && isIntact(record) ? { index: wanted, digest: digestOf(record) } : undefined
}

/** Returns the segments from the one with `index` on. Their names, `sequence-index.wal` in hex, sort in log order. */
function segmentsFrom(names: readonly string[], index: number): readonly string[] {
  const segments = names.filter(name => name.endsWith('.wal')).sort()
  const first = segments.findLastIndex(name => Number.parseInt(name.split('-')[1] ?? '', 16) <= index)
  return segments.slice(first)
}

/** `previousSum` is the checksum that the record's own continues from. */
type WalRecord = Frame & { readonly previousSum: number }

const isIntact = ({ previousSum, data, sum }: WalRecord): boolean => crc32c(previousSum, data) === sum

/** Covers the content as well as the term, since two histories can reach the same term. */
function digestOf({ data }: WalRecord): string {
  const fields = readFields(data)
  return createHash('sha256')
    .update(`${fields?.numbers.get(2) ?? 0} `)
    .update(fields?.bytes.get(4) ?? '')
    .digest('hex')
}

/**
 * Reads up to the zeros at the end of a segment, or up to a damaged record. Skips the chunks that end before the entry
 * `fromIndex`, because decoding a whole segment takes over a second.
 */
async function readRecords(file: string, fromIndex: number, visit: (record: WalRecord) => void): Promise<void> {
  let previousSum = 0
  for await (const { bytes, offsets } of chunksOf(file)) {
    const isSkipped = endsBefore(bytes, offsets, fromIndex)
    for (const at of isSkipped ? offsets.slice(-1) : offsets) {
      const frame = readFrame(bytes, at)
      if (frame === undefined) return
      if (!isSkipped) visit({ ...frame, previousSum })
      previousSum = frame.sum
    }
  }
}

/** Any entry that such a chunk has at `index` was overwritten, since the log continues from below it. */
function endsBefore(bytes: Buffer, offsets: readonly number[], index: number): boolean {
  const last = offsets.findLast(at => readFrame(bytes, at)?.kind !== recordTypes.state)
  const frame = last === undefined ? undefined : readFrame(bytes, last)
  return frame?.kind === recordTypes.entry && Number(readFields(frame.data)?.numbers.get(3)) < index
}

/** Yields the parts of a segment, each with the offsets of its complete records. */
async function* chunksOf(file: string): AsyncGenerator<{ readonly bytes: Buffer; readonly offsets: number[] }> {
  const handle = await open(file)
  try {
    let position = 0
    let size = chunkBytes
    while (size <= maxChunkBytes) {
      const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(size), 0, size, position)
      const bytes = buffer.subarray(0, bytesRead)
      if (bytes.length < 8 || bytes.readUInt32LE() === 0) return
      const offsets: number[] = []
      let at = 0
      while (at + 8 <= bytes.length) {
        const length = bytes.readUInt32LE(at)
        const end = at + 8 + 8 * Math.ceil(length / 8)
        if (length === 0 || end > bytes.length) break
        offsets.push(at)
        at = end
      }
      yield { bytes, offsets }
      position += at
      // The next record may be larger than a chunk.
      size = at === 0 ? 8 * size : chunkBytes
    }
  } finally {
    await handle.close()
  }
}
