/*
 * Reads pages of the data file directly, to find damage that LMDB does not detect. The offsets are those of `mdb.c` on
 * a 64-bit, little-endian system.
 */
import { closeSync, openSync, readSync } from 'node:fs'
import { dataFile, pageSize } from './file.js'

type PageReader = (number: bigint) => Buffer

const magic = Buffer.from('dec0efbe', 'hex')
const headerAt = { number: 0, flags: 18, pointerBytes: 20, end: 24 }
const metaAt = { magic: 24, pageSize: 48, freeListRoot: 88, transaction: 152 }
const nodeAt = { child: 0, flags: 4, keyBytes: 6, key: 8 }
const branchFlag = 1
const overflowFlag = 1
const noPage = 2n ** 64n - 1n

/** A page beyond the end of the file is read as zeros. */
function withPages<Result>(directory: string, use: (read: PageReader) => Result): Result {
  const file = openSync(dataFile(directory), 'r')
  try {
    return use(number => {
      const page = Buffer.alloc(pageSize)
      const position = Number(number) * pageSize
      if (Number.isSafeInteger(position)) readSync(file, page, 0, pageSize, position)
      return page
    })
  } finally {
    closeSync(file)
  }
}

/** LMDB validates only the first meta page, and may take the size of its memory map from the second. */
export const isSecondMetaPageInvalid = (directory: string): boolean =>
  withPages(directory, read => !read(1n).subarray(0, 32).includes(magic))

/**
 * Whether a page of the free list has been overwritten. LMDB would follow its pointers to arbitrary memory, so a trial
 * write may succeed where the next one crashes. Returns false for a file with another layout.
 */
export const hasOverwrittenFreeList = (directory: string): boolean =>
  withPages(directory, read => {
    const meta = newestMetaPage(read)
    if (meta.indexOf(magic) !== metaAt.magic || meta.readUInt32LE(metaAt.pageSize) !== pageSize) return false
    const root = meta.readBigUInt64LE(metaAt.freeListRoot)
    // If another agent is using the store, its commits may have reused the pages meanwhile.
    return root !== noPage && !isTreeIntact(read, root) && newestMetaPage(read).equals(meta)
  })

function newestMetaPage(read: PageReader): Buffer {
  const first = read(0n)
  const second = read(1n)
  return first.readBigUInt64LE(metaAt.transaction) >= second.readBigUInt64LE(metaAt.transaction) ? first : second
}

/** Every page of a tree starts with its own number, and so does the first overflow page of a value. */
function isTreeIntact(read: PageReader, root: bigint): boolean {
  const pages = new Map([[root, { hasNodes: true }]])
  for (const [number, { hasNodes }] of pages) {
    const page = read(number)
    if (page.readBigUInt64LE(headerAt.number) !== number) return false
    if (!hasNodes) continue
    try {
      for (const child of childrenOf(page)) pages.set(child, { hasNodes: isBranch(page) })
    } catch {
      // A pointer leads out of the page.
      return false
    }
  }
  return true
}

const isBranch = (page: Buffer): boolean => (page.readUInt16LE(headerAt.flags) & branchFlag) !== 0

/** Yields the pages below a branch, or the overflow pages of a leaf. */
function* childrenOf(page: Buffer): Generator<bigint> {
  for (let at = 0; at < page.readUInt16LE(headerAt.pointerBytes); at += 2) {
    const node = page.subarray(headerAt.end + page.readUInt16LE(headerAt.end + at))
    if (isBranch(page)) yield BigInt(node.readUIntLE(nodeAt.child, 6))
    else if ((node.readUInt16LE(nodeAt.flags) & overflowFlag) !== 0)
      yield node.readBigUInt64LE(nodeAt.key + node.readUInt16LE(nodeAt.keyBytes))
  }
}
