import { readFileSync } from 'node:fs'
import { tryDecodeText } from '../text/decode-text.js'

/**
 * Reads a text file. Returns undefined if it is missing or unreadable, for callers that treat both the same.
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
