import type { Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import type { Settings } from '../../config/index.js'
import { stopMirroring, mirrorConsul } from '../mirror/mirror.js'
import type { ConsulApi } from '../mirror/consul-client.js'
import type { ConsulCache } from '../cache/consul-cache.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { MirrorFailures } from './mirror-problems.js'
import { consulApiOf } from './consul-api.js'
import type { MirrorProtection } from './protection.js'
import type { SyncLag } from '../../lib/async/sync-lag.js'
import { mirrorReports, reportError } from './reports.js'

interface MirroringDeps {
  readonly settings: Settings
  readonly catalog: Catalog
  readonly cache: ConsulCache
  readonly protection: MirrorProtection
  readonly failures: MirrorFailures
  readonly beforeCopying: () => Promise<void>
  readonly onStarted: (lags: readonly SyncLag[]) => void
  readonly onOwnCopies: (count: number) => void
  readonly clock: Clock
  readonly log: Logger
}

const retryDelayMs = 5000
/** The pause between protection checks as a multiple of their duration, since each authorizes every name. */
const checkPauseFactor = 50

/** Mirrors the configured Consul cluster. If none is configured, it ends any previous mirroring. */
export const startMirroring = (deps: MirroringDeps): { close(): void } =>
  untilClosed(async closed => {
    const { catalog, clock, log, settings, protection, failures } = deps
    closed.addEventListener('abort', () => {
      protection.clear()
      failures.clear()
    })
    const dedupLog = new DeduplicatingLog(log, clock)
    while (!closed.aborted) {
      try {
        if (settings.mirror.address === '') {
          await stopMirroring(catalog)
          return
        }
        await mirrorIfProtected(deps, closed)
      } catch (error) {
        if (closed.aborted) return
        reportError(failures, dedupLog, 'catalog', error)
      }
      await pause(clock, retryDelayMs, closed)
    }
  })

async function mirrorIfProtected(deps: MirroringDeps, closed: AbortSignal): Promise<void> {
  const source = consulApiOf(deps.settings.mirror)
  const mayCopy = await deps.protection.check({ source, cache: deps.cache }, false, closed)
  deps.failures.clear()
  if (!mayCopy) return
  await deps.beforeCopying()
  const monitor = monitorProtection(deps, source)
  closed.addEventListener('abort', monitor.close)
  try {
    await mirror(deps, source, closed)
  } finally {
    closed.removeEventListener('abort', monitor.close)
    monitor.close()
  }
}

/** Repeats the check while the mirror runs, because the ACLs of either cluster may change. */
const monitorProtection = (
  { protection, cache, failures, clock, log }: MirroringDeps,
  source: ConsulApi,
): { readonly close: () => void } =>
  untilClosed(async closed => {
    const dedupLog = new DeduplicatingLog(log, clock)
    await pause(clock, retryDelayMs, closed)
    while (!closed.aborted) {
      const startedAt = clock.monotonic()
      let delayMs = retryDelayMs
      try {
        await protection.check({ source, cache }, true, closed)
        failures.succeeded('ACL check')
        delayMs = Math.max(delayMs, checkPauseFactor * (clock.monotonic() - startedAt))
      } catch (error) {
        if (!closed.aborted) reportError(failures, dedupLog, 'ACL check', error)
      }
      await pause(clock, delayMs, closed)
    }
  })

function mirror(deps: MirroringDeps, source: ConsulApi, closed: AbortSignal): Promise<void> {
  const { address, kvPrefixes: prefixes, kvExclude: excluded } = deps.settings.mirror
  const onOwnCopies = (count: number): void => {
    if (!closed.aborted) deps.onOwnCopies(count)
  }
  const { catalog, cache, clock, onStarted } = deps
  const reports = mirrorReports(deps, address)
  return mirrorConsul({ catalog, source, cache, clock, prefixes, excluded, onStarted, onOwnCopies, ...reports }, closed)
}
