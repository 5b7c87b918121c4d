import type { Catalog } from '../catalog/index.js'
import type { Clock } from '../lib/async/clock.js'
import { MusterError, errorMessage } from '../lib/errors.js'
import { pause } from '../lib/async/pause.js'
import { untilClosed } from '../lib/async/until-closed.js'
import type { Settings } from '../config/index.js'
import { endMirroring, mirrorConsul } from '../backup/consul/index.js'
import { DeduplicatingLog, type Logger } from '../lib/telemetry/index.js'
import { readTlsFiles } from '../lib/tls/index.js'

interface MirroringDeps {
  readonly settings: Settings
  readonly catalog: Catalog
  readonly clock: Clock
  readonly log: Logger
}

/** Retry delay in milliseconds. */
const retryAfter = 5000
/** Maximum number of keys, nodes or services listed in a log line. */
const maxNamed = 5

/** Leader task that mirrors the configured Consul cluster. If none is configured, it ends any previous mirroring. */
export const startMirroring = (deps: MirroringDeps): { close(): void } =>
  untilClosed(async closed => {
    const { catalog, clock, log, settings } = deps
    const repeats = new DeduplicatingLog(log, clock)
    while (!closed.aborted) {
      try {
        if (settings.mirror.address === '') {
          await endMirroring(catalog)
          return
        }
        await mirror(deps, closed)
      } catch (error) {
        if (closed.aborted) return
        logMirrorError(repeats, 'catalog', error)
        await pause(clock, retryAfter, closed)
      }
    }
  })

function mirror({ settings, catalog, clock, log }: MirroringDeps, closed: AbortSignal): Promise<void> {
  const { address, token, caFile, kvPrefixes } = settings.mirror
  const caCert = readTlsFiles({ caFile, caPath: '', certFile: '', keyFile: '' }).ca?.join('') ?? ''
  const repeats = new Map<string, DeduplicatingLog>()
  const repeatsOf = (part: string): DeduplicatingLog => {
    const told = repeats.get(part) ?? new DeduplicatingLog(log, clock)
    repeats.set(part, told)
    return told
  }
  return mirrorConsul(
    {
      catalog,
      source: { address, token, caCert },
      prefixes: kvPrefixes,
      clock,
      onCopied: (part, { objects, left }) => {
        repeatsOf(part).over()
        log.info('mirrored data from Consul', { address, part, objects, ownHere: left })
      },
      onFault: (part, error) => {
        logMirrorError(repeatsOf(part), part, error)
      },
      onHidden: (part, names) => {
        const told = repeatsOf(`hidden ${part}`)
        if (names.length === 0) told.over()
        else
          told.tell(
            'warn',
            'the mirror token cannot read all mirrored entries; leaving those entries unchanged',
            part,
            {
              part,
              count: names.length,
              names: names.slice(0, maxNamed),
              hint: 'grant mirror.token read access to them, or remove them from Consul',
            },
          )
      },
      onLocked: keys => {
        log.error('newly mirrored keys are locked here; the same locks may have another holder in Consul', {
          keys: keys.slice(0, maxNamed),
          count: keys.length,
        })
      },
    },
    closed,
  )
}

function logMirrorError(repeats: DeduplicatingLog, part: string, error: unknown): void {
  const reason = errorMessage(error)
  repeats.tell('warn', 'failed to mirror Consul; retrying', reason, {
    part,
    error: reason,
    ...(error instanceof MusterError && error.hint !== undefined && { hint: error.hint }),
  })
}
