import type { SecretValues } from '../../lib/text/secret-values.js'
import type { PlannedChange } from '../../model/catalog/declared.js'
import type { AgentApi, PlanReport, ReloadReport, ReloadSummary } from '../../agent/index.js'
import {
  fileAndLine,
  changeDetails,
  diagnosticFields,
  type DeclaredChange,
  type Diagnostic,
  type LoadedFile,
  type NeedsRestart,
  type Origin,
} from '../../config/index.js'
import { withHint } from '../../lib/text/hint.js'

/** `conf/web.json:4:7` */
export const formatOriginPosition = ({ file, line, column }: Origin): string => `${file}:${line}:${column}`

/**
 * Formats a diagnostic as one line: `conf/web.json:4:7 error unknown-key: "htpp" is not a key of a check. Did you mean
 * "http"?`
 */
export function diagnosticText({ at, severity, code, message, hint, other }: Diagnostic): string {
  const where = at === undefined ? '' : `${formatOriginPosition(at)} `
  const second = other === undefined ? '' : ` [other place: ${formatOriginPosition(other)}]`
  return `${where}${severity} ${code}: ${withHint(message, hint)}${second}`
}

const diagnosticJson = (diagnostic: Diagnostic) => ({
  ...diagnosticFields(diagnostic),
  Text: diagnosticText(diagnostic),
})

/**
 * Identifies a change by ID and position. The definitions may contain tokens and are available from
 * `/v1/agent/services`.
 */
const changeJson = (change: DeclaredChange, secrets: SecretValues) => {
  const { origin } = change.op === 'remove' ? change.before : change.declared
  const details = changeDetails(change, secrets)
  return {
    Op: change.op,
    Kind: change.kind,
    ID: secrets.mask(change.id),
    Origin: fileAndLine(origin),
    ...(details.length > 0 && { Details: details }),
  }
}

const restartJson = ({ key, running, written, at }: NeedsRestart) => ({
  Key: key,
  Running: running,
  Written: written,
  Origin: at === undefined ? '' : formatOriginPosition(at),
})

function notIn({ changes }: PlanReport, others: readonly PlannedChange[]): readonly PlannedChange[] {
  const listed = new Set(changes.map(({ kind, id }) => `${kind} ${id}`))
  return others.filter(({ kind, name }) => !listed.has(`${kind} ${name}`))
}

/** The response of `/v1/agent/plan`. */
export const planJson = (
  report: PlanReport,
  { secrets, expandsEnv }: AgentApi['expansion'],
  inCatalog: readonly PlannedChange[] = [],
) => ({
  Outcome: 'planned' as const,
  ...(expandsEnv && { ExpandsEnv: true }),
  Changes: [
    ...report.changes.map(change => changeJson(change, secrets)),
    ...notIn(report, inCatalog).map(({ op, kind, name, location }) => ({
      Op: op,
      Kind: kind,
      ID: secrets.mask(name),
      Origin: location,
    })),
  ],
  Settings: report.settings,
  NeedsRestart: report.needsRestart.map(restartJson),
  Diagnostics: report.diagnostics.map(diagnosticJson),
})

const sinceJson = ({ since }: { readonly since?: number }) =>
  since === undefined ? {} : { Since: new Date(since).toISOString() }

/** The response of `/v1/agent/reload?format=json`. */
export const reloadJson = (report: ReloadReport, expansion: AgentApi['expansion']) => ({
  ...planJson(report, expansion),
  NeedsRestart: report.needsRestart.map(one => ({ ...restartJson(one), ...sinceJson(one) })),
  Diagnostics: report.diagnostics.map(one => ({ ...diagnosticJson(one), ...sinceJson(one) })),
  Outcome: report.outcome,
  Number: report.number,
  Cause: report.cause,
  At: new Date(report.at).toISOString(),
  Took: report.took,
  RemovalsWait: report.removalsWait,
})

/** The outcome and change counts of a recent reload. */
export const reloadSummaryJson = (summary: ReloadSummary) => ({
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
export const configFileJson = (file: LoadedFile) => ({
  Path: file.path,
  State: file.state,
  Services: file.services,
  Checks: file.checks,
  Hash: file.hash,
  Diagnostics: file.diagnostics.map(diagnosticJson),
})

/** Settings waiting for a restart, for `/v1/agent/self`. */
export const restartsJson = (waiting: readonly NeedsRestart[]) => waiting.map(restartJson)
