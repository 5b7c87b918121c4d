import type { Catalog } from '../../catalog/index.js'
import { lanAddress, readLeaseTransport } from '../../cluster/index.js'
import { milliseconds } from '../../lib/time/duration.js'
import { allRespectReadLease } from '../../compat/read-lease.js'
import {
  openEtcdStore,
  type EtcdConnection,
  type EtcdStoreEvent,
  type ReadPeers,
  type Store,
} from '../../store/index.js'
import type { RoleDeps } from './role.js'
import { selfServer } from '../cluster/self-info.js'

/**
 * Opens the etcd store. `quota.isExhausted` is whether etcd last reported that it rejects writes for lack of space.
 * `isLeaving` is whether this server is leaving the cluster, in which case losing the store is expected.
 */
export function openSharedStore(
  { settings, nodeId, clock, log, metrics, onFatal }: RoleDeps,
  quota: { isExhausted: boolean },
  connection: EtcdConnection,
  peers: ReadPeers,
  isLeaving: () => boolean = () => false,
): Store {
  const storeLog = log.child('store')
  const gauge = metrics.gauge('store.full', '1 while etcd rejects writes because its space quota is exhausted')
  return openEtcdStore({
    connection,
    prefix: settings.etcd.prefix,
    instance: nodeId,
    peers,
    clock,
    holdTimeout: milliseconds(settings.cluster.rpcHoldTimeout),
    onIncompatible: onFatal,
    report: event => {
      if (event.kind === 'full' || event.kind === 'writable') quota.isExhausted = event.kind === 'full'
      if (event.kind === 'watch-lost' && isLeaving()) storeLog.debug(event.message)
      else logStoreEvent(event, storeLog, gauge)
    },
  })
}

/**
 * Returns the other servers of a shared store. This server advertises its address, and so may acquire the read lease,
 * if `performance.read_lease` allows it, its cluster port is bound and all servers respect the lease.
 */
export const sharedPeers = ({ settings, nodeId, rpc }: RoleDeps, catalog: () => Catalog): ReadPeers =>
  readLeaseTransport(rpc, () =>
    settings.cluster.readLease && rpc.server.ports.lan > 0 && allRespectReadLease(catalog().members.servers())
      ? lanAddress(selfServer(settings, nodeId, rpc.server))
      : '',
  )

const levels: Readonly<Record<EtcdStoreEvent['kind'], 'debug' | 'info' | 'warn' | 'error'>> = {
  'watch-lost': 'warn',
  'watch-resumed': 'info',
  'watch-compacted': 'info',
  'full': 'error',
  'writable': 'info',
  'txn-limit-detected': 'info',
  'read-lease-changed': 'debug',
  'read-lease-revoked': 'info',
}

function logStoreEvent(
  { kind, message, hint }: EtcdStoreEvent,
  log: RoleDeps['log'],
  fullGauge: { set(value: number): void },
): void {
  if (kind === 'full' || kind === 'writable') fullGauge.set(kind === 'full' ? 1 : 0)
  log[levels[kind]](message, hint === undefined ? {} : { remedy: hint })
}
