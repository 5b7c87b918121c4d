import { publishInitialToken } from '../../acl/store/index.js'
import type { Catalog } from '../../catalog/index.js'
import type { Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { Closers } from '../startup/closers.js'

interface InitialTokenDeps {
  readonly settings: Settings
  readonly nodeId: string
  readonly clock: Clock
  readonly log: Logger
  readonly closers: Closers
}

const retryDelayMs = 1000

/** Publishes the hash of this server's `initial_management` as soon as the cluster accepts writes. */
export function startPublishingInitialToken(
  { settings, nodeId, clock, log, closers }: InitialTokenDeps,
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
