import { MusterError } from '../../lib/errors.js'
import type { Owner } from '../../lib/fs/lock-owner.js'

/** Another agent is using the directory. */
export const lockedError = (directory: string, owner: Owner): MusterError =>
  new MusterError('STORE_LOCKED', `the store in ${directory} is in use by process ${owner.pid}`, {
    hint: `stop that agent (pid ${owner.pid}) first, or give this one its own -data-dir`,
  })
