import { publishInitialToken } from '../../acl/store/index.js'
import type { Catalog } from '../../catalog/index.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { errorMessage } from '../../lib/errors.js'
import type { RoleDeps } from '../roles/role.js'

const retryDelayMs = 1000

/** Publishes the hash of this server's `initial_management` as soon as the cluster accepts writes. */
export function startPublishingInitialToken(
  { settings, nodeId, clock, log, closers }: RoleDeps,
  catalog: Catalog,
): void {
  const task = untilClosed(async closed => {
    while (!closed.aborted) {
      try {
        await catalog.whenLoaded
        await catalog.execute(publishInitialToken(nodeId, settings.acl.tokens.initialManagement))
        return
      } catch (error) {
        log.debug('failed to publish the hash of the management token; retrying', { error: errorMessage(error) })
        await pause(clock, retryDelayMs, closed)
      }
    }
  })
  closers.add('initial token', () => {
    task.close()
  })
}
