import type { Diagnostic } from '../types.js'

/** Emphasizes a verdict, for example with a color. */
export type Highlight = (severity: Diagnostic['severity'], text: string) => string

export interface ReportInput {
  readonly diagnostics: readonly Diagnostic[]
  readonly files: readonly string[]
  /** Returns a file's contents, for the excerpts in a text report. */
  readonly sourceOf?: (file: string) => string | undefined
  /** Applies only to a text report. */
  readonly highlight?: Highlight
}
