import type { Catalog } from '../../catalog/index.js'
import { lanAddress, readLeaseTransport } from '../../cluster/index.js'
import { milliseconds } from '../../lib/time/duration.js'
import {
  openEtcdStore,
  type EtcdConnection,
  type EtcdStoreEvent,
  type ReadPeers,
  type Store,
  type WriteQuota,
} from '../../store/index.js'
import { isOutdated } from '../../version.js'
import type { RoleDeps } from './role.js'
import { selfServer } from '../cluster/self-info.js'

/** Whether writes are rejected for lack of space, by this server's quota or by etcd itself. */
export class Fullness {
  isRejectedByEtcd = false
  readonly #quota: WriteQuota | undefined

  constructor(quota?: WriteQuota) {
    this.#quota = quota
  }

  get isFull(): boolean {
    return this.isRejectedByEtcd || this.#quota?.isExhausted === true
  }
}

/**
 * Opens the etcd store. `isLeaving` is whether this server is leaving the cluster, in which case losing the store is
 * expected.
 */
export function openSharedStore(
  { settings, nodeId, clock, log, metrics, onFatal }: RoleDeps,
  fullness: Fullness,
  connection: EtcdConnection,
  peers: ReadPeers,
  isLeaving: () => boolean = () => false,
): Store {
  const storeLog = log.child('store')
  metrics.gauge('store.full', '1 while etcd rejects writes because its space quota is exhausted', () =>
    Number(fullness.isFull),
  )
  return openEtcdStore({
    connection,
    prefix: settings.etcd.prefix,
    instance: nodeId,
    peers,
    clock,
    holdTimeout: milliseconds(settings.cluster.rpcHoldTimeout),
    onIncompatible: onFatal,
    report: ({ kind, message, hint }) => {
      if (kind === 'full' || kind === 'writable') fullness.isRejectedByEtcd = kind === 'full'
      const level = kind === 'watch-lost' && isLeaving() ? 'debug' : levels[kind]
      storeLog[level](message, hint === undefined ? {} : { remedy: hint })
    },
  })
}

/**
 * Returns the other servers of a shared store. This server advertises its address, and so may acquire the read lease,
 * if `performance.read_lease` allows it, its cluster port is bound and no server is outdated. An outdated server may
 * not wait for the holder, which could then miss a write that the server has acknowledged.
 */
export const sharedPeers = ({ settings, nodeId, rpc }: RoleDeps, catalog: () => Catalog): ReadPeers =>
  readLeaseTransport(rpc, () =>
    settings.cluster.readLease && rpc.server.ports.lan > 0 && !hasOutdatedServer(catalog())
      ? lanAddress(selfServer(settings, nodeId, rpc.server))
      : '',
  )

const hasOutdatedServer = ({ members }: Catalog): boolean =>
  members.servers().some(({ info, state }) => state !== 'left' && isOutdated(info.build))

const levels: Readonly<Record<EtcdStoreEvent['kind'], 'debug' | 'info' | 'warn' | 'error'>> = {
  'watch-lost': 'warn',
  'watch-resumed': 'info',
  'watch-compacted': 'info',
  'load-progress': 'info',
  'full': 'error',
  'writable': 'info',
  'txn-limit-detected': 'info',
  'read-lease-changed': 'debug',
  'read-lease-revoked': 'info',
}
