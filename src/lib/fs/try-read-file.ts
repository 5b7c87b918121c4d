import { readFileSync } from 'node:fs'
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { decodeForDisplay } from '../text/decode-text.js'
import { unlessThrows } from '../errors.js'

/**
 * Reads a text file. Returns undefined if it is missing or unreadable, for callers that treat both the same.
 * Invalid bytes are replaced, so the result must not be stored.
 */
export function tryReadFile(file: string, decode: (bytes: Buffer) => string = legacyHookDecode): string | undefined {
  return unlessThrows(() => decode(readFileSync(file)))
}

/** Reads a file whose lines a message quotes. */
export const tryReadForDisplay = (file: string): string | undefined => tryReadFile(file, decodeForDisplay)
