import type { Diagnostic } from '../types.js'

export interface ReportInput {
  readonly diagnostics: readonly Diagnostic[]
  /** All files that were validated. */
  readonly files: readonly string[]
  /** Returns a file's contents, for the excerpts in a text report. */
  readonly sourceOf?: (file: string) => string | undefined
}
