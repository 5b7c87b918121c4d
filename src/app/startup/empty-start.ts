import fs from 'node:fs'
import path from 'node:path'
import { openFormationRecord } from '../../cluster/index.js'
import type { Settings } from '../../config/index.js'
import { MusterError } from '../../lib/errors.js'
import { removeFileSync } from '../../lib/fs/durable-files.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { hasEtcdData } from '../../store/etcd/supervisor/index.js'
import { emptyClusterSteps, emptyStartFile, emptyStartSteps } from '../../store/index.js'
import { storedDataOf } from './role-file.js'

/** What a server remembers of its cluster. A new cluster must inherit none of it. */
const clusterFiles = ['servers.json', 'cluster-id', 'cluster-key']

/**
 * Prevents a server that has had data from starting with an empty catalog, unless the operator has requested that.
 * @throws MusterError DATA_LOST if the server knows no other server from which it could get the data
 */
export function guardEmptyStart({ engine, dataDir, cluster }: Settings, log: Logger): void {
  if (engine !== 'lmdb' && engine !== 'etcd') return
  const stored = storedDataOf(dataDir)
  if (fs.existsSync(emptyStartFile(dataDir))) {
    if (!hasEtcdData(path.join(dataDir, 'etcd')))
      for (const name of clusterFiles) removeFileSync(path.join(dataDir, name))
    removeFileSync(emptyStartFile(dataDir))
    if (stored === 'none') log.warn('starting without the previous data, as requested by start-empty')
    else log.warn('deleted start-empty; the catalog that is in the data directory is retained')
    return
  }
  if (stored === 'here' || stored === 'none') return
  const hasJoinTargets = engine === 'etcd' && cluster.retryJoin.length + cluster.startJoin.length > 0
  if (stored === 'lost' && !hasJoinTargets)
    throw new MusterError(
      'DATA_LOST',
      `this server has had data, but ${path.resolve(dataDir)} has no catalog in store/ or etcd/ that it can use`,
      {
        hint: `put that directory back. If other servers have the data, start this one with -server and -retry-join=ADDRESS in place of bootstrap. If the data is lost, ${emptyStartSteps(dataDir)}`,
      },
    )
  openFormationRecord(dataDir).set({ cluster: undefined, removed: true, bootstrap: {} })
  log.warn('this server has had data but has none now, so it only joins a cluster that exists', {
    remedy: emptyClusterSteps(dataDir),
  })
}
