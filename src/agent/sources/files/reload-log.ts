import type { Diagnostic, LoadedFile, Origin } from '../../../config/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import { BurstLog, type Counter, type Gauge, type Logger, type Metrics } from '../../../lib/telemetry/index.js'
import { orNone } from '../../../lib/text/or-none.js'
import type { ReloadReport } from '../../api.js'
import { diagnosticIdentity, pendingRestartIdentity } from './first-seen.js'

/** Totals of a load that its report does not include. */
export interface LoadTotals {
  readonly services: number
  readonly checks: number
  readonly files: readonly Pick<LoadedFile, 'path'>[]
}

/**
 * Logs a summary and the diagnostics of each reload, and updates the reload metrics. A diagnostic is logged when it
 * appears and when it is resolved. Errors are logged again on every explicitly requested reload.
 */
export class ReloadLog {
  readonly #log: Logger
  /** Separate, so that many warnings never hide an error. */
  readonly #bursts: Readonly<Record<Diagnostic['severity'] | 'resolved', BurstLog>>
  readonly #failures: Counter
  readonly #olderConfig: Gauge
  /** Diagnostics of the last load, by {@link diagnosticIdentity}. */
  #known: ReadonlyMap<string, Diagnostic> = new Map()
  /** Settings that needed a restart (with their new values) and files with pending removals, as of the last load. */
  #pending: ReadonlySet<string> = new Set()

  constructor(log: Logger, metrics: Metrics, clock: Clock) {
    this.#log = log
    this.#bursts = {
      error: new BurstLog(log, clock, { level: 'error', summary: 'more configuration errors' }),
      warning: new BurstLog(log, clock, { level: 'warn', summary: 'more configuration warnings' }),
      resolved: new BurstLog(log, clock, { level: 'info', summary: 'more configuration errors or warnings resolved' }),
    }
    this.#failures = metrics.counter('reload.failures', 'reloads that could not apply all of the configuration')
    this.#olderConfig = metrics.gauge(
      'reload.older_config',
      '1 while the running configuration is older than the config files',
    )
    this.#olderConfig.set(0)
  }

  /** Call once per report. */
  record(report: ReloadReport, totals: LoadTotals): void {
    if (report.outcome !== 'applied') this.#failures.add()
    this.#olderConfig.set(report.outcome === 'applied' ? 0 : 1)
    this.#logDiagnostics(report, totals)
    this.#logPending(report)
    if (
      report.cause === 'file'
      && report.changes.length === 0
      && report.settings.length === 0
      && report.outcome === 'applied'
    )
      return
    const { number, cause, outcome, took, settings } = report
    if (cause === 'start')
      this.#log.info('configuration loaded', {
        outcome,
        took: seconds(took),
        services: totals.services,
        checks: totals.checks,
      })
    else
      this.#log.info('configuration reloaded', {
        number,
        cause,
        outcome,
        took: seconds(took),
        ...counts(report.changes),
        ...(settings.length > 0 && { settings }),
      })
  }

  close(): void {
    for (const burst of Object.values(this.#bursts)) burst.flush()
  }

  #logDiagnostics({ diagnostics, cause }: ReloadReport, { files }: LoadTotals): void {
    const before = this.#known
    this.#known = new Map(diagnostics.map(diagnostic => [diagnosticIdentity(diagnostic), diagnostic]))
    for (const [key, diagnostic] of this.#known) {
      if (!before.has(key) || (diagnostic.severity === 'error' && cause !== 'file')) this.#logDiagnostic(diagnostic)
    }
    const broken = filesWithErrors(this.#known.values())
    const present = new Set(before.size === 0 ? [] : files.map(({ path }) => path))
    for (const file of filesWithErrors(before.values())) {
      if (!broken.has(file))
        this.#bursts.resolved.log(
          present.has(file) ? 'configuration error resolved' : 'configuration error resolved: the file was removed',
          {
            file,
          },
        )
    }
    for (const [key, { severity, code, at, message }] of before) {
      if (severity === 'warning' && !this.#known.has(key))
        this.#bursts.resolved.log('configuration warning resolved', { at: formatOrigin(at), code, found: message })
    }
  }

  #logPending({ needsRestart, removalsWait }: ReloadReport): void {
    const before = this.#pending
    this.#pending = new Set([...needsRestart.map(pendingRestartIdentity), ...removalsWait])
    for (const setting of needsRestart) {
      const { key, running, written, at } = setting
      if (!before.has(pendingRestartIdentity(setting)))
        this.#log.warn('a setting needs a restart', {
          key,
          running: orNone(running),
          written: orNone(written),
          ...(at === undefined ? {} : { at: formatOrigin(at) }),
        })
    }
    const files = removalsWait.filter(file => !before.has(file))
    if (files.length > 0)
      this.#log.info('waiting a few seconds before applying removals, in case files are still being written', {
        file: files[0],
        ...(files.length > 1 && { others: files.length - 1 }),
      })
  }

  #logDiagnostic({ severity, code, at, message, hint, other }: Diagnostic): void {
    const fields = {
      at: formatOrigin(at),
      code,
      found: message,
      ...(hint === undefined ? {} : { hint }),
      ...(other === undefined ? {} : { other: formatOrigin(other) }),
    }
    this.#bursts[severity].log(`configuration ${severity}`, fields)
  }
}

/** Returns the files that have errors. Command-line errors are excluded. */
export function filesWithErrors(diagnostics: Iterable<Diagnostic>): ReadonlySet<string> {
  const files = new Set<string>()
  for (const { severity, at } of diagnostics) if (severity === 'error' && at !== undefined) files.add(at.file)
  return files
}

/** Converts milliseconds to seconds with three decimals. */
const seconds = (milliseconds: number): number => Math.round(milliseconds) / 1000

const formatOrigin = (at: Origin | undefined): string =>
  at === undefined ? 'command line' : `${at.file}:${at.line}:${at.column}`

function counts(changes: ReloadReport['changes']): Readonly<Record<string, number>> {
  const count = { added: 0, changed: 0, removed: 0 }
  for (const { op } of changes) count[op === 'add' ? 'added' : op === 'change' ? 'changed' : 'removed']++
  return count
}
