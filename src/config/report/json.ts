import { countDiagnostics, summary } from './line.js'
import type { Diagnostic } from '../types.js'
import type { ReportInput } from './types.js'

/** Formats diagnostics as JSON, with the same keys as API responses. */
export function jsonReport({ diagnostics, files }: ReportInput): string {
  const { errors, warnings } = countDiagnostics(diagnostics)
  const report = {
    Valid: errors === 0,
    Errors: errors,
    Warnings: warnings,
    Files: files.length,
    Summary: summary(diagnostics, files.length),
    Diagnostics: diagnostics.map(diagnosticFields),
  }
  return `${JSON.stringify(report, null, 2)}\n`
}

/** Returns the JSON form of a diagnostic, which the API also uses. Undefined fields are omitted when serialized. */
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
