import { mapping } from '../../lib/async/in-slices.js'
import { withHint } from '../../lib/text/hint.js'
import type { SecretValues } from '../../lib/text/secret-values.js'
import { changeDetails } from '../change-details.js'
import { originOfChange } from '../difference.js'
import { fileAndLine } from '../file-and-line.js'
import { diagnosticFields } from './json.js'
import type { ConfigLoad } from '../config-load.js'
import type { ConfigPlan, DeclaredChange, Diagnostic, NeedsRestart, Origin } from '../types.js'

/** `conf/web.json:4:7` */
export const formatOriginPosition = ({ file, line, column }: Origin): string => `${file}:${line}:${column}`

/**
 * Formats a diagnostic as one line of a reload's report: `conf/web.json:4:7 error unknown-key: "htpp" is not a key of a
 * check. Did you mean "http"?`
 */
export function reloadDiagnosticLine({ at, severity, code, message, hint, other }: Diagnostic): string {
  const where = at === undefined ? '' : `${formatOriginPosition(at)} `
  const second = other === undefined ? '' : ` [other place: ${formatOriginPosition(other)}]`
  return `${where}${severity} ${code}: ${withHint(message, hint)}${second}`
}

export const diagnosticJson = (diagnostic: Diagnostic) => ({
  ...diagnosticFields(diagnostic),
  Text: reloadDiagnosticLine(diagnostic),
})

/**
 * Identifies a change by ID and position. The definitions may contain tokens and are available from
 * `/v1/agent/services`.
 */
function changeJson(change: DeclaredChange, secrets: SecretValues) {
  const details = changeDetails(change, secrets)
  return {
    Op: change.op,
    Kind: change.kind,
    ID: secrets.mask(change.id),
    Origin: fileAndLine(originOfChange(change)),
    ...(details.length > 0 && { Details: details }),
  }
}

export const restartJson = ({ key, running, written, at }: NeedsRestart) => ({
  Key: key,
  Running: running,
  Written: written,
  Origin: at === undefined ? '' : formatOriginPosition(at),
})

const changesPerSlice = 100

export const changesJson = (changes: readonly DeclaredChange[], secrets: SecretValues) =>
  mapping(changes, change => changeJson(change, secrets), changesPerSlice)

/** A plan as the API and `muster plan` report it. */
export function* configPlanJson(plan: ConfigPlan, { secrets, expandsEnv }: Pick<ConfigLoad, 'expandsEnv' | 'secrets'>) {
  return {
    Outcome: 'planned' as const,
    ...(expandsEnv && { ExpandsEnv: true }),
    Changes: yield* changesJson(plan.changes, secrets),
    Settings: plan.settings,
    NeedsRestart: plan.needsRestart.map(restartJson),
    Diagnostics: plan.diagnostics.map(diagnosticJson),
  }
}
