import { open, type FileHandle } from 'node:fs/promises'
import { endianness } from 'node:os'
import { agreedVersion } from '../version.js'
import { fnv1a, leafHeader, pageFlags, pageHeader } from './seed-database.js'

/** Offsets in a meta page of bbolt, etcd's database. */
const meta = { pageSize: 24, root: 32, transaction: 64, checksum: 72, end: 80 } as const
/** A bucket starts with its root page and a sequence. If the root is 0, the page itself follows. */
const bucketHeader = 16
/** Limits that only a damaged database exceeds. */
const limits = { depth: 8, pages: 256 } as const

/**
 * Returns the index of the last Raft entry that etcd has applied to a database (`consistent_index` in the bucket
 * `meta`), or 0 if it cannot be read.
 */
export async function appliedIndex(file: string): Promise<number> {
  const value = await readValue(file, 'meta', 'consistent_index')
  return value?.length === 8 ? Number(value.readBigUInt64BE()) : 0
}

/** Returns the minor version that the cluster had agreed on when this database was last written, if it can be read. */
export const storedClusterVersion = async (file: string): Promise<string | undefined> =>
  agreedVersion((await readValue(file, 'cluster', 'clusterVersion'))?.toString())

async function readValue(file: string, bucketName: string, key: string): Promise<Buffer | undefined> {
  if (endianness() !== 'LE') return undefined
  let handle: FileHandle | undefined
  try {
    handle = await open(file)
    return await findInBucket(handle, bucketName, key)
  } catch {
    // etcd reports a missing or damaged database when it starts.
    return undefined
  } finally {
    await handle?.close()
  }
}

async function findInBucket(handle: FileHandle, bucketName: string, key: string): Promise<Buffer | undefined> {
  const read = async (at: number, size: number): Promise<Buffer> =>
    (await handle.read(Buffer.alloc(size), 0, size, at)).buffer
  const first = await read(0, meta.end)
  if (!isValid(first)) return undefined
  const pageSize = first.readUInt32LE(meta.pageSize)
  const second = await read(pageSize, meta.end)
  const isSecondNewer =
    isValid(second) && second.readBigUInt64LE(meta.transaction) > first.readBigUInt64LE(meta.transaction)
  const readPage = async (id: bigint): Promise<Buffer> => {
    const overflow = (await read(Number(id) * pageSize, pageHeader)).readUInt32LE(12)
    return read(Number(id) * pageSize, Math.min(1 + overflow, limits.pages) * pageSize)
  }
  const root = await readPage((isSecondNewer ? second : first).readBigUInt64LE(meta.root))
  const bucket = await find(root, bucketName, readPage)
  if (bucket === undefined) return undefined
  const id = bucket.readBigUInt64LE()
  return find(id === 0n ? bucket.subarray(bucketHeader) : await readPage(id), key, readPage)
}

const isValid = (page: Buffer): boolean =>
  fnv1a(page.subarray(pageHeader, meta.checksum)) === page.readBigUInt64LE(meta.checksum)

/** Returns the value of an ASCII key in the tree that starts at `root`. */
async function find(root: Buffer, key: string, readPage: (id: bigint) => Promise<Buffer>): Promise<Buffer | undefined> {
  let page = root
  for (let depth = 0; depth < limits.depth; depth++) {
    const isLeaf = page.readUInt16LE(8) === pageFlags.leaf
    const elements = Array.from({ length: page.readUInt16LE(10) }, (_, i) => elementOf(page, i, isLeaf))
    if (isLeaf) return elements.find(one => one.key === key)?.value
    const child = elements.findLast(one => one.key <= key)
    if (child === undefined) return undefined
    page = await readPage(child.value.readBigUInt64LE())
  }
  return undefined
}

/** A leaf element is flags, offset, key size and value size. A branch element is offset, key size and a page ID. */
function elementOf(page: Buffer, index: number, isLeaf: boolean): { readonly key: string; readonly value: Buffer } {
  const at = pageHeader + index * leafHeader
  const fields = isLeaf ? at + 4 : at
  const keyStart = at + page.readUInt32LE(fields)
  const keyEnd = keyStart + page.readUInt32LE(fields + 4)
  return {
    key: page.toString('latin1', keyStart, keyEnd),
    value: isLeaf ? page.subarray(keyEnd, keyEnd + page.readUInt32LE(at + 12)) : page.subarray(at + 8, at + 16),
  }
}
