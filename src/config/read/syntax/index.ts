import type { Diagnostic } from '../../types.js'
import { diagnose } from './syntax-diagnostics.js'
import { parseHclDocument } from './hcl-document.js'
import { parseJson } from './json-document.js'
import { singleBackslashes } from './single-backslashes.js'
import { LineMap } from '../../../lib/syntax/line-map.js'
import type { ConfigFormat, ListKeys, ParseResult } from './types.js'

export { decodeFile } from './decode-file.js'
export { dotted } from './syntax-diagnostics.js'
export { parseHcl } from './hcl-file.js'
export type { ConfigFormat, Document, ListKeys, ParseResult } from './types.js'

/** Maximum file size in bytes, enough for 100,000 services. Limited because parsing blocks the event loop. */
export const sizeLimit = 16 * 1024 * 1024

/**
 * Parses a config file. Never throws; errors are returned as diagnostics with positions. `listKeys` applies only to HCL
 * (see {@link ListKeys}); by default `services`, `checks` and `watches` are lists.
 */
export function parseDocument(file: string, text: string, format: ConfigFormat, listKeys?: ListKeys): ParseResult {
  if (text.length > sizeLimit) return { ok: false, diagnostics: [tooLarge(file, text.length)] }
  const parsed = format === 'json' ? parseJson(file, text) : parseHclDocument(file, text, listKeys)
  return parsed.ok
    ? { ...parsed, diagnostics: [...parsed.diagnostics, ...singleBackslashes(file, text, format)] }
    : { ...parsed, diagnostics: parsed.diagnostics.map(one => withConflictHint(one, text)) }
}

/** Replaces the hint of a syntax error that is on one of git's conflict markers. */
function withConflictHint(diagnostic: Diagnostic, text: string): Diagnostic {
  const { code, at } = diagnostic
  const line = code === 'syntax' && at !== undefined ? text.split('\n', at.line).at(-1) : undefined
  return /^([<=>|])\1{6}(?:\s|$)/.test(line ?? '') ? { ...diagnostic, hint: 'resolve the merge conflict' } : diagnostic
}

const tooLarge = (file: string, length: number): Diagnostic =>
  diagnose(file, new LineMap(''), {
    code: 'too-large',
    at: 0,
    message: `the file has ${length} characters, more than the ${sizeLimit} allowed`,
    hint: 'split it into several files',
  })
