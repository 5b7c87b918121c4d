import type { Budget } from './budget.js'
import { runeText, toBytes, toText } from './bytes.js'
import { quote } from './escape.js'
import { formatFloat } from './format-float.js'
import { type Dict, Int, isNil, List, Struct, typeOf, type Value } from './values.js'

/** A verb of Go's fmt package with its modifiers. */
export interface FormatSpec {
  readonly verb: string
  /** Any of `+-# 0`. */
  readonly flags: string
  readonly width?: number | undefined
  readonly precision?: number | undefined
}

const plain: FormatSpec = { verb: 'v', flags: '' }

/** Formats a value as an action prints it. */
export function printed(value: Value, budget: Budget): string {
  if (typeof value === 'string') return value
  if (isNil(value)) return '<no value>'
  const text = format(value, plain, budget)
  return value instanceof Struct ? text.replace(/^&/, '') : text
}

/** Go's fmt.Sprint, which puts a space between operands if neither is a string. */
export const sprint = (values: readonly Value[], budget: Budget): string =>
  values
    .map((value, i) => {
      const isSpaced = i > 0 && typeof value !== 'string' && typeof values[i - 1] !== 'string'
      return (isSpaced ? ' ' : '') + format(value, plain, budget)
    })
    .join('')

export const sprintln = (values: readonly Value[], budget: Budget): string =>
  `${values.map(value => format(value, plain, budget)).join(' ')}\n`

/** Formats one operand as Go's fmt does, except that nested pointers show their target instead of an address. */
export function format(value: Value, spec: FormatSpec, budget: Budget): string {
  budget.spend(2 + (spec.width ?? 0) + (spec.precision ?? 0))
  const text = formatValid(value, spec, budget)
  if (text === undefined) {
    const found = isNil(value) ? '<nil>' : `${typeOf(value)}=${format(value, { ...spec, verb: 'v' }, budget)}`
    return `%!${spec.verb}(${found})`
  }
  budget.spendBytes(text.length)
  return text
}

const isGoSyntax = ({ verb, flags }: FormatSpec): boolean => verb === 'v' && flags.includes('#')

/** Returns undefined if the verb does not apply to the value. */
function formatValid(value: Value, spec: FormatSpec, budget: Budget): string | undefined {
  const { verb } = spec
  if (verb === 'T') return pad(typeOf(value), spec)
  if (isNil(value)) return verb === 'v' ? pad('<nil>', spec) : undefined
  if (typeof value === 'boolean') return verb === 'v' || verb === 't' ? pad(String(value), spec) : undefined
  if (typeof value === 'string') return formatString(value, spec, budget)
  if (typeof value === 'number') return formatNumber(value, spec, budget)
  if ('vsqxX'.includes(verb) && !isGoSyntax(spec)) {
    const text = value instanceof Int ? value.text : value instanceof Struct ? value.traits.text?.() : undefined
    if (text !== undefined) return formatString(text, spec, budget)
  }
  return value instanceof Int ? formatInt(value, spec) : budget.nested(() => formatComposite(value, spec, budget))
}

function formatComposite(value: List | Dict | Struct, spec: FormatSpec, budget: Budget): string {
  const isGo = isGoSyntax(spec)
  const part = (item: Value): string =>
    !isNil(item) ? format(item, spec, budget) : isGo ? 'interface {}(nil)' : '<nil>'
  const enclose = (parts: readonly string[], open: string, close: string): string =>
    isGo ? `${value.type.replace(/^\*/, '&')}{${parts.join(', ')}}` : `${open}${parts.join(' ')}${close}`
  if (value instanceof Struct) {
    if (value.fields === null) return isGo ? `(${value.type})(nil)` : '<nil>'
    const hasNames = isGo || (spec.verb === 'v' && spec.flags.includes('+'))
    const fields = Object.entries(value.fields).map(([name, item]) => (hasNames ? `${name}:` : '') + part(item))
    return enclose(fields, value.type.startsWith('*') ? '&{' : '{', '}')
  }
  if (isGo && value.isNil) return `${value.type}(nil)`
  if (value instanceof List) {
    budget.spend(value.items.length)
    return enclose(value.items.map(part), '[', ']')
  }
  const entries = value.sorted(budget).map(([key, item]) => `${part(key)}:${part(item)}`)
  return enclose(entries, 'map[', ']')
}

