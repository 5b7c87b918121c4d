import { createHash } from 'node:crypto'
import { pipeline } from 'node:stream/promises'
import { createGunzip, createGzip } from 'node:zlib'
import { MusterError, errorCode, errorMessage } from '../lib/errors.js'
import { ByteReader } from './byte-reader.js'
import { packedSize, packRecords, readRecords, type RecordReader } from './records.js'
import { block, padding, readHeader, readTarEnd, tarEnd, tarEntry } from './tar.js'
import type { ConsulRecord, SavedState, SnapshotMeta, SnapshotRecord } from './types.js'

const names = { meta: 'meta.json', state: 'state.bin', sums: 'SHA256SUMS' } as const
const formatVersion = 1
/** Each chunk is a round trip to the thread pool, so the default of 16 KiB is slow for gigabytes. */
const chunkSize = 128 * 1024

export interface SnapshotContents {
  readonly records: readonly SnapshotRecord[]
  readonly meta: Omit<SnapshotMeta, 'Size' | 'Version'>
}

/**
 * Writes a snapshot in Consul's archive layout: a gzipped tar with `meta.json`, `state.bin` and their checksums.
 * Encodes only as fast as the caller reads, so that a large state neither blocks the event loop nor is held twice.
 * @param at wall-clock milliseconds for the file timestamps
 */
export async function* writeArchive({ meta, records }: SnapshotContents, at: number): AsyncGenerator<Buffer> {
  const size = await packedSize(records)
  const metaBytes = Buffer.from(JSON.stringify({ Version: formatVersion, ...meta, Size: size } satisfies SnapshotMeta))
  const gzip = createGzip({ chunkSize })
  // An error also destroys `gzip`, whose reader then throws it.
  pipeline(tarChunks(metaBytes, records, size, at / 1000), gzip).catch(() => undefined)
  yield* gzip
}

function* tarChunks(meta: Buffer, records: readonly SnapshotRecord[], size: number, at: number): Generator<Buffer> {
  const hash = createHash('sha256')
  function* state(): Generator<Buffer> {
    for (const chunk of packRecords(records)) {
      hash.update(chunk)
      yield chunk
    }
  }
  yield* tarEntry(names.meta, meta.length, [meta], at)
  yield* tarEntry(names.state, size, state(), at)
  const sums = Buffer.from(`${sumLine(names.meta, meta)}\n${hash.digest('hex')}  ${names.state}\n`)
  yield* tarEntry(names.sums, sums.length, [sums], at)
  yield tarEnd
}

export type ArchiveSource = AsyncIterable<Uint8Array> | Uint8Array

export interface ArchiveReadOptions {
  /** Maximum decompressed state size in bytes. There is none by default. */
  readonly limit?: number
  /** Called after each chunk with the total bytes decompressed. */
  readonly onInflated?: (bytes: number) => void
}

/**
 * Reads and verifies a whole muster or Consul archive. Returns nothing from a truncated or modified one.
 * @throws MusterError SNAPSHOT_INVALID, SNAPSHOT_TOO_LARGE
 */
export async function readArchive(source: ArchiveSource, options: ArchiveReadOptions = {}): Promise<SavedState> {
  const musterRecords: SnapshotRecord[] = []
  const consulRecords: ConsulRecord[] = []
  const meta = await scanArchive(source, options, {
    muster: record => {
      // A stored view would keep its whole buffer in memory.
      musterRecords.push({ ...record, value: Buffer.from(record.value) })
    },
    consul: record => {
      consulRecords.push(record)
    },
  })
  // A Consul state without records has already been rejected.
  return consulRecords.length > 0
    ? { writer: 'consul', meta, records: consulRecords }
    : { writer: 'muster', meta, records: musterRecords }
}

/**
 * Verifies an archive as it streams in, retaining nothing. Stops reading at the first invalid byte.
 * @throws MusterError SNAPSHOT_INVALID
 */
export const checkArchive = (source: ArchiveSource, options: ArchiveReadOptions = {}): Promise<SnapshotMeta> =>
  scanArchive(source, options, { muster: () => undefined, consul: () => undefined })

