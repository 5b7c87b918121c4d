import { withLegacyFields } from '../../compat/lower-case-reports.js'
import { countFindings, summary } from './line.js'
import type { Diagnostic } from '../types.js'
import type { ReportInput } from './types.js'

/** Findings for programs, with keys as in the answers of the API. */
export function jsonReport({ diagnostics, files }: ReportInput): string {
  const { errors, warnings } = countFindings(diagnostics)
  const report = {
    Valid: errors === 0,
    Errors: errors,
    Warnings: warnings,
    Files: files.length,
    Summary: summary(diagnostics, files.length),
    Diagnostics: diagnostics.map(diagnosticFields),
  }
  return `${JSON.stringify(withLegacyFields(report, { diagnostics }), null, 2)}\n`
}

/** A finding as programs get it, from the API too; keys without a value are left out of JSON. */
export const diagnosticFields = ({ severity, code, at, key, message, hint, other, more }: Diagnostic) => ({
  Severity: severity,
  Code: code,
  File: at?.file,
  Line: at?.line,
  Column: at?.column,
  Key: key,
  Message: message,
  Hint: hint,
  Other: other === undefined ? undefined : `${other.file}:${other.line}:${other.column}`,
  More: more === undefined ? undefined : { Errors: more.errors, Warnings: more.warnings },
})
