import {
  aString,
  fail,
  fixed,
  Int,
  parseFloat64,
  wrongType,
  type Functions,
  type Parameter,
} from '../../../lib/go-template/index.js'
import { parseBool } from '../../../lib/text/parse-bool.js'

const aNumber: Parameter<Int | number> = value =>
  value instanceof Int || typeof value === 'number'
    ? value
    : typeof value === 'string'
      ? fail('expected a number, found string', 'convert it with parseInt or parseFloat')
      : wrongType('a number', value)

const floatOf = (value: Int | number): number => (value instanceof Int ? Number(value.value) : value)

/** The operands are reversed, so that `$a | subtract 1` is `$a - 1`. Integers wrap around at 64 bits. */
const arithmetic = (ofInts: (a: bigint, b: bigint) => bigint, ofFloats: (a: number, b: number) => number) =>
  fixed([aNumber, aNumber], (_, b, a) => {
    if (!(a instanceof Int && b instanceof Int)) return ofFloats(floatOf(a), floatOf(b))
    const result = ofInts(a.value, b.value)
    return a.isUnsigned && b.isUnsigned
      ? new Int(BigInt.asUintN(64, result), 'uint64')
      : new Int(BigInt.asIntN(64, result), 'int64')
  })

/** Returns the chosen operand, which keeps its kind. */
const extreme = (prefersFirst: (a: bigint | number, b: bigint | number) => boolean) =>
  fixed([aNumber, aNumber], (_, b, a) => {
    const chosen = prefersFirst(a instanceof Int ? a.value : a, b instanceof Int ? b.value : b) ? a : b
    return chosen instanceof Int ? new Int(chosen.value, chosen.isUnsigned ? 'uint64' : 'int64') : chosen
  })

const nonZero = (divisor: bigint): bigint => (divisor === 0n ? fail('division by zero') : divisor)

const spaceHint = 'if it ends with a newline, apply trimSpace first'

/** Parses a decimal integer; '' is 0. */
export function parseInteger(text: string, type: 'int64' | 'uint64' = 'int64'): Int {
  const isSigned = type === 'int64'
  const value = (isSigned ? /^([+-]?\d{1,64})?$/ : /^\d{0,64}$/).test(text) ? BigInt(text) : undefined
  if (value === undefined || value !== (isSigned ? BigInt.asIntN(64, value) : BigInt.asUintN(64, value)))
    return fail(`the value is not a valid ${type}`, spaceHint)
  return new Int(value, type)
}

function parseFloat(text: string): number {
  if (/^[+-]?inf(inity)?$/i.test(text)) return text.startsWith('-') ? -Infinity : Infinity
  if (/^nan$/i.test(text)) return NaN
  return text === '' ? 0 : (parseFloat64(text) ?? fail('the value is not a valid number', spaceHint))
}

export const numberFunctions: Functions = {
  add: arithmetic(
    (a, b) => a + b,
    (a, b) => a + b,
  ),
  subtract: arithmetic(
    (a, b) => a - b,
    (a, b) => a - b,
  ),
  multiply: arithmetic(
    (a, b) => a * b,
    (a, b) => a * b,
  ),
  divide: arithmetic(
    (a, b) => a / nonZero(b),
    (a, b) => a / b,
  ),
  modulo: arithmetic(
    (a, b) => a % nonZero(b),
    () => fail('expected integers, found float64'),
  ),
  minimum: extreme((a, b) => a < b),
  maximum: extreme((a, b) => a > b),
  parseInt: fixed([aString], (_, text) => parseInteger(text)),
  parseUint: fixed([aString], (_, text) => parseInteger(text, 'uint64')),
  parseFloat: fixed([aString], (_, text) => parseFloat(text)),
  parseBool: fixed(
    [aString],
    (_, text) => text !== '' && (parseBool(text) ?? fail('the value is neither true nor false', spaceHint)),
  ),
}
