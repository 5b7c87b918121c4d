import { reserveOf, spaceOf, usedBytes, type EtcdSpace } from '../../store/etcd/supervisor/index.js'
import { etcdFullError, missingInEtcd, WriteQuota, type EtcdStatus } from '../../store/index.js'
import { quotaProblems } from '../problems/server-problems.js'
import type { RoleDeps } from './role.js'

export interface EtcdQuota {
  readonly space: EtcdSpace
  readonly writes: WriteQuota
  readonly onStatus: (status: EtcdStatus) => void
}

/** Applies `store.etcd.quota` to the etcd that this server runs, and reports how much of it is used. */
export function openEtcdQuota({ settings, metrics, problems, log }: RoleDeps): EtcdQuota {
  const space = spaceOf(settings.etcd.quotaBytes)
  const writes = new WriteQuota({
    reserve: reserveOf(space),
    error: etcdFullError,
    missingFor: replacement => missingInEtcd(replacement, space.quota),
  })
  const storeLog = log.child('store')
  let used: number | undefined
  metrics.gauge('etcd.size_bytes', 'Bytes of its quota that the local etcd uses', () => used ?? Number.NaN)
  metrics.gauge('etcd.quota_bytes', 'Quota of the local etcd in bytes (store.etcd.quota)', () => space.quota)
  problems.add(quotaProblems(() => used, space.quota))
  const onStatus = (status: EtcdStatus): void => {
    const wasExhausted = (used ?? 0) >= space.quota
    used = usedBytes(space, status)
    writes.sample(space.quota - used)
    if (writes.isExhausted === wasExhausted) return
    if (wasExhausted) storeLog.info('etcd is below its quota again; accepting all writes')
    else
      storeLog.error("etcd has reached its quota; rejecting applications' writes", {
        remedy: 'delete unused keys, or raise store.etcd.quota on all servers and restart them one at a time',
      })
  }
  return { space, writes, onStatus }
}
