import { readFileSync } from 'node:fs'
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'

/**
 * Reads a text file. Returns undefined if it is missing or unreadable, for callers that treat both the same.
 * Invalid bytes are replaced, so the result must not be stored.
 */
export function tryReadFile(file: string): string | undefined {
  try {
    return legacyHookDecode(readFileSync(file))
  } catch {
    return undefined
  }
}
