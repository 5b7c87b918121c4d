import type { Logger } from '../../lib/telemetry/index.js'
import type { Correction } from './compare.js'
import { entryName, type SyncEntry } from './denial-log.js'

/** Maximum corrections logged individually per full sync. The rest are counted. */
const loggedCorrections = 50

export const isLocalChange = (
  { kind, id }: SyncEntry,
  services: ReadonlySet<string>,
  checks: ReadonlySet<string>,
): boolean => (kind === 'service' ? services.has(id) : checks.has(id))

/** Returns the number of reported corrections. During the first sync, additions are expected and are left out. */
export function logCorrections(log: Logger, corrections: readonly Correction[], isFirstSync: boolean): number {
  const reported = isFirstSync
    ? corrections.filter(({ reason }) => reason === 'registered by someone else')
    : corrections
  for (const correction of reported.slice(0, loggedCorrections)) {
    const entry = entryName(correction.entry)
    if (isFirstSync) log.info('removed an entry of this node that is not declared any more', { entry })
    else log.warn('corrected an entry of this node in the catalog', { ...correction, entry })
  }
  if (reported.length > loggedCorrections)
    log.warn('corrected more entries of this node in the catalog', { count: reported.length - loggedCorrections })
  return reported.length
}
