import { readFileSync } from 'node:fs'
import { tryDecodeText } from '../text/decode-text.js'

/**
 * The text of a file; undefined where there is none, or where it cannot be read, for those to whom that is the same.
 * Invalid bytes are replaced, so the result must not be stored.
 */
export function tryReadFile(file: string): string | undefined {
  try {
    const bytes = readFileSync(file)
    const decoded = tryDecodeText(bytes)
    return decoded.ok ? decoded.text : bytes.toString()
  } catch {
    return undefined
  }
}
