import type { ByteReader } from './byte-reader.js'

export interface TarFile {
  readonly name: string
  readonly data: Buffer
}

/** Tar block size in bytes. */
export const block = 512
const regular = 0x30
/** Starts a size in GNU tar's binary form, since the octal field ends below 8 GiB. */
const binarySize = 0x80

/**
 * Builds a POSIX.1-1988 ustar archive with owner-only file modes. Names must be ASCII of at most 100 bytes.
 * @param at modification time in Unix seconds
 */
export const packTar = (files: readonly TarFile[], at: number): Buffer =>
  Buffer.concat([...files.flatMap(({ name, data }) => [...tarEntry(name, data.length, [data], at)]), tarEnd])

/** Yields one file of an archive. `chunks` must add up to `size`. */
export function* tarEntry(name: string, size: number, chunks: Iterable<Buffer>, at: number): Generator<Buffer> {
  yield header(name, size, at)
  yield* chunks
  yield Buffer.alloc(padding(size))
}

export const tarEnd = Buffer.alloc(2 * block)

/**
 * Returns a regular file's name and size, or undefined for a directory, link or end marker.
 * @throws Error if the block is not a tar header
 */
export function readHeader(head: Buffer): { readonly name: string; readonly size: number } | undefined {
  if (isZero(head)) return undefined
  if (octal(head, 148, 8) !== checksum(head)) throw new Error('a header is damaged')
  if (head[156] !== regular && head[156] !== 0) return undefined
  const size = head[124] === binarySize ? Number(head.readBigUInt64BE(128)) : octal(head, 124, 12)
  if (Number.isNaN(size)) throw new Error('a header is damaged')
  return { name: head.toString('latin1', 0, Math.min(100, indexOrEnd(head.indexOf(0), 100))), size }
}

/** Maximum trailing zero blocks. Writers emit two, or enough to fill their record size. */
const maxEndBlocks = 128

/**
 * Consumes the end-of-archive marker.
 * @throws Error if it is missing or other data follows
 */
export async function readTarEnd(bytes: ByteReader): Promise<void> {
  for (let i = 0; i === 0 || !(await bytes.atEnd()); i++) {
    if (i === maxEndBlocks || !isZero(await bytes.read(block))) throw new Error('unexpected data after the last file')
  }
}

const isZero = (bytes: Buffer): boolean => bytes.every(byte => byte === 0)

function header(name: string, size: number, at: number): Buffer {
  const head = Buffer.alloc(block)
  head.write(name, 0, 'latin1')
  writeOctal(head, 0o600, 100, 8)
  writeOctal(head, 0, 108, 8)
  writeOctal(head, 0, 116, 8)
  if (size < 8 ** 11) writeOctal(head, size, 124, 12)
  else {
    head[124] = binarySize
    head.writeBigUInt64BE(BigInt(size), 128)
  }
  writeOctal(head, Math.floor(at), 136, 12)
  head[156] = regular
  head.write('ustar\x0000', 257, 'latin1')
  writeOctal(head, checksum(head), 148, 7)
  head[155] = 0x20
  return head
}

/** Returns the padding for a file's last block. */
export const padding = (size: number): number => (block - (size % block)) % block

const indexOrEnd = (index: number, end: number): number => (index < 0 ? end : index)

function writeOctal(head: Buffer, value: number, at: number, length: number): void {
  head.write(value.toString(8).padStart(length - 1, '0'), at, 'latin1')
}

function octal(head: Buffer, at: number, length: number): number {
  const text = head
    .toString('latin1', at, at + length)
    .replace(/[\0 ]+$/, '')
    .trim()
  return /^[0-7]+$/.test(text) ? Number.parseInt(text, 8) : Number.NaN
}

/** Sums all bytes, counting the checksum field as spaces. */
function checksum(head: Buffer): number {
  let sum = 0
  for (let i = 0; i < block; i++) sum += i >= 148 && i < 156 ? 0x20 : (head[i] ?? 0)
  return sum
}
