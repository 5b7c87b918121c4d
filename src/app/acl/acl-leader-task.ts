import { randomBytes, randomUUID } from 'node:crypto'
import fs from 'node:fs'
import { initializeAcls } from '../../acl/store/index.js'
import { initializeClusterKey, type Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { errorMessage } from '../../lib/errors.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { isSecondary, isSetupFile, type ConfigLoad, type Settings } from '../../config/index.js'
import { consulVersions } from '../../consul-version.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { Declarations } from '../../declared/index.js'

interface AclInitDeps {
  readonly settings: Settings
  /** The load at the start. */
  readonly load: Pick<ConfigLoad, 'settingOrigin' | 'diagnostics'>
  readonly catalog: Pick<Catalog, 'execute'>
  readonly clock: Clock
  readonly log: Logger
}

const retryDelayMs = 1000

/**
 * Creates or repairs the cluster key and the built-in ACL objects. Does nothing if ACLs are disabled. A secondary
 * datacenter gets only the cluster key, since it replicates the rest.
 */
export async function initializeServerAcls({ settings, load, catalog, clock }: AclInitDeps): Promise<void> {
  const { acl } = settings
  if (!acl.enabled) return
  await catalog.execute(initializeClusterKey(randomBytes(32).toString('base64url')))
  if (isSecondary(settings)) return
  const secret = acl.tokens.initialManagement
  const initial = secret !== '' && {
    initial: { accessor: randomUUID(), secret },
    onlyToBootstrap: isTokenRetained(load),
  }
  await catalog.execute(
    initializeAcls({ now: clock.now(), consul: consulVersions[settings.consulVersion], ...initial }),
    { reason: 'built in, or from acl.tokens.initial_management' },
  )
}

/** Whether the file that set `initial_management` was missing at the start, or is missing now. */
export function isTokenRetained({ settingOrigin, diagnostics }: AclInitDeps['load']): boolean {
  const file = settingOrigin('acl.tokens.master')?.file
  if (file === undefined || !isSetupFile(file)) return false
  return !fs.existsSync(file) || diagnostics.some(({ code, at }) => code === 'settings-retained' && at?.file === file)
}

/** Leader task that creates the built-in ACL objects. Declared ones may refer to them, so they are written after. */
export const startAclLeaderTask = (deps: AclInitDeps, declarations: Declarations): { close(): void } =>
  untilClosed(async closed => {
    await initializeWithRetry(deps, closed)
    if (closed.aborted) return
    declarations.setLeader(true)
    closed.addEventListener('abort', () => {
      declarations.setLeader(false)
    })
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
