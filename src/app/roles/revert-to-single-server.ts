import fs from 'node:fs'
import path from 'node:path'
import { isBootstrapping } from '../../cluster/index.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { removeFileSync } from '../../lib/fs/durable-files.js'
import { discardEtcdData, hasEtcdData } from '../../store/etcd/supervisor/index.js'
import { storeFolder } from '../startup/data-dir.js'
import { moveMarker } from '../startup/role-file.js'
import type { ProcessDeps } from './role.js'

export type RevertDeps = Pick<ProcessDeps, 'config' | 'logs' | 'moveFailures'>

/**
 * Abandons a move to etcd, so that the agent's next start serves the LMDB store again. Returns false if etcd may have
 * accepted a client's write or a second member, or if the settings require a cluster. No etcd may be running.
 */
export function revertToSingleServer({ config, logs, moveFailures }: RevertDeps, error: unknown): boolean {
  const { dataDir, engine } = config.settings
  const log = logs.root.child('cluster')
  try {
    if (engine !== 'etcd' || !fs.existsSync(path.join(dataDir, storeFolder)) || !isBootstrapping(dataDir)) return false
    if (config.preview({ etcd: false, role: 'server' }).settings?.engine !== 'lmdb') return false
    const etcd = path.resolve(dataDir, 'etcd')
    if (hasEtcdData(etcd)) discardEtcdData(etcd)
    removeFileSync(moveMarker(dataDir))
  } catch (cause) {
    log.error('cannot go back to being a single server', { error: errorMessage(cause) })
    return false
  }
  const { cause, remedy } = moveFailures.reverted(error)
  log.error('the move to etcd failed; restarting as a single server', { error: cause, remedy })
  return true
}

/** Whether an error at startup concerns only a server with etcd. ETCD_LOCKED means that another agent is running. */
export const isClusterOnlyError = (error: unknown): boolean =>
  error instanceof MusterError && /^ETCD_|^CLUSTER_RECOVERY_FILE$/.test(error.code) && error.code !== 'ETCD_LOCKED'
