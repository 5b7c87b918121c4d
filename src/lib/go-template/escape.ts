import { invalidByteOffset, toBytes, toText } from './bytes.js'

/* Quoting and escaping as in Go's standard library. All functions take and return byte strings. */

const hex = (code: number, width: number): string => code.toString(16).padStart(width, '0')
const codeOf = (char: string): number => char.codePointAt(0) ?? 0
const isInvalidByte = (code: number): boolean => code >= invalidByteOffset + 0x80 && code <= invalidByteOffset + 0xff

const shortEscapes = new Map([...'\x07\b\f\n\r\t\v\\"\''].map((char, i) => [char, `\\${'abfnrtv\\"\''.charAt(i)}`]))
const unprintable = /["'\\]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu
const notAscii = /["'\\]|[^ -~]/gu

/** Go's strconv.Quote, or QuoteToASCII. */
export function quote(bytes: string, mark: '"' | "'", isAsciiOnly = false): string {
  const escaped = toText(bytes).replace(isAsciiOnly ? notAscii : unprintable, char => {
    const code = codeOf(char)
    if (char === (mark === '"' ? "'" : '"')) return char
    if (isInvalidByte(code)) return `\\x${hex(code - invalidByteOffset, 2)}`
    if (code < 0x80) return shortEscapes.get(char) ?? `\\x${hex(code, 2)}`
    return code <= 0xffff ? `\\u${hex(code, 4)}` : `\\U${hex(code, 8)}`
  })
  return `${mark}${toBytes(escaped)}${mark}`
}

const entities: Readonly<Record<string, string>> = {
  '"': '&#34;',
  "'": '&#39;',
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '\0': toBytes('\ufffd'),
}

export const escapeHtml = (bytes: string): string => bytes.replace(/["'&<>\0]/g, char => entities[char] ?? char)

export const escapeJs = (bytes: string): string =>
  toBytes(
    toText(bytes).replace(/["'\\<>&=]|[^\p{L}\p{M}\p{N}\p{P}\p{S}\p{Cs} \x7f]/gu, char =>
      '"\'\\'.includes(char) ? `\\${char}` : `\\u${hex(codeOf(char), 4).toUpperCase()}`,
    ),
  )

export const escapeQuery = (bytes: string): string =>
  bytes.replace(/[^\w.~-]/g, char => (char === ' ' ? '+' : `%${hex(codeOf(char), 2).toUpperCase()}`))
