import { unwrittenAccess, type Catalog, type DeclaredAccessSource } from '../catalog/index.js'
import type { Clock } from '../common/clock.js'
import { untilEnded } from '../common/end-signal.js'
import { pause } from '../common/pause.js'
import { untilClosed } from '../common/until-closed.js'
import type { Logger } from '../telemetry/index.js'

/** What the files of a server declare, and where it can be seen whether that has been written. */
export interface UnwrittenAccessParts {
  readonly catalog: Pick<Catalog, 'aclOrigins' | 'whenLoaded'>
  readonly declared: DeclaredAccessSource
  readonly clock: Clock
  readonly log: Logger
}

/** How long the server that writes them has, in ms: its files may come a moment after those of this one. */
const graceMs = 10_000
/** How many places are named. */
const maxNamed = 3

/**
 * Warns where files of this server declare objects of access control that nobody writes. The one server that looks
 * after the cluster does that by its own files, so what only others have comes to nothing.
 */
export const tellUnwrittenAccess = ({ catalog, declared, clock, log }: UnwrittenAccessParts): { close(): void } =>
  untilClosed(async closed => {
    // It rejects when the agent closes before.
    await catalog.whenLoaded.catch(() => undefined)
    while (!closed.aborted) {
      const { changed, entries } = declared
      await pause(clock, graceMs, closed)
      const places = unwrittenAccess(catalog, entries).map(({ place }) => place)
      if (places.length > 0 && !closed.aborted)
        log.warn('ACL objects declared in the files of this server have not been applied', {
          at: places.slice(0, maxNamed).join(', '),
          count: places.length,
          hint: 'the leader applies only its own files: give all servers the same ACL files',
        })
      await Promise.race([changed, untilEnded(closed)])
    }
  })
