import { maskExpanded, type ConfigLoad, type DeclaredChange, type Diagnostic } from '../../../config/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import type { Logger, Metrics } from '../../../lib/telemetry/index.js'
import type { AutomaticReload, ReloadReport, ReloadSummary } from '../../api.js'
import { FileLog } from './file-log.js'
import { diagnosticIdentity, FirstSeenTracker, pendingRestartIdentity } from './first-seen.js'
import type { SettingsUpdate } from './live-settings.js'
import { RecentReloads } from './recent-reloads.js'
import { ReloadLog, type LoadTotals, filesWithErrors } from './reload-log.js'

/** What applying a load has done. */
export interface AppliedLoad extends Pick<ReloadReport, 'cause' | 'at' | 'took'> {
  readonly load: ConfigLoad
  readonly changes: readonly DeclaredChange[]
  readonly update: SettingsUpdate
  /** Those of the files that the settings refer to. */
  readonly otherDiagnostics: readonly Diagnostic[]
}

interface ReloadReportsDependencies {
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

/** Numbers the reloads, retains their reports, and writes their logs and metrics. */
export class ReloadReports {
  readonly #log: ReloadLog
  readonly #fileLog: FileLog
  readonly #recent: RecentReloads
  readonly #diagnostics = new FirstSeenTracker(diagnosticIdentity)
  readonly #restarts = new FirstSeenTracker(pendingRestartIdentity)
  /** Monotonic, so that a clock that is set back does not silence the alert on the age of errors. */
  readonly #errors = new FirstSeenTracker(diagnosticIdentity)
  #errorTimes: readonly number[] = []
  readonly #clock: Clock
  #last: ReloadReport

  constructor(initial: AppliedLoad, { clock, log, metrics }: ReloadReportsDependencies) {
    this.#clock = clock
    this.#log = new ReloadLog(log, metrics, clock)
    this.#fileLog = new FileLog(log, clock)
    this.#recent = new RecentReloads(clock)
    this.#last = this.#reportOf(1, initial)
    this.#recent.add(this.#last)
    metrics.gauge(
      'reload.broken_files',
      'Configuration files that contain an error',
      () => filesWithErrors(this.#last.diagnostics).size,
    )
    metrics.gauge('reload.oldest_error_seconds', 'Age of the oldest unresolved configuration error', () =>
      Math.max(0, ...this.#errorTimes.map(since => (clock.monotonic() - since) / 1000)),
    )
  }

  get last(): ReloadReport {
    return this.#last
  }
  /** Recent reloads, newest first. */
  get recent(): readonly ReloadSummary[] {
    return this.#recent.summaries
  }
  get automatic(): readonly AutomaticReload[] {
    return this.#recent.automatic
  }

  /** Logs the initial load, once it is applied. */
  logStart(changes: readonly DeclaredChange[]): void {
    this.#fileLog.record({ ...this.#last, changes })
    this.#log.record(this.#last, totalsOf(this.#last))
  }

  add(applied: AppliedLoad): ReloadReport {
    const report = this.#reportOf(this.#last.number + 1, applied)
    this.#last = report
    this.#recent.add(report)
    this.#fileLog.record(report)
    this.#log.record(report, totalsOf(report))
    return report
  }

  close(): void {
    this.#fileLog.close()
    this.#log.close()
  }

  #reportOf(number: number, { cause, at, took, load, changes, update, otherDiagnostics }: AppliedLoad): ReloadReport {
    const diagnostics = [...load.diagnostics, ...maskExpanded(otherDiagnostics, load.secrets)]
    const errors = diagnostics.filter(({ severity }) => severity === 'error')
    this.#errorTimes = this.#errors.track(errors, this.#clock.monotonic()).flatMap(({ since }) => since ?? [])
    return {
      number,
      cause,
      at,
      took,
      outcome: load.settingsRejected ? 'refused' : errors.length > 0 ? 'partly' : 'applied',
      changes,
      settings: update.live,
      needsRestart: this.#restarts.track(update.needsRestart, at),
      diagnostics: this.#diagnostics.track(diagnostics, at),
      files: load.files,
      removalsWait: load.waiting,
      isDelayed: load.isDelayed,
    }
  }
}

const totalsOf = ({ files }: ReloadReport): LoadTotals => ({
  files,
  services: files.reduce((sum, { services }) => sum + services, 0),
  checks: files.reduce((sum, { checks }) => sum + checks, 0),
})
