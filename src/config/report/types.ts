import type { Diagnostic } from '../types.js'

export interface ReportInput {
  readonly diagnostics: readonly Diagnostic[]
  readonly files: readonly string[]
  /** Returns a file's contents, for the excerpts in a text report. */
  readonly sourceOf?: (file: string) => string | undefined
}
