import path from 'node:path'
import { ClusterKey } from '../../cluster/index.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { errorMessage } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import type { Settings } from '../../config/index.js'
import type { Logger } from '../../lib/telemetry/index.js'

const fileName = 'cluster-key'

/**
 * Opens the key with which this server authenticates to the other servers, starting from its persisted value. A server
 * that restarts on a new address needs the key before its catalog is loaded.
 */
export function openClusterKey({ server, dataDir, acl }: Settings, log: Logger): ClusterKey {
  const isKept = server && acl.enabled && dataDir !== ''
  const file = path.join(dataDir, fileName)
  return new ClusterKey(isKept ? (readSmallFile(file)?.trim() ?? '') : '', secret => {
    if (!isKept) return
    try {
      replaceFileSync(file, `${secret}\n`)
    } catch (error) {
      log.warn('failed to persist the cluster key', { file, error: errorMessage(error) })
    }
  })
}
