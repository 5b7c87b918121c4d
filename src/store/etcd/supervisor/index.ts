/*
 * The etcd supervisor, which starts, monitors and restarts a server's etcd process.
 */

export { isListenable } from './peers/can-listen.js'
export { maxRequestBytes } from './arguments.js'
export { discardEtcdData, hasEtcdData } from './data/data-directory.js'
export type { EtcdProcessOptions } from './options.js'
export type { PeerSecurity } from './peers/peer-security.js'
export { openEtcdProcess, type EtcdProcess } from './process.js'
export type { CommittedEntry, EtcdStart, EtcdState } from './types.js'
export { etcdVersion, isOlderMinor } from './version.js'
export { dependsOnMembers, versionConflict, type ClusterVersions } from './version-rule.js'
export { reserveOf, spaceOf, usedBytes, type EtcdSpace } from './data/headroom.js'
export { isDiskLow } from './data/disk-space.js'
