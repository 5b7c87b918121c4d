import { githubReport } from './github.js'
import { jsonReport } from './json.js'
import { junitReport } from './junit.js'
import { sarifReport } from './sarif.js'
import { textReport } from './text.js'
import type { ReportInput } from './types.js'

export { diagnosticFields } from './json.js'
export { diagnosticLine, diagnosticText, summary } from './line.js'
export type { ReportInput } from './types.js'

export const reporters = {
  text: textReport,
  json: jsonReport,
  github: githubReport,
  sarif: sarifReport,
  junit: junitReport,
} as const

export type ReportFormat = keyof typeof reporters

/** Formats diagnostics, with a trailing newline. The github format is empty if there are none. */
export const report = (format: ReportFormat, input: ReportInput): string => reporters[format](input)
