import { MusterError, errorMessage } from '../../../lib/errors.js'
import { isDiskFailure, writeRemedy } from '../../../lib/fs/failed-writes.js'
import type { Clock } from '../../../lib/async/clock.js'
import { DeduplicatingLog, type Logger } from '../../../lib/telemetry/index.js'
import type { LifecycleReport, StartFailure } from './state-machine/actions.js'
import type { EtcdFailure } from './types.js'
import { lineText, type EtcdLine } from './logs/log-line.js'

/** Number of etcd log lines included in a crash report. */
const maxReportedLines = 10

/** Logs the lifecycle events of the agent's etcd. */
export class LifecycleLog {
  /** Why etcd last exited on its own or could not be started. */
  lastFailure: EtcdFailure | undefined
  readonly #log: Logger
  readonly #failures: DeduplicatingLog

  constructor(log: Logger, clock: Clock) {
    this.#log = log
    this.#failures = new DeduplicatingLog(log, clock)
  }

  report(report: LifecycleReport): void {
    switch (report.what) {
      case 'stopping-leftover':
        this.#log.info(
          'stopping the etcd process started by a previous agent because it does not match the current configuration',
          {
            pid: report.pid,
          },
        )
        return
      case 'removed':
        // The removal may be intended; if not, the agent logs a warning elsewhere.
        this.#log.info('etcd exited because it was removed from its cluster')
        return
      case 'exited-permanently': {
        const { reason, hint } = report.cause
        this.lastFailure = report.cause
        this.#log.error('etcd exited and will not be restarted', { reason, hint, lines: lastLines(report.lines) })
        return
      }
      case 'crashed': {
        const { cause, delayMs } = report
        this.lastFailure = cause
        this.#failures.log('error', 'etcd exited; restarting', `${cause.reason} ${delayMs}`, {
          reason: cause.reason,
          ...(cause.hint !== undefined && { hint: cause.hint }),
          after: delayMs / 1000,
          lines: lastLines(report.lines),
        })
        return
      }
      case 'relaunch-failed': {
        const reason = errorMessage(report.error)
        const hint = hintOf(report.error)
        this.lastFailure = { reason, hint }
        // The message of a disk's error may name another temporary file each time.
        const key = isDiskFailure(report.error) ? 'disk' : reason
        this.#failures.log('error', 'etcd cannot be started', key, { reason, ...(hint !== undefined && { hint }) })
      }
    }
  }
}

function hintOf(error: unknown): string | undefined {
  if (error instanceof MusterError) return error.hint
  return isDiskFailure(error) ? `${writeRemedy(error)}; etcd restarts automatically` : undefined
}

/** Returns the error of the disk, if that is why etcd has exited or cannot start. */
export function diskErrorOf(report: LifecycleReport): unknown {
  if (report.what === 'relaunch-failed') return isDiskFailure(report.error) ? report.error : undefined
  if (report.what !== 'crashed' || report.cause.machineFailure !== 'disk') return undefined
  const { reason, hint } = report.cause
  return new MusterError('ETCD_FAILED', reason, { ...(hint !== undefined && { hint }) })
}

/** Returns the error with which a failed `start` call rejects. */
export function startError(failure: StartFailure, directory: string): unknown {
  switch (failure.why) {
    case 'error':
      return failure.error
    case 'stopped':
      return new MusterError('ETCD_FAILED', 'etcd failed to start: it was stopped')
    case 'exited': {
      const { kind, reason, hint } = failure.cause
      return new MusterError(kind === 'removed' ? 'ETCD_REMOVED' : 'ETCD_FAILED', `etcd failed to start: ${reason}`, {
        hint: hint ?? `see its log in ${directory}/etcd.log`,
      })
    }
  }
}

const lastLines = (lines: readonly EtcdLine[]): readonly string[] =>
  lines.slice(-maxReportedLines).map(line => lineText(line).slice(0, 300))
