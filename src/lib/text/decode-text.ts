import { MusterError } from '../errors.js'
import { LineMap } from '../syntax/line-map.js'

/** Decoded text, or the text before the first invalid byte and what was found there. */
export type DecodedText =
  | { readonly ok: true; readonly text: string }
  | { readonly ok: false; readonly before: string; readonly problem: string }

/**
 * Decodes text that a user supplied: UTF-8, or UTF-16 as Windows tools write it. Skips a byte order mark and never
 * substitutes a replacement character.
 */
export function tryDecodeText(bytes: Uint8Array): DecodedText {
  const head = headOf(bytes)
  if (head === 'fffe0000' || head === '0000feff')
    return { ok: false, before: '', problem: 'is not UTF-8: found UTF-32' }
  const encoding = encodingOf(head)
  if (encoding !== 'utf-8') return decodeUtf16(Buffer.from(bytes), encoding === 'utf-16le' ? 'LE' : 'BE')
  try {
    return { ok: true, text: strictUtf8.decode(bytes) }
  } catch {
    return firstInvalidByte(bytes)
  }
}

/**
 * {@link tryDecodeText} for callers that stop at an error. `source` names the file or stream.
 * @throws MusterError ENCODING with the line and column
 */
export function decodeText(bytes: Uint8Array, source: string): string {
  const decoded = tryDecodeText(bytes)
  if (decoded.ok) return decoded.text
  const { line, column } = new LineMap(decoded.before).position(decoded.before.length)
  throw new MusterError('ENCODING', `${source} ${decoded.problem} at line ${line}, column ${column}`, {
    hint: 'save it as UTF-8',
  })
}

/** Like {@link tryDecodeText}, but replaces what is invalid. */
export const decodeLeniently = (bytes: Uint8Array): string => new TextDecoder(encodingOf(headOf(bytes))).decode(bytes)

const headOf = (bytes: Uint8Array): string =>
  (Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)).toString('hex', 0, 4)

/** Without a byte order mark, the zero bytes of two ASCII characters identify UTF-16. */
function encodingOf(head: string): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (/^(?:fffe|(?:(?!00)..00){2})/.test(head)) return 'utf-16le'
  return /^(?:feff|(?:00(?!00)..){2})/.test(head) ? 'utf-16be' : 'utf-8'
}

const strictUtf8 = new TextDecoder('utf-8', { fatal: true })

const withoutMark = (text: string): string => text.replace(/^\ufeff/, '')

function decodeUtf16(bytes: Buffer, order: 'LE' | 'BE'): DecodedText {
  const units = bytes.subarray(0, bytes.length - (bytes.length % 2))
  const text = withoutMark((order === 'BE' ? units.swap16() : units).toString('utf16le'))
  const unpaired = text.search(/\p{Surrogate}/u)
  if (unpaired < 0 && units.length === bytes.length) return { ok: true, text }
  const before = unpaired < 0 ? text : text.slice(0, unpaired)
  return { ok: false, before, problem: 'is not valid UTF-16: found an incomplete character' }
}

function firstInvalidByte(bytes: Uint8Array): DecodedText {
  // A lenient decoder replaces invalid bytes by U+FFFD. A U+FFFD written in the file itself has the bytes EF BF BD.
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)
  let at = text.indexOf('\ufffd')
  let offset = Buffer.byteLength(text.slice(0, at))
  while (bytes[offset] === 0xef && bytes[offset + 1] === 0xbf && bytes[offset + 2] === 0xbd) {
    const next = text.indexOf('\ufffd', at + 1)
    offset += Buffer.byteLength(text.slice(at, next))
    at = next
  }
  const byte = Buffer.from(bytes.subarray(offset, offset + 1)).toString('hex')
  return { ok: false, before: withoutMark(text.slice(0, at)), problem: `is not UTF-8: found byte 0x${byte}` }
}
