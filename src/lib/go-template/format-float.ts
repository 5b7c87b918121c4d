/** The magnitude 0.DIGITS × 10^point. `digits` has no trailing zeros, and is empty for zero. */
interface Decimal {
  readonly digits: string
  readonly point: number
}

const decimal = (digits: string, point: number): Decimal => {
  let end = digits.length
  while (digits[end - 1] === '0') end--
  return { digits: digits.slice(0, end), point: end === 0 ? 1 : point }
}

/** The fewest digits that identify the number. */
function shortest(magnitude: number): Decimal {
  const [mantissa = '', exponent] = magnitude.toExponential().split('e')
  return decimal(mantissa.replace('.', ''), Number(exponent) + 1)
}

/** All digits of the number. `toFixed` cannot be used, because it rounds ties up and Go rounds them to even. */
function exact(magnitude: number): Decimal {
  let scale = 0
  let scaled = magnitude
  for (; !Number.isInteger(scaled); scale++) scaled *= 2
  const digits = String(BigInt(scaled) * 5n ** BigInt(scale))
  return decimal(digits, digits.length - scale)
}

function rounded(number: Decimal, count: number): Decimal {
  const { digits, point } = number
  if (count >= digits.length) return number
  if (count < 0) return decimal('', 0)
  const leading = digits.slice(0, count)
  const rest = digits.slice(count)
  const roundsUp = rest === '5' ? Number(leading.at(-1) ?? 0) % 2 === 1 : rest > '5'
  if (!roundsUp) return decimal(leading, point)
  const next = String(BigInt(`0${leading}`) + 1n)
  return decimal(next, point + next.length - count)
}

function positional({ digits, point }: Decimal, decimals: number): string {
  const whole = point > 0 ? digits.slice(0, point).padEnd(point, '0') : '0'
  const fraction = point > 0 ? digits.slice(point) : '0'.repeat(-point) + digits
  return decimals > 0 ? `${whole}.${fraction.padEnd(decimals, '0')}` : whole
}

function scientific({ digits, point }: Decimal, decimals: number): string {
  const exponent = String(Math.abs(point - 1)).padStart(2, '0')
  return `${positional({ digits, point: 1 }, decimals)}e${point < 1 ? '-' : '+'}${exponent}`
}

/** Formats a finite number like Go's strconv.FormatFloat. Without a precision, uses the fewest digits. */
export function formatFloat(value: number, verb: 'e' | 'f' | 'g', precision?: number): string {
  const sign = value < 0 || Object.is(value, -0) ? '-' : ''
  let number = precision === undefined ? shortest(Math.abs(value)) : exact(Math.abs(value))
  if (precision !== undefined) {
    const counts = { e: precision + 1, f: number.point + precision, g: Math.max(precision, 1) }
    number = rounded(number, counts[verb])
  }
  const { digits, point } = number
  const decimals = verb === 'g' ? undefined : precision
  const isScientific = verb === 'g' ? point < -3 || point > Math.max(precision ?? 6, 1) : verb === 'e'
  return (
    sign
    + (isScientific
      ? scientific(number, decimals ?? digits.length - 1)
      : positional(number, decimals ?? digits.length - point))
  )
}
