import { TextDecoder, getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { MusterError } from '../errors.js'

/**
 * Decodes text that a user supplied: UTF-8, or UTF-16 with a byte order mark, as Windows PowerShell writes it.
 * @param source names the file or stream in the error, which never quotes the text
 * @throws MusterError ENCODING
 */
export function decodeText(bytes: Uint8Array, source: string): string {
  let text: string
  try {
    text = new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw encodingError(`${source} is not UTF-8`)
  }
  if (hasNul(text)) throw encodingError(`${source} contains a NUL character, so it may be UTF-16 or UTF-32`)
  return text
}

/**
 * UTF-16 without a byte order mark decodes as UTF-8 with a NUL beside each letter. Masking finds no secret in such
 * text, so it must never be shown.
 */
export const hasNul = (text: string): boolean => text.includes('\0')

/**
 * Decodes a file that is only to be shown, whatever its errors. Where a program has appended UTF-8 to UTF-16, each two
 * letters decode as one character above U+08FF, which hides secrets from masking. Such characters are replaced.
 */
export function decodeForDisplay(bytes: Uint8Array): string {
  const text = legacyHookDecode(bytes)
  return getBOMEncoding(bytes)?.startsWith('utf-16') === true ? text.replace(/[\u0900-\uffff]/g, '\ufffd') : text
}

/** The fix is part of the message, because many callers put only the message into an error of their own. */
const encodingError = (problem: string): MusterError => new MusterError('ENCODING', `${problem}; save it as UTF-8`)
