import type { MirrorDeps } from '../mirror/mirror.js'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { MirrorFailures } from './mirror-problems.js'

interface ReportDeps {
  readonly failures: MirrorFailures
  readonly clock: Clock
  readonly log: Logger
}

type MirrorReports = Pick<MirrorDeps, 'onCopied' | 'onError' | 'onHidden' | 'onInvalid' | 'onLocked'>

/** Maximum number of keys, nodes or services listed in a log line. */
const maxListed = 5

/** Turns the outcomes of the mirror's rounds into log lines and problems. */
export function mirrorReports({ failures, clock, log }: ReportDeps, address: string): MirrorReports {
  const logs = new Map<string, DeduplicatingLog>()
  const logFor = (part: string): DeduplicatingLog => {
    const partLog = logs.get(part) ?? new DeduplicatingLog(log, clock)
    logs.set(part, partLog)
    return partLog
  }
  return {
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
    onInvalid: entries => {
      const [first] = entries
      failures.invalid(entries.length)
      if (first === undefined) logFor('invalid').reset()
      else
        logFor('invalid').log('warn', 'not mirroring entries that are invalid in muster', first.name, {
          count: entries.length,
          entries: entries.slice(0, maxListed).map(({ name, reason }) => `${name}: ${reason}`),
        })
    },
    onLocked: keys => {
      log.error('newly mirrored keys are locked here; the same locks may have another holder in Consul', {
        keys: keys.slice(0, maxListed),
        count: keys.length,
      })
    },
  }
}

export function reportError(failures: MirrorFailures, dedupLog: DeduplicatingLog, part: string, error: unknown): void {
  failures.failed(part, error)
  const reason = errorMessage(error)
  dedupLog.log('warn', 'failed to mirror Consul; retrying', reason, {
    part,
    error: reason,
    ...(error instanceof MusterError && error.hint !== undefined && { hint: error.hint }),
  })
}
