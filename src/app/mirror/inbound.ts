import type { Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import type { Settings } from '../../config/index.js'
import { stopMirroring, mirrorConsul, type ConsulApi } from '../../backup/consul/index.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { MirrorFailures } from '../problems/mirror-problems.js'
import { consulApiOf } from './consul-api.js'
import type { MirrorProtection } from './protection.js'

interface MirroringDeps {
  readonly settings: Settings
  readonly catalog: Catalog
  readonly protection: MirrorProtection
  readonly failures: MirrorFailures
  readonly beforeCopying: () => Promise<void>
  readonly onOwnCopies: (count: number) => void
  readonly clock: Clock
  readonly log: Logger
}

const retryDelayMs = 5000
/** The pause between protection checks as a multiple of their duration, since each lists the whole source. */
const checkPauseFactor = 50
/** Maximum number of keys, nodes or services listed in a log line. */
const maxListed = 5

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
  const mayCopy = await deps.protection.check(source, false, closed)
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
  { protection, failures, clock, log }: MirroringDeps,
  source: ConsulApi,
): { readonly close: () => void } =>
  untilClosed(async closed => {
    const dedupLog = new DeduplicatingLog(log, clock)
    await pause(clock, retryDelayMs, closed)
    while (!closed.aborted) {
      const startedAt = clock.monotonic()
      let delayMs = retryDelayMs
      try {
        await protection.check(source, true, closed)
        failures.succeeded('ACL check')
        delayMs = Math.max(delayMs, checkPauseFactor * (clock.monotonic() - startedAt))
      } catch (error) {
        if (!closed.aborted) reportError(failures, dedupLog, 'ACL check', error)
      }
      await pause(clock, delayMs, closed)
    }
  })

function mirror(
  { settings, catalog, failures, onOwnCopies, clock, log }: MirroringDeps,
  source: ConsulApi,
  closed: AbortSignal,
): Promise<void> {
  const { address, kvPrefixes, kvExclude } = settings.mirror
  const logs = new Map<string, DeduplicatingLog>()
  const logFor = (part: string): DeduplicatingLog => {
    const partLog = logs.get(part) ?? new DeduplicatingLog(log, clock)
    logs.set(part, partLog)
    return partLog
  }
  return mirrorConsul(
    {
      catalog,
      source,
      prefixes: kvPrefixes,
      excluded: kvExclude,
      clock,
      onOwnCopies: count => {
        if (!closed.aborted) onOwnCopies(count)
      },
      onCopied: (part, { objects, left }) => {
        logFor(part).reset()
        failures.succeeded(part)
        log.info('mirrored data from Consul', { address, part, objects, ownHere: left })
      },
      onError: (part, error) => {
        reportError(failures, logFor(part), part, error)
      },
      onHidden: (part, names) => {
        failures.hidden(part, names.length)
        const partLog = logFor(`hidden ${part}`)
        if (names.length === 0) partLog.reset()
        else
          partLog.log(
            'warn',
            'the mirror token cannot read all mirrored entries; leaving those entries unchanged',
            part,
            {
              part,
              count: names.length,
              names: names.slice(0, maxListed),
              hint: 'grant mirror.token read access to them, or remove them from Consul',
            },
          )
      },
      onLocked: keys => {
        log.error('newly mirrored keys are locked here; the same locks may have another holder in Consul', {
          keys: keys.slice(0, maxListed),
          count: keys.length,
        })
      },
    },
    closed,
  )
}

function reportError(failures: MirrorFailures, dedupLog: DeduplicatingLog, part: string, error: unknown): void {
  failures.failed(part, error)
  const reason = errorMessage(error)
  dedupLog.log('warn', 'failed to mirror Consul; retrying', reason, {
    part,
    error: reason,
    ...(error instanceof MusterError && error.hint !== undefined && { hint: error.hint }),
  })
}
