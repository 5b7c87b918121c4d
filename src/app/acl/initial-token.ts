import { randomUUID } from 'node:crypto'
import { deleteReplacedTokens, publishInitialToken, replacedTokens } from '../../acl/store/index.js'
import type { Catalog } from '../../catalog/index.js'
import { isSecondary, type ConfigLoad, type Settings } from '../../config/index.js'
import { consulVersions } from '../../consul-version.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { Closers } from '../startup/closers.js'
import { isTokenRetained } from './acl-leader-task.js'

interface InitialTokenDeps {
  readonly settings: Settings
  /** The load at the start. */
  readonly load: Pick<ConfigLoad, 'settingOrigin' | 'diagnostics'>
  readonly nodeId: string
  readonly clock: Clock
  readonly log: Logger
  readonly closers: Closers
}

const pollIntervalMs = 1000

const cause = { reason: 'acl.tokens.initial_management has changed' }

/**
 * Publishes the hash of this server's `initial_management` as soon as the cluster accepts writes. From then on, deletes
 * the tokens of the setting's earlier values.
 */
export function startInitialTokenTask(deps: InitialTokenDeps, catalog: Catalog): void {
  const { nodeId, clock, log, closers } = deps
  const task = untilClosed(async closed => {
    let isPublished = false
    while (!closed.aborted) {
      try {
        await catalog.whenLoaded
        if (!isPublished) await publish(deps, catalog)
        isPublished = true
        if (catalog.initialTokens.get(nodeId)?.replaced === undefined) return
        await deleteReplaced(deps, catalog)
      } catch (error) {
        log.debug('failed to apply initial_management; retrying', { error: errorMessage(error) })
      }
      await pause(clock, pollIntervalMs, closed)
    }
  })
  closers.own('initial token', task)
}

async function publish({ settings, load, nodeId, clock }: InitialTokenDeps, catalog: Catalog): Promise<void> {
  // A retained value takes effect when the operator removes another one, which must revoke nothing.
  const replacement =
    isSecondary(settings) || isTokenRetained(load)
      ? undefined
      : { accessor: randomUUID(), consul: consulVersions[settings.consulVersion], now: clock.now() }
  await catalog.execute(publishInitialToken(nodeId, settings.acl.tokens.initialManagement, replacement), cause)
}

async function deleteReplaced({ settings, nodeId, log }: InitialTokenDeps, catalog: Catalog): Promise<void> {
  const secret = settings.acl.tokens.initialManagement
  if (isSecondary(settings) || replacedTokens(catalog, nodeId, secret).length === 0) return
  const { result } = await catalog.execute(deleteReplacedTokens(nodeId, secret), cause)
  for (const accessor of result)
    log.child('acl').info('deleted the token of a previous value of initial_management', { accessor })
}
