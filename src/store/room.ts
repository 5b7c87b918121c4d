// Estimates whether a store has room to replace many entries. Both engines allocate whole pages.

/** The sizes of entries, each with its key and value. */
export interface Replacement {
  readonly present: readonly number[]
  /** The present entries that are deleted or overwritten. */
  readonly removed: readonly number[]
  readonly added: readonly number[]
}

const pageBytes = 4096
const inPages = (bytes: number): number => Math.ceil(bytes / pageBytes) * pageBytes
const sum = (sizes: readonly number[], bytesOf: (size: number) => number): number =>
  sizes.reduce((total, size) => total + bytesOf(size), 0)

/**
 * Returns the bytes that LMDB lacks. A small entry needs a place in a page that may stay half empty. A large one needs
 * adjacent pages of its own, so it cannot count on the pages that deletions free.
 */
export function missingInLmdb({ removed, added }: Replacement, available: number): number {
  const headerBytes = 48
  const isLarge = (size: number): boolean => size + headerBytes > pageBytes / 2
  const small = sum(added, size => 2 * (isLarge(size) ? headerBytes : size + headerBytes))
  const large = sum(added.filter(isLarge), size => inPages(size + headerBytes))
  return large + Math.max(0, small - sum(removed, size => size)) - Math.max(0, available)
}

/** etcd fills a node to nine tenths of a page, but with at least two entries. */
function bytesInEtcd(size: number): number {
  const stored = size + 52
  const perNode = Math.max(2, Math.floor((0.9 * pageBytes) / stored))
  return inPages(perNode * stored) / perNode
}

/**
 * Returns the bytes by which etcd would exceed its quota. The bytes in use do not matter, because they include history
 * that etcd compacts when it fills up. A change that does not grow the store always fits.
 */
export function missingInEtcd({ present, removed, added }: Replacement, quota: number): number {
  const growth = sum(added, bytesInEtcd) - sum(removed, bytesInEtcd)
  return Math.min(growth, sum(present, bytesInEtcd) + growth - quota)
}
