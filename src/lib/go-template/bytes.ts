import { isUtf8 } from 'node:buffer'

/*
 * Go's strings are byte sequences. The engine stores them as "byte strings", with one byte in each UTF-16 unit, so that
 * lengths, indexes and ordering match Go's and binary values pass through unchanged.
 */

const nonAscii = /[\x80-\uffff]/
const sequenceOrByte =
  /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}|[\x80-\xff]/g

/** {@link toText} maps each invalid byte to the lone surrogate with this offset. */
export const invalidByteOffset = 0xdc00
const invalidBytes = /[\udc80-\udcff]/u

/** Decodes a byte string as UTF-8. Invalid bytes become lone surrogates, which {@link toBytes} restores. */
export function toText(bytes: string): string {
  if (!nonAscii.test(bytes)) return bytes
  const buffer = Buffer.from(bytes, 'latin1')
  if (isUtf8(buffer)) return buffer.toString()
  return bytes.replace(sequenceOrByte, found =>
    found.length === 1 ? String.fromCharCode(invalidByteOffset + found.charCodeAt(0)) : toText(found),
  )
}

/** Encodes text as a UTF-8 byte string. */
export function toBytes(text: string): string {
  if (!nonAscii.test(text)) return text
  if (!invalidBytes.test(text)) return Buffer.from(text).toString('latin1')
  return text.replace(/[\x80-\u{10ffff}]/gu, char =>
    invalidBytes.test(char) ? String.fromCharCode(char.charCodeAt(0) - invalidByteOffset) : toBytes(char),
  )
}

/** Returns the character for a code point, or U+FFFD if there is none. */
export const runeText = (code: number): string =>
  code < 0 || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff) ? '\ufffd' : String.fromCodePoint(code)
