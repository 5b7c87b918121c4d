import { open, type FileHandle } from 'node:fs/promises'
import { endianness } from 'node:os'
import { tryParseObject } from '../../../../lib/data/plain-data.js'
import { isDiskFailure } from '../../../../lib/fs/failed-writes.js'
import { agreedVersion } from '../version.js'
import { fnv1a, leafHeader, pageFlags, pageHeader } from './seed-database.js'

/** Offsets in a meta page of bbolt, etcd's database. */
const meta = { pageSize: 24, root: 32, transaction: 64, checksum: 72, end: 80 } as const
/** A bucket starts with its root page and a sequence. If the root is 0, the page itself follows. */
const bucketHeader = 16
/** Limits that only a damaged database exceeds. */
const limits = { treePages: 64, pages: 256 } as const

/**
 * Returns the index of the last Raft entry that etcd has applied to a database (`consistent_index` in the bucket
 * `meta`), or 0 if it cannot be read.
 */
export async function appliedIndex(file: string): Promise<number> {
  const value = (await readBucket(file, 'meta')).get('consistent_index')
  return value?.length === 8 ? Number(value.readBigUInt64BE()) : 0
}

/** Returns the minor version that the cluster had agreed on when this database was last written, if it can be read. */
export const storedClusterVersion = async (file: string): Promise<string | undefined> =>
  agreedVersion((await readBucket(file, 'cluster')).get('clusterVersion')?.toString())

/**
 * Returns how many members a database lists as learners. Rejects if the disk fails, which etcd would report as an
 * invalid database.
 */
export async function storedLearners(file: string): Promise<number> {
  const members = [...(await readBucket(file, 'members', isDiskFailure)).values()]
  return members.filter(member => tryParseObject(member.toString())?.isLearner === true).length
}

type Entries = ReadonlyMap<string, Buffer>

/** Reads a small bucket with ASCII keys. The result is empty if that fails, unless `isFatal` selects the error. */
async function readBucket(file: string, name: string, isFatal?: (error: unknown) => boolean): Promise<Entries> {
  if (endianness() !== 'LE') return new Map()
  let handle: FileHandle | undefined
  try {
    handle = await open(file)
    return (await findBucket(handle, name)) ?? new Map()
  } catch (error) {
    if (isFatal?.(error) === true) throw error
    // etcd reports a missing or damaged database when it starts.
    return new Map()
  } finally {
    await handle?.close()
  }
}

async function findBucket(handle: FileHandle, name: string): Promise<Entries | undefined> {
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
  const bucket = (await entriesOf(root, readPage)).get(name)
  if (bucket === undefined) return undefined
  const id = bucket.readBigUInt64LE()
  return entriesOf(id === 0n ? bucket.subarray(bucketHeader) : await readPage(id), readPage)
}

const isValid = (page: Buffer): boolean =>
  fnv1a(page.subarray(pageHeader, meta.checksum)) === page.readBigUInt64LE(meta.checksum)

/** Returns the entries of the tree that starts at `root`. */
async function entriesOf(root: Buffer, readPage: (id: bigint) => Promise<Buffer>): Promise<Entries> {
  const entries = new Map<string, Buffer>()
  const pages = [root]
  for (const page of pages) {
    const isLeaf = page.readUInt16LE(8) === pageFlags.leaf
    for (let index = 0; index < page.readUInt16LE(10); index++) {
      const { key, value } = elementOf(page, index, isLeaf)
      if (isLeaf) entries.set(key, value)
      else if (pages.length < limits.treePages) pages.push(await readPage(value.readBigUInt64LE()))
    }
  }
  return entries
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
