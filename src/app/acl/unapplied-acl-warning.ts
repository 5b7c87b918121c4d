import { unwrittenAclEntries, type DeclaredAclSource } from '../../acl/store/index.js'
import type { Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { untilAborted } from '../../lib/async/light-signal.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { ProblemList } from '../problems/problem-list.js'

export interface UnappliedAclDeps {
  readonly catalog: Pick<Catalog, 'aclOrigins' | 'whenLoaded'>
  readonly declared: DeclaredAclSource
  readonly clock: Clock
  readonly log: Logger
  readonly problems: Pick<ProblemList, 'add'>
}

/** Grace period for the leader, whose files may be updated slightly later than this server's. */
const graceMs = 10_000
/** Maximum number of file locations in the warning. */
const maxListed = 3
const hint = 'the leader applies only its own files: give all servers the same ACL files'

/**
 * Warns about ACL objects that this server's files declare but that are not in the catalog. The leader writes them from
 * its own files only, so declarations on other servers alone have no effect.
 */
export const warnAboutUnappliedAcls = ({
  catalog,
  declared,
  clock,
  log,
  problems,
}: UnappliedAclDeps): { close(): void } =>
  untilClosed(async closed => {
    let overdue: DeclaredAclSource['entries'] = []
    problems.add(({ authorizer }) =>
      unwrittenAclEntries(catalog, overdue).map(({ location }) => ({
        code: 'acl-unapplied',
        subject: authorizer.allows('acl', 'read') ? location : 'acl.declared',
        cause: 'a declared ACL object is not in the catalog',
        remedy: `${hint}; the leader's log says if it rejects the object`,
      })),
    )
    // Rejects if the agent closes first.
    await catalog.whenLoaded.catch(() => undefined)
    while (!closed.aborted) {
      const { changed, entries } = declared
      overdue = []
      await pause(clock, graceMs, closed)
      overdue = entries
      const locations = unwrittenAclEntries(catalog, entries).map(({ location }) => location)
      if (locations.length > 0 && !closed.aborted)
        log.warn('ACL objects declared in the files of this server have not been applied', {
          at: locations.slice(0, maxListed).join(', '),
          count: locations.length,
          hint,
        })
      await Promise.race([changed, untilAborted(closed)])
    }
  })
