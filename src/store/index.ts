/*
 * The key-value store that holds the catalog: its interface, and its memory, LMDB and etcd implementations.
 */

export * from './store.js'
export { WriteQuota, type WritePriority } from './write-quota.js'
export { missingInEtcd, type Replacement } from './room.js'
export { noSpace as etcdFullError } from './etcd/client/protocol/errors.js'
export { emptyClusterSteps, emptyStartFile, emptyStartSteps } from './empty-start.js'
export { openMemoryStore } from './memory.js'
export { ReadOnlyStore } from './read-only.js'
export { openLmdbStore } from './lmdb/lazy-open.js'
export { openEtcdAdmin, type EtcdAdmin } from './etcd/client/admin.js'
export { EtcdHasher, type EtcdHash } from './etcd/client/hasher.js'
export type * from './etcd/client/types.js'
export { openEtcdStore, type EtcdStoreOptions } from './etcd/client/store.js'
export type { ReadPeers, ReadSource } from './etcd/client/read-lease/types.js'
export type { EtcdStoreEvent } from './etcd/client/etcd-client.js'
