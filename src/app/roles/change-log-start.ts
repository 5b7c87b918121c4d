import fs from 'node:fs'
import path from 'node:path'
import { isSingleServer } from '../../config/index.js'
import { errorMessage } from '../../lib/errors.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { storeFolder } from '../startup/data-dir.js'
import { singleServerMark } from '../startup/stored-data.js'
import type { RoleDeps } from './role.js'

/**
 * Returns the time from which the files of the change log describe the catalog that this server uses now. What it has
 * recorded as a single server counts only if the cluster has imported that catalog. Call it at the start, and again
 * once the catalog is loaded.
 */
export function changeLogStart({ settings, clock, log }: Pick<RoleDeps, 'settings' | 'clock' | 'log'>): number {
  const file = path.join(settings.dataDir, singleServerMark.file)
  const store = path.join(settings.dataDir, storeFolder)
  const isImported = !fs.existsSync(store) && fs.existsSync(`${store}.imported`)
  let start = 0
  try {
    const stored = readSmallFile(file)?.trim() ?? '0'
    if (!isSingleServer(settings) && !isImported)
      start = stored === singleServerMark.text ? Math.ceil(clock.now()) : Number(stored) || 0
    const next = isSingleServer(settings) ? singleServerMark.text : String(start)
    if (next !== stored)
      writeOrRetry(file, () => {
        replaceFileSync(file, `${next}\n`)
      })
  } catch (error) {
    log.warn('failed to persist where the change log starts', { file, error: errorMessage(error) })
  }
  return start
}
