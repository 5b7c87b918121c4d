import fs from 'node:fs'
import path from 'node:path'
import { errorMessage } from '../../lib/errors.js'
import { removeFileSync, replaceFileSync } from '../../lib/fs/durable-files.js'
import type { RoleDeps } from './role.js'

export interface DamageMark {
  /** Whether a majority of the servers has other data than this one. It holds until the agent restarts. */
  readonly isDamaged: boolean
  /** Records a new result, and restarts the agent in the role that the result requires. */
  update(isDamaged: boolean): void
}

/** The mark is a file within etcd's data, so that it is moved aside together with the damaged copy. */
export function openDamageMark({ settings, history, restart, log }: RoleDeps): DamageMark {
  const file = path.join(settings.dataDir, 'etcd', 'data', 'member', 'damaged')
  const wasDamaged = history.isDamaged ?? fs.existsSync(file)
  return {
    isDamaged: wasDamaged,
    update: isDamaged => {
      if (isDamaged === wasDamaged) return
      if (isDamaged) log.error("this server's etcd data is damaged; restarting to forward requests to other servers")
      else log.info("this server's etcd data equals that of the majority; restarting to serve it")
      history.isDamaged = isDamaged
      try {
        if (isDamaged) replaceFileSync(file, '')
        else removeFileSync(file)
      } catch (error) {
        log.warn('failed to persist whether the etcd data is damaged', { file, error: errorMessage(error) })
      }
      restart()
    },
  }
}
