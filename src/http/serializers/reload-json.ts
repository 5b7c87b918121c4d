import type { Work } from '../../lib/async/in-slices.js'
import type { Fields } from '../../lib/data/plain-data.js'
import type { SecretValues } from '../../lib/text/secret-values.js'
import type { PlanJson, ReloadSummaryJson, ConfigFileJson } from '../../model/api/config.js'
import type { PlannedChange } from '../../model/catalog/declared.js'
import type { AgentApi, AutomaticReload, PlanReport, ReloadReport, ReloadSummary } from '../../agent/index.js'
import { changesJson, configPlanJson, diagnosticJson, restartJson, type LoadedFile } from '../../config/index.js'

function notIn({ changes }: PlanReport, others: readonly PlannedChange[]): readonly PlannedChange[] {
  const listed = new Set(changes.map(({ kind, id }) => `${kind} ${id}`))
  return others.filter(({ kind, name }) => !listed.has(`${kind} ${name}`))
}

/** The response of `/v1/agent/plan`. */
export function* planJson(
  report: PlanReport,
  expansion: AgentApi['expansion'],
  inCatalog: readonly PlannedChange[] = [],
): Work<PlanJson> {
  const plan = yield* configPlanJson(report, expansion)
  const others = notIn(report, inCatalog).map(({ op, kind, name, location }) => ({
    Op: op,
    Kind: kind,
    ID: expansion.secrets.mask(name),
    Origin: location,
  }))
  return { ...plan, Changes: [...plan.Changes, ...others] }
}

const sinceJson = ({ since }: { readonly since?: number }) =>
  since === undefined ? {} : { Since: new Date(since).toISOString() }

/** The response of `/v1/agent/reload?format=json`. */
export function* reloadJson(report: ReloadReport, expansion: AgentApi['expansion']): Work<PlanJson & Fields> {
  return {
    ...(yield* planJson(report, expansion)),
    NeedsRestart: report.needsRestart.map(one => ({ ...restartJson(one), ...sinceJson(one) })),
    Diagnostics: report.diagnostics.map(one => ({ ...diagnosticJson(one), ...sinceJson(one) })),
    Outcome: report.outcome,
    Number: report.number,
    Cause: report.cause,
    At: new Date(report.at).toISOString(),
    Took: report.took,
    RemovalsWait: report.removalsWait,
  }
}

/** An entry of `AlreadyApplied` in the response of a reload. */
export function* automaticReloadJson({ number, at, changes, settings }: AutomaticReload, secrets: SecretValues) {
  return {
    Number: number,
    At: new Date(at).toISOString(),
    Changes: yield* changesJson(changes, secrets),
    Settings: settings,
  }
}

/** The outcome and change counts of a recent reload. */
export const reloadSummaryJson = (summary: ReloadSummary): ReloadSummaryJson => ({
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
export const configFileJson = (file: LoadedFile): ConfigFileJson => ({
  Path: file.path,
  State: file.state,
  Services: file.services,
  Checks: file.checks,
  Hash: file.hash,
  Diagnostics: file.diagnostics.map(diagnosticJson),
})