/** Pads to the width, which counts characters. */
function pad(bytes: string, { flags, width = 0 }: FormatSpec, allowsZeros = true): string {
  if (width === 0 || bytes.length > 4 * width) return bytes
  const missing = Math.max(0, width - [...toText(bytes)].length)
  if (flags.includes('-')) return bytes + ' '.repeat(missing)
  return (allowsZeros && flags.includes('0') ? '0' : ' ').repeat(missing) + bytes
}

function formatString(bytes: string, spec: FormatSpec, budget: Budget): string | undefined {
  const { verb, flags, precision } = spec
  if ((verb !== 's' && verb !== 'v') || precision !== undefined || isGoSyntax(spec)) budget.spend(2 * bytes.length)
  if (verb === 'x' || verb === 'X') {
    const prefix = flags.includes('#') && bytes !== '' ? '0x' : ''
    const digits = Buffer.from(bytes.slice(0, precision), 'latin1').toString('hex')
    const text = prefix + (flags.includes(' ') ? digits.replace(/..(?!$)/g, `$& ${prefix}`) : digits)
    return pad(verb === 'X' ? text.toUpperCase() : text, spec)
  }
  const cut = precision === undefined ? bytes : toBytes([...toText(bytes)].slice(0, precision).join(''))
  if (isGoSyntax(spec)) return pad(quote(cut, '"'), spec)
  if (verb !== 'q') return verb === 's' || verb === 'v' ? pad(cut, spec) : undefined
  const isRaw = flags.includes('#') && !/[`\ufeff\p{Cs}]|[^\t -~\x80-\u{10ffff}]/u.test(toText(cut))
  return pad(isRaw ? `\`${cut}\`` : quote(cut, '"', flags.includes('+')), spec)
}

function signOf(isNegative: boolean, { verb, flags }: FormatSpec): string {
  if (isNegative) return '-'
  return flags.includes('+') && verb !== 'v' ? '+' : flags.includes(' ') ? ' ' : ''
}

const padsWithZeros = ({ flags }: FormatSpec): boolean => flags.includes('0') && !flags.includes('-')

const bases: Readonly<Record<string, readonly [base: number, prefix: string]>> = {
  v: [10, ''],
  d: [10, ''],
  b: [2, '0b'],
  o: [8, '0'],
  O: [8, '0o'],
  x: [16, '0x'],
  X: [16, '0x'],
}

function formatInt({ value, isUnsigned }: Int, spec: FormatSpec): string | undefined {
  const { verb, flags, width = 0, precision } = spec
  if (verb === 'c' || verb === 'q') {
    const char = toBytes(runeText(Number(value)))
    return pad(verb === 'c' ? char : quote(char, "'", flags.includes('+')), spec)
  }
  if (verb === 'U')
    return pad(`U+${BigInt.asUintN(64, value).toString(16).toUpperCase().padStart(4, '0')}`, spec, false)
  const [base, prefix = ''] = bases[isUnsigned && isGoSyntax(spec) ? 'x' : verb] ?? []
  if (base === undefined) return undefined
  const sign = signOf(value < 0n, spec)
  const magnitude = precision === 0 && value === 0n ? '' : (value < 0n ? -value : value).toString(base)
  const digits = magnitude.padStart(precision ?? (padsWithZeros(spec) ? width - sign.length : 0), '0')
  const hasPrefix = verb === 'O' || (flags.includes('#') && !(verb === 'o' && digits.startsWith('0')))
  const text = `${sign}${hasPrefix ? prefix : ''}${digits}`
  return pad(verb === 'X' ? text.toUpperCase() : text, spec, false)
}

function formatNumber(value: number, spec: FormatSpec, budget: Budget): string | undefined {
  const { verb, width = 0 } = spec
  const kind = verb === 'v' ? 'g' : verb.toLowerCase()
  if (kind !== 'e' && kind !== 'f' && kind !== 'g') return undefined
  const sign = signOf(value < 0 || Object.is(value, -0), spec)
  if (!Number.isFinite(value)) return pad(Number.isNaN(value) ? `${sign}NaN` : `${sign || '+'}Inf`, spec, false)
  const precision = spec.precision ?? (kind === 'g' ? undefined : 6)
  budget.spend(precision === undefined ? 8 : 200)
  const digits = formatFloat(Math.abs(value), kind, precision)
  const text = sign + digits.padStart(padsWithZeros(spec) ? width - sign.length : 0, '0')
  return pad(verb === 'E' || verb === 'G' ? text.toUpperCase() : text, spec)
}
