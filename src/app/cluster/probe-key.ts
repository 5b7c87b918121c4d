import { randomBytes } from 'node:crypto'
import path from 'node:path'
import { errorMessage } from '../../lib/errors.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import type { ClusterDeps } from './deps.js'

export const probeKeyFile = (dataDir: string): string => path.join(dataDir, 'probe-key')

/**
 * Returns the secret with which this agent responds to probes. It is persisted, because an agent that restarts during a
 * partition cannot give the servers a new one.
 */
export function openProbeKey({ settings: { dataDir }, log }: Pick<ClusterDeps, 'settings' | 'log'>): string {
  const created = randomBytes(32).toString('base64url')
  if (dataDir === '') return created
  const file = probeKeyFile(dataDir)
  const persisted = tryReadFile(file)?.trim() ?? ''
  if (/^[\w-]{43}$/.test(persisted)) return persisted
  try {
    writeOrRetry(file, () => {
      replaceFileSync(file, `${created}\n`)
    })
  } catch (error) {
    log.child('cluster').warn('failed to persist the probe key', { file, error: errorMessage(error) })
  }
  return created
}
