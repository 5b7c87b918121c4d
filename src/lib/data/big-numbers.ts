import { skipString } from '../json/skip.js'

/** Key of the wrapper object for an integer that is too large for a JavaScript number. */
const wrapperKey = 'uint64'

const longNumber = /(?<![\d.eE+-])\d{16,20}(?![\d.eE])/g

/** The maximum value of Consul's indexes and flags. */
export const maxUint64 = 0xffff_ffff_ffff_ffffn

/**
 * Parses JSON without rounding integers of 16 or more digits. They become wrapper objects that {@link readUint64}
 * understands.
 * @throws SyntaxError
 */
export function parseExactly(source: string): unknown {
  const rounded: unknown = JSON.parse(source)
  return /\d{16}/.test(source) ? JSON.parse(wrapBigNumbers(source)) : rounded
}

/** Reads an unsigned 64-bit integer from the output of {@link parseExactly}. Returns undefined for anything else. */
export function readUint64(value: unknown): bigint | undefined {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return BigInt(value)
  const digits =
    typeof value === 'object' && value !== null && wrapperKey in value && Object.keys(value).length === 1
      ? value[wrapperKey]
      : undefined
  return typeof digits === 'string' && /^\d{1,20}$/.test(digits) && BigInt(digits) <= maxUint64
    ? BigInt(digits)
    : undefined
}

function wrapBigNumbers(source: string): string {
  const parts: string[] = []
  let from = 0
  for (;;) {
    const quote = source.indexOf('"', from)
    const outside = quote < 0 ? source.slice(from) : source.slice(from, quote)
    parts.push(outside.replace(longNumber, digits => `{"${wrapperKey}":"${digits}"}`))
    if (quote < 0) return parts.join('')
    const end = skipString(source, quote)
    parts.push(source.slice(quote, end))
    from = end
  }
}
