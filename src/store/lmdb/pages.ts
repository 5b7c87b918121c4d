/*
 * Reads pages of the data file directly, to find damage that LMDB does not detect. The offsets are those of `mdb.c` on
 * a 64-bit, little-endian system.
 */
import { closeSync, fsyncSync, openSync, readSync, writeSync } from 'node:fs'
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

const hasPageSize = (meta: Buffer): boolean => meta.readUInt32LE(metaAt.pageSize) === pageSize
const hasKnownLayout = (meta: Buffer): boolean => meta.indexOf(magic) === metaAt.magic && hasPageSize(meta)
const transactionOf = (meta: Buffer): bigint => meta.readBigUInt64LE(metaAt.transaction)

/**
 * Returns the numbers of the meta pages that may be damaged: none, one, or both if they only contradict each other.
 * Transactions write the two pages in turn. LMDB validates only the first, and silently goes back by one transaction
 * if the second has lost its number. Returns none for a file with another layout.
 */
export const suspectMetaPages = (directory: string): readonly number[] =>
  withPages(directory, read => {
    const pages = [read(0n), read(1n)] as const
    const [first, second] = pages
    // The first page changes if another agent is using the store.
    if (!pages.some(hasKnownLayout) || !read(0n).equals(first)) return []
    const isFirstUnused = transactionOf(first) === 0n && first.readBigUInt64LE(metaAt.freeListRoot) === noPage
    const isConsecutive = [1n, -1n].includes(transactionOf(first) - transactionOf(second))
    if (pages.every(hasPageSize) && (isConsecutive || isFirstUnused)) return []
    return pages.every(hasKnownLayout) ? [0, 1] : [pages.findIndex(page => !hasKnownLayout(page))]
  })

/** Replaces a meta page with a copy of the other one, as a transaction without changes would. */
export function replaceMetaPage(directory: string, number: number): void {
  const page = withPages(directory, read => read(BigInt(1 - number)))
  page.writeBigUInt64LE(BigInt(number), headerAt.number)
  page.writeBigUInt64LE(transactionOf(page) + 1n, metaAt.transaction)
  const file = openSync(dataFile(directory), 'r+')
  try {
    writeSync(file, page, 0, pageSize, number * pageSize)
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
}

/**
 * Whether a page of the free list has been overwritten. LMDB would follow its pointers to arbitrary memory, so a trial
 * write may succeed where the next one crashes. Returns false for a file with another layout.
 */
export const hasOverwrittenFreeList = (directory: string): boolean =>
  withPages(directory, read => {
    const meta = newestMetaPage(read)
    if (!hasKnownLayout(meta)) return false
    const root = meta.readBigUInt64LE(metaAt.freeListRoot)
    // If another agent is using the store, its commits may have reused the pages meanwhile.
    return root !== noPage && !isTreeIntact(read, root) && newestMetaPage(read).equals(meta)
  })

function newestMetaPage(read: PageReader): Buffer {
  const first = read(0n)
  const second = read(1n)
  return transactionOf(first) >= transactionOf(second) ? first : second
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