async function scanArchive(
  source: ArchiveSource,
  { limit = Infinity, onInflated }: ArchiveReadOptions,
  on: RecordReader,
): Promise<SnapshotMeta> {
  let meta: SnapshotMeta | undefined
  const chunks = source instanceof Uint8Array ? [source] : source
  try {
    await pipeline(chunks, createGunzip({ chunkSize }), async (inflated: AsyncIterable<Buffer>) => {
      meta = await readFiles(new ByteReader(inflated, onInflated), limit, on)
    })
  } catch (error) {
    const code = errorCode(error)
    if (code?.startsWith('Z_') !== true) throw error
    throw invalid(`failed to decompress snapshot: ${code === 'Z_BUF_ERROR' ? 'unexpected EOF' : errorMessage(error)}`)
  }
  if (meta === undefined) throw invalid('failed to decompress snapshot: unexpected EOF')
  return meta
}

/** Reads the three files in their fixed order, and fails at the first unexpected one. */
async function readFiles(bytes: ByteReader, limit: number, on: RecordReader): Promise<SnapshotMeta | undefined> {
  if (await bytes.atEnd()) return undefined
  const metaBytes = await stage('failed to read snapshot file', () => smallFile(bytes, names.meta))
  const meta = await stage('failed to read snapshot metadata', () => Promise.resolve(checkedMeta(metaBytes)))
  const size = await stage('failed to read snapshot file', () => fileSize(bytes, names.state, Infinity))
  if (size > limit) throw tooLarge(size, limit)
  bytes.hash = createHash('sha256')
  await stage('failed to read snapshot state', () => readRecords(bytes, size, on))
  const hash = bytes.hash.digest('hex')
  bytes.hash = undefined
  const sums = await stage('failed to read snapshot file', async () => {
    await bytes.read(padding(size))
    const data = await smallFile(bytes, names.sums)
    await readTarEnd(bytes)
    return data
  })
  const lines = new Set(sums.toString('latin1').split('\n'))
  for (const [name, line] of [
    [names.meta, sumLine(names.meta, metaBytes)],
    [names.state, `${hash}  ${names.state}`],
  ] as const) {
    if (!lines.has(line)) throw invalid(`failed checking integrity of snapshot: hash check failed for "${name}"`)
  }
  return meta
}

async function fileSize(bytes: ByteReader, name: string, maxSize: number): Promise<number> {
  const header = readHeader(await bytes.read(block))
  if (header?.name !== name) throw new Error(`${name} is missing`)
  if (header.size > maxSize) throw new Error(`${name} is larger than ${maxSize} bytes`)
  return header.size
}

/** Far more than the two small files need. */
const smallLimit = 64 * 1024

async function smallFile(bytes: ByteReader, name: string): Promise<Buffer> {
  const size = await fileSize(bytes, name, smallLimit)
  const data = await bytes.read(size)
  await bytes.read(padding(size))
  return data
}

function checkedMeta(bytes: Buffer): SnapshotMeta {
  const meta = JSON.parse(bytes.toString()) as Partial<SnapshotMeta>
  if (meta.Version !== formatVersion)
    throw new Error(`unsupported format version ${String(meta.Version)}; expected ${formatVersion}`)
  const { ID = '', Index = 0, Term = 0, Size = 0, Build = '', Datacenter = '' } = meta
  return { Version: formatVersion, ID, Index, Term, Size, Build, Datacenter }
}

async function stage<Result>(context: string, run: () => Promise<Result>): Promise<Result> {
  try {
    return await run()
  } catch (error) {
    if (error instanceof MusterError || errorCode(error)?.startsWith('Z_') === true) throw error
    throw invalid(`${context}: ${errorMessage(error)}`)
  }
}

/** Returns a SHA256SUMS line in sha256sum(1) format. */
const sumLine = (name: string, data: Buffer): string => `${createHash('sha256').update(data).digest('hex')}  ${name}`

const invalid = (message: string): MusterError =>
  new MusterError('SNAPSHOT_INVALID', message, {
    hint: 'use an archive written by "muster snapshot save" or "consul snapshot save"',
  })

const tooLarge = (size: number, limit: number): MusterError =>
  new MusterError(
    'SNAPSHOT_TOO_LARGE',
    `the snapshot has ${size} bytes of state, but this server has memory for ${limit}`,
    {
      status: 413,
      hint: 'give the server more memory',
    },
  )
