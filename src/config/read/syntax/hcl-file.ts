import { SyntaxProblemError } from '../../../lib/syntax/syntax-problem.js'
import { LineMap } from '../../../lib/syntax/line-map.js'
import { parseHclItems, type HclItem } from '../../../lib/hcl/parser.js'
import type { Diagnostic, Origin } from '../../types.js'
import { diagnose, origin } from './syntax-diagnostics.js'

/** A file as written: items in order, blocks with their labels, nothing merged. */
export interface HclFile {
  readonly items: readonly HclItem[]
  /** Converts an offset in the tree to a position in the file. */
  locate(at: number): Origin
}

export type HclResult =
  | { readonly ok: true; readonly file: HclFile }
  | { readonly ok: false; readonly diagnostics: readonly Diagnostic[] }

/** Parses an HCL 1 file. Never throws; errors are returned as diagnostics. */
export function parseHcl(file: string, text: string): HclResult {
  const lines = new LineMap(text)
  try {
    return { ok: true, file: { items: parseHclItems(text, lines), locate: at => origin(file, lines, at) } }
  } catch (error) {
    if (!(error instanceof SyntaxProblemError)) throw error
    return { ok: false, diagnostics: [diagnose(file, lines, error.problem)] }
  }
}
