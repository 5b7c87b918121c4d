/** Control characters, line separators and bidirectional overrides. */
const unprintable = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu

/** Whether a string is safe to display, log and type without escaping. */
export const isPrintable = (text: string): boolean => text.search(unprintable) === -1

/**
 * Whether the HTTP API accepts a text in a path. Like Go's unicode.IsPrint, it rejects control, format and unassigned
 * characters, and all spaces except ASCII space.
 */
export const isAllowedInPath = (text: string): boolean => !/[\p{C}\p{Zl}\p{Zp}]|(?! )\p{Zs}/u.test(text)

const escapeChar = (char: string): string =>
  char === '\n' ? '\\n' : `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`

/** Escapes control characters, so that untrusted input cannot forge log lines or control a terminal. */
export const printable = (text: string): string => text.replace(unprintable, escapeChar)

const unprintableInLines = new RegExp(`[${unprintable.source}--[\\n\\t]]`, 'gv')

/** Like {@link printable}, but preserves newlines and tabs. */
export const printableLines = (text: string): string => text.replace(unprintableInLines, escapeChar)
