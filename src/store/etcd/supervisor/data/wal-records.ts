import { MalformedMessage, ProtobufReader, ProtobufWriter } from '../../../../lib/data/protobuf.js'

/*
 * The on-disk format of etcd's write-ahead log (3.4 to 3.6; see `wal/encoder.go`, `walpb/record.proto`,
 * `raftpb/raft.proto`): a sequence of records, each with an eight-byte length and padded to a multiple of eight, in
 * files preallocated with zeros.
 */

/** Record types (`wal.go`). Each file starts with a checksum record that holds the previous file's final checksum. */
export const recordTypes = { metadata: 1, entry: 2, state: 3, checksum: 4, snapshot: 5 } as const

export interface EntryPosition {
  readonly term: number
  readonly index: number
}

/** Raft's `HardState`. `vote` is a 64-bit member ID. */
export interface RaftState {
  readonly term: bigint
  readonly vote: bigint
  readonly commit: bigint
}

/** The last record of each type in one WAL segment file. */
export interface WalSegment {
  readonly entry: EntryPosition | undefined
  /**
   * The newest snapshot recorded: a periodic local one, or one received from another member, which replaces all entries
   * up to it.
   */
  readonly snapshot: EntryPosition | undefined
  readonly state: RaftState | undefined
  /** The offset of the next record, and the checksum that it continues from. */
  readonly end: number
  readonly checksum: number
  /** Whether only zeros follow the last readable record. */
  readonly isClean: boolean
}

/** Reads one WAL file up to its end or the first unreadable record. */
export function readWalSegment(bytes: Buffer): WalSegment {
  let entry: EntryPosition | undefined
  let snapshot: EntryPosition | undefined
  let state: RaftState | undefined
  let checksum = 0
  let at = 0
  const segment = (isClean: boolean): WalSegment => ({ entry, snapshot, state, end: at, checksum, isClean })
  while (at + 8 <= bytes.length) {
    const frame = readFrame(bytes, at)
    if (frame === undefined) return segment(isZero(bytes.subarray(at)))
    const { kind, sum, data } = frame
    // The first record only seeds the checksum.
    const expected =
      kind === recordTypes.checksum && at === 0 ? sum : crc32c(checksum, kind === recordTypes.checksum ? noBytes : data)
    if (sum !== expected || kind < recordTypes.metadata || kind > recordTypes.snapshot) return segment(false)
    checksum = sum
    const fields =
      kind === recordTypes.entry || kind === recordTypes.state || kind === recordTypes.snapshot
        ? readFields(data)
        : undefined
    if (kind === recordTypes.entry)
      entry = { term: Number(fields?.numbers.get(2) ?? 0n), index: Number(fields?.numbers.get(3) ?? 0n) }
    else if (kind === recordTypes.state)
      state = {
        term: fields?.numbers.get(1) ?? 0n,
        vote: fields?.numbers.get(2) ?? 0n,
        commit: fields?.numbers.get(3) ?? 0n,
      }
    else if (kind === recordTypes.snapshot)
      snapshot = { index: Number(fields?.numbers.get(1) ?? 0n), term: Number(fields?.numbers.get(2) ?? 0n) }
    at = frame.end
  }
  return segment(true)
}

const zeros = Buffer.alloc(64 * 1024)

/** Compares whole blocks: a file ends with up to 64 MB of zeros, which takes half a second byte by byte. */
function isZero(bytes: Buffer): boolean {
  for (let at = 0; at < bytes.length; at += zeros.length) {
    const block = bytes.subarray(at, at + zeros.length)
    if (!block.equals(zeros.subarray(0, block.length))) return false
  }
  return true
}

/** Encodes a `HardState` record for appending to a file that ends with `checksum`. */
export function stateRecord({ term, vote, commit }: RaftState, checksum: number): Buffer {
  const stateWriter = new ProtobufWriter()
  stateWriter.unsigned(3, commit)
  stateWriter.unsigned(2, vote)
  stateWriter.unsigned(1, term)
  const data = stateWriter.finish()
  const recordWriter = new ProtobufWriter()
  recordWriter.bytes(3, data)
  recordWriter.integer(2, crc32c(checksum, data))
  recordWriter.integer(1, recordTypes.state)
  const record = recordWriter.finish()
  const padding = (8 - (record.length % 8)) % 8
  const length = Buffer.alloc(8)
  length.writeBigUInt64LE(BigInt(record.length) | (padding === 0 ? 0n : BigInt(0x80 | padding) << 56n))
  return Buffer.concat([length, record, Buffer.alloc(padding)])
}

export interface Frame {
  readonly kind: number
  readonly sum: number
  readonly data: Buffer
  readonly end: number
}

/** Returns undefined if there is no complete record at this offset. */
export function readFrame(bytes: Buffer, at: number): Frame | undefined {
  const field = bytes.readBigUInt64LE(at)
  if (field === 0n) return undefined
  const length = Number(field & 0x00ff_ffff_ffff_ffffn)
  const padding = field >> 63n === 1n ? Number((field >> 56n) & 7n) : 0
  const end = at + 8 + length + padding
  if (end > bytes.length) return undefined
  const fields = readFields(bytes.subarray(at + 8, at + 8 + length))
  const kind = fields?.numbers.get(1)
  const sum = fields?.numbers.get(2)
  if (fields === undefined || kind === undefined || sum === undefined) return undefined
  return { kind: Number(kind), sum: Number(sum), data: fields.bytes.get(3) ?? noBytes, end }
}

interface ProtobufFields {
  readonly numbers: ReadonlyMap<number, bigint>
  readonly bytes: ReadonlyMap<number, Buffer>
}

/**
 * Parses the varint and bytes fields of a protobuf message, the only types that these messages use. Returns undefined
 * for malformed input.
 */
export function readFields(message: Buffer): ProtobufFields | undefined {
  const numbers = new Map<number, bigint>()
  const bytes = new Map<number, Buffer>()
  const reader = new ProtobufReader(message)
  try {
    while (reader.more) {
      const tag = reader.tag()
      const field = tag >>> 3
      const wireType = tag & 7
      if (wireType === 0) numbers.set(field, reader.unsigned())
      else if (wireType === 2) bytes.set(field, reader.bytes())
      else return undefined
    }
  } catch (error) {
    if (error instanceof MalformedMessage) return undefined
    throw error
  }
  return { numbers, bytes }
}

const noBytes = Buffer.alloc(0)

/** CRC-32C (RFC 3720, appendix B.4), continuing from a previous checksum. */
export function crc32c(from: number, bytes: Uint8Array): number {
  let sum = ~from
  for (const byte of bytes) sum = (sum >>> 8) ^ (crcTable[(sum ^ byte) & 0xff] ?? 0)
  return ~sum >>> 0
}

const crcTable = Int32Array.from({ length: 256 }, (_, byte) => {
  let sum = byte
  for (let bit = 0; bit < 8; bit++) sum = (sum & 1) === 1 ? (sum >>> 1) ^ 0x82f63b78 : sum >>> 1
  return sum
})
