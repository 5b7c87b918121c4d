import { randomBytes, randomUUID } from 'node:crypto'
import { reconcileDeclaredAcls, initializeAcls } from '../../acl/store/index.js'
import { initializeClusterKey, type Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { isSecondary, type Settings } from '../../config/index.js'
import { consulVersions } from '../../consul-version.js'
import { assertSelector } from '../../acl/auth/index.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { logFields, readSecretFile, type DeclaredAccessFiles } from './declared-access.js'

interface AclInitDeps {
  readonly settings: Settings
  readonly catalog: Pick<Catalog, 'execute'>
  readonly clock: Clock
  readonly log: Logger
}

const retryDelayMs = 1000

/**
 * Creates or repairs the cluster key and the built-in ACL objects. Does nothing if ACLs are disabled. A secondary
 * datacenter gets only the cluster key, since it replicates the rest.
 */
export async function initializeServerAcls({ settings, catalog, clock }: AclInitDeps): Promise<void> {
  const { acl } = settings
  if (!acl.enabled) return
  await catalog.execute(initializeClusterKey(randomBytes(32).toString('base64url')))
  if (isSecondary(settings)) return
  const secret = acl.tokens.initialManagement
  const initial = secret !== '' && { initial: { accessor: randomUUID(), secret } }
  await catalog.execute(
    initializeAcls({ now: clock.now(), consul: consulVersions[settings.consulVersion], ...initial }),
  )
}

export interface AclLeaderTaskDeps extends AclInitDeps {
  readonly catalog: Catalog
  readonly declared: DeclaredAccessFiles
  readonly nodeId: string
}

/**
 * Leader task that creates the built-in ACL objects, then keeps the declared ones in sync with the config files until
 * closed.
 */
export const startAclLeaderTask = (deps: AclLeaderTaskDeps): { close(): void } =>
  untilClosed(async closed => {
    if (!deps.settings.acl.enabled) return
    await initializeWithRetry(deps, closed)
    const dedupLog = new DeduplicatingLog(deps.log, deps.clock)
    await reconcileDeclaredAcls(
      {
        catalog: deps.catalog,
        source: deps.declared,
        server: deps.nodeId,
        clock: deps.clock,
        assertSelector,
        secretOf: ({ secretFile }) => readSecretFile(secretFile),
        onDone: (action, object, location) => {
          deps.log.info(`an ACL object was ${action} to match the config files`, logFields(object, location))
        },
        onError: (object, location, error) => {
          const [reason, hint] = [errorMessage(error), error instanceof MusterError ? error.hint : undefined]
          dedupLog.log('error', 'an ACL object does not match its config file', `${location} ${reason}`, {
            ...logFields(object, location),
            error: reason,
            ...(hint !== undefined && { hint }),
          })
        },
      },
      closed,
    )
  })

/** Retries creating the built-in ACL objects until it succeeds or `closed` aborts. */
async function initializeWithRetry(deps: AclInitDeps, closed: AbortSignal): Promise<void> {
  while (!closed.aborted) {
    try {
      await initializeServerAcls(deps)
      return
    } catch (error) {
      deps.log.warn('failed to write the built-in ACL objects', { error: errorMessage(error) })
      await pause(deps.clock, retryDelayMs, closed)
    }
  }
}
