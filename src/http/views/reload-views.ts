import type { PlanReport, ReloadReport, ReloadSummary } from '../../agent/index.js'
import { diagnosticFields } from '../../config/index.js'
import type { DeclaredChange, Diagnostic, LoadedFile, NeedsRestart, Origin } from '../../config/index.js'

/** `conf/web.json:4:7` */
export const originPlace = ({ file, line, column }: Origin): string => `${file}:${line}:${column}`

/**
 * Formats a diagnostic as one line: `conf/web.json:4:7 error unknown-key: "htpp" is not a key of a check (did you mean
 * "http"?)`.
 */
export function diagnosticText({ at, severity, code, message, hint, other }: Diagnostic): string {
  const where = at === undefined ? '' : `${originPlace(at)} `
  const second = other === undefined ? '' : ` [other place: ${originPlace(other)}]`
  return `${where}${severity} ${code}: ${message}${hint === undefined ? '' : ` (${hint})`}${second}`
}

const diagnosticView = (diagnostic: Diagnostic) => ({
  ...diagnosticFields(diagnostic),
  Text: diagnosticText(diagnostic),
})

/**
 * Identifies a change by ID and position only. The definitions may contain tokens and are available from
 * `/v1/agent/services`.
 */
const changeView = (change: DeclaredChange) => {
  const { origin } = change.op === 'remove' ? change.before : change.declared
  return { Op: change.op, Kind: change.kind, ID: change.id, Origin: `${origin.file}:${origin.line}` }
}

const restartView = ({ key, running, written, at }: NeedsRestart) => ({
  Key: key,
  Running: running,
  Written: written,
  Origin: at === undefined ? '' : originPlace(at),
})

/** The response of `/v1/agent/plan`. */
export const planView = (report: PlanReport) => ({
  Outcome: 'planned' as const,
  Changes: report.changes.map(changeView),
  Settings: report.settings,
  NeedsRestart: report.needsRestart.map(restartView),
  Diagnostics: report.diagnostics.map(diagnosticView),
})

const sinceView = ({ since }: { readonly since?: number }) =>
  since === undefined ? {} : { Since: new Date(since).toISOString() }

/** The response of `/v1/agent/reload?format=json`. */
export const reloadView = (report: ReloadReport) => ({
  ...planView(report),
  NeedsRestart: report.needsRestart.map(one => ({ ...restartView(one), ...sinceView(one) })),
  Diagnostics: report.diagnostics.map(one => ({ ...diagnosticView(one), ...sinceView(one) })),
  Outcome: report.outcome,
  Number: report.number,
  Cause: report.cause,
  At: new Date(report.at).toISOString(),
  Took: report.took,
  RemovalsWait: report.removalsWait,
})

/** The outcome and change counts of a recent reload. */
export const reloadSummaryView = (summary: ReloadSummary) => ({
  Number: summary.number,
  Cause: summary.cause,
  At: new Date(summary.at).toISOString(),
  Took: summary.took,
  Outcome: summary.outcome,
  Settings: summary.settings,
  Added: summary.added,
  Changed: summary.changed,
  Removed: summary.removed,
  Errors: summary.errors,
  Warnings: summary.warnings,
})

/** A configuration file in `/v1/agent/config`. */
export const fileView = (file: LoadedFile) => ({
  Path: file.path,
  State: file.state,
  Services: file.services,
  Checks: file.checks,
  Hash: file.hash,
  Diagnostics: file.diagnostics.map(diagnosticView),
})

/** Settings waiting for a restart, for `/v1/agent/self`. */
export const restartsView = (waiting: readonly NeedsRestart[]) => waiting.map(restartView)
