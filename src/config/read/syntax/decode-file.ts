import { errorMessage } from '../../../lib/errors.js'
import { decodeText } from '../../../lib/text/decode-text.js'
import type { Diagnostic } from '../../types.js'

/** Decodes a configuration file. A wrong encoding becomes a diagnostic about the whole file. */
export function decodeFile(
  file: string,
  bytes: Uint8Array,
): { readonly ok: true; readonly text: string } | { readonly ok: false; readonly diagnostics: readonly Diagnostic[] } {
  try {
    return { ok: true, text: decodeText(bytes, 'the file') }
  } catch (error) {
    const at = { file, line: 1, column: 1 }
    return { ok: false, diagnostics: [{ severity: 'error', code: 'encoding', at, message: errorMessage(error) }] }
  }
}
