import type { CatalogReads } from '../catalog/index.js'
import { MusterError } from '../lib/errors.js'
import { isBefore04 } from './before-0-4.js'

/**
 * As the leader, a server of 0.3.0 or earlier would overwrite the keys of an excluded prefix, and let exported copies
 * freeze.
 * @throws MusterError MIRROR_OLDER_SERVER
 */
export function assertNoOneWayMirror({ members }: Pick<CatalogReads, 'members'>): void {
  const older = members.servers().find(({ info, state }) => state !== 'left' && isBefore04(info.build))
  if (older !== undefined)
    throw new MusterError('MIRROR_OLDER_SERVER', `a server still runs muster ${older.info.build}`, {
      hint: 'mirror.export and mirror.kv_exclude take effect once all servers run 0.4.0 or later',
    })
}
