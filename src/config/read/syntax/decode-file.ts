import { tryDecodeText } from '../../../lib/text/decode-text.js'
import { LineMap } from '../../../lib/syntax/line-map.js'
import type { Diagnostic } from '../../types.js'
import { diagnose } from './syntax-diagnostics.js'

/** Decodes a configuration file. An invalid byte becomes a diagnostic with its position. */
export function decodeFile(
  file: string,
  bytes: Uint8Array,
): { readonly ok: true; readonly text: string } | { readonly ok: false; readonly diagnostics: readonly Diagnostic[] } {
  const decoded = tryDecodeText(bytes)
  if (decoded.ok) return decoded
  const { before, problem } = decoded
  const syntaxProblem = {
    code: 'encoding',
    at: before.length,
    message: `the file ${problem}`,
    hint: 'save the file as UTF-8',
  }
  return { ok: false, diagnostics: [diagnose(file, new LineMap(before), syntaxProblem)] }
}
