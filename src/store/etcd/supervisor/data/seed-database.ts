import { endianness } from 'node:os'

/*
 * The file format of bbolt, etcd's database (version 2; see `page.go`, `db.go` and `bucket.go` in bbolt). Numbers have
 * the machine's byte order.
 */

const pageSize = 4096
export const pageHeader = 16
export const leafHeader = 16
export const pageFlags = { leaf: 0x02, meta: 0x04, freelist: 0x10 } as const
const bucketFlag = 0x01
/** Pages 0 and 1 hold two copies of the metadata. */
const pages = { freelist: 2, root: 3, bucket: 4, count: 5 } as const

/**
 * Returns an etcd database without keys whose history is compacted up to `revision`. etcd continues from that revision
 * (`restore` in `mvcc/kvstore.go`), so the indexes of an imported catalog never go back.
 */
export function seedDatabase(revision: number): Buffer {
  // etcd's own encoding of a revision: big-endian main and sub revisions around an underscore.
  const compacted = Buffer.alloc(17)
  compacted.writeBigUInt64BE(BigInt(revision))
  compacted.write('_', 8)
  return Buffer.concat([
    metaPage(0),
    metaPage(1),
    page(pages.freelist, pageFlags.freelist, 0),
    leafPage(pages.root, bucketFlag, 'meta', Buffer.concat([uint(8, pages.bucket), uint(8, 0)])),
    leafPage(pages.bucket, 0, 'finishedCompactRev', compacted),
  ])
}

function metaPage(id: number): Buffer {
  const magic = 0xed0cdaed
  const version = 2
  const flags = 0
  const sequence = 0
  const transaction = id
  const meta = Buffer.concat([
    ...[magic, version, pageSize, flags].map(value => uint(4, value)),
    ...[pages.root, sequence, pages.freelist, pages.count, transaction].map(value => uint(8, value)),
  ])
  return page(id, pageFlags.meta, 0, meta, uint(8, fnv1a(meta)))
}

/** Returns a leaf with one ASCII key. */
function leafPage(id: number, flags: number, key: string, value: Buffer): Buffer {
  const element = [flags, leafHeader, key.length, value.length].map(one => uint(4, one))
  return page(id, pageFlags.leaf, 1, ...element, Buffer.from(key), value)
}

const page = (id: number, flags: number, elements: number, ...content: readonly Buffer[]): Buffer =>
  Buffer.concat([Buffer.concat([uint(8, id), uint(2, flags), uint(2, elements)], pageHeader), ...content], pageSize)

function uint(size: 2 | 4 | 8, value: number | bigint): Buffer {
  const bytes = Buffer.alloc(8)
  bytes.writeBigUInt64LE(BigInt(value))
  return endianness() === 'LE' ? bytes.subarray(0, size) : bytes.subarray(0, size).reverse()
}

export const fnv1a = (bytes: Buffer): bigint =>
  bytes.reduce((hash, byte) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n), 0xcbf29ce484222325n)
