import { runeText, toBytes, toText } from './bytes.js'
import { fail, quoted } from './errors.js'
import { Int, int } from './values.js'

const escape = /\\(?:([abfnrtv\\'"])|x([\da-fA-F]{2})|([0-3][0-7]{2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|[^]?)/g
const controls: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }

/** Returns the bytes of a string or character literal, which includes its quotes. */
export function unquote(literal: string): string {
  const content = literal.slice(1, -1)
  if (literal.startsWith('`')) return content.replaceAll('\r', '')
  const otherQuote = literal.startsWith('"') ? "'" : '"'
  return content.replace(
    escape,
    (all, simple?: string, hex?: string, octal?: string, short?: string, long?: string) => {
      if (simple !== undefined && simple !== otherQuote) return controls[simple] ?? simple
      if (hex !== undefined) return String.fromCharCode(parseInt(hex, 16))
      if (octal !== undefined) return String.fromCharCode(parseInt(octal, 8))
      const code = parseInt(short ?? long ?? '-1', 16)
      if (runeText(code).codePointAt(0) === code) return toBytes(runeText(code))
      return fail(`invalid escape sequence ${toText(all)}`, 'double the backslash, or put the string in backquotes')
    },
  )
}

export function character(literal: string): Int {
  const bytes = unquote(literal)
  const [char, more] = bytes.length === 1 ? bytes : toText(bytes)
  if (char === undefined || more !== undefined)
    return fail('single quotes must hold one character', 'put strings in double quotes')
  return int(char.codePointAt(0) ?? 0)
}

const integerForm = /^([+-]?)(0x[\da-f]+|0b[01]+|0o?[0-7]+|0|[1-9]\d*)$/i
const decimalForm = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i
const hexFloatForm = /^([+-]?)0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?p([+-]?\d+)$/i

/** Parses a decimal or hexadecimal float. Returns undefined if it is invalid or out of range. */
export function parseFloat64(text: string): number | undefined {
  const [, sign, whole, fraction = '', exponent] = hexFloatForm.exec(text) ?? []
  const value =
    whole === undefined
      ? Number(decimalForm.test(text) ? text : NaN)
      : parseInt(`${sign}${whole}${fraction}`, 16) * 2 ** (Number(exponent) - 4 * fraction.length)
  return Number.isFinite(value) ? value : undefined
}

/** Returns an int, or a float64 if the literal has a point or an exponent. */
export function number(literal: string): Int | number {
  const text = literal.length > 400 ? '' : literal.replace(/(?<=[\da-fox])_(?=[\da-f])/gi, '')
  const [, sign, digits] = integerForm.exec(text) ?? []
  if (digits === undefined)
    return (/[.ep]/i.test(text) ? parseFloat64(text) : undefined) ?? fail(`${quoted(literal)} is not a valid number`)
  const value = BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n)
  return BigInt.asIntN(64, value) === value ? new Int(value) : fail(`${literal} does not fit in 64 bits`)
}
