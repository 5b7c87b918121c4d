import {
  Dict,
  formatFloat,
  Int,
  isNil,
  List,
  Struct,
  toBytes,
  toText,
  type Budget,
  type Value,
} from '../../../lib/go-template/index.js'
import { resolvePlain } from './yaml-parse.js'

/* Writes the same bytes as Go's yaml.v2, whose quoting, folding and key order no npm package has. */

const lineWidth = 80
const special = /[^\n -~\xa0-\u2027\u202a-\ud7ff\ue000-\ufefe\uff00-\ufffd]/u
const typedScalar =
  /^(?:[-+]?\d[\d_]*(?::[0-5]?\d)+(?:\.[\d_]*)?|\d{4}-\d\d?-\d\d?(?:[Tt ]\d\d?:\d\d?:\d\d?(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)?)?)$/
const hasIndicator = /^(?:[ #,[\]{}&*!|>'"%@`]|[-?](?: |$)|---|\.\.\.)|:(?: |$)| #| $/
const shortEscapes = new Map(
  [...'\0\x07\b\t\n\v\f\r\x1b"\\\x85\u2028\u2029'].map((char, i) => [char, '0abtnvfre"\\NLP'.charAt(i)]),
)

function escape(char: string): string {
  if (!special.test(char) && !shortEscapes.has(char)) return char
  const code = char.codePointAt(0) ?? 0
  const [letter, width] = code <= 0xff ? ['x', 2] : code <= 0xffff ? ['u', 4] : ['U', 8]
  return `\\${shortEscapes.get(char) ?? letter + code.toString(16).toUpperCase().padStart(width, '0')}`
}

/** Breaks the line at the first single space after the line width. */
function fold(text: string, column: number, indent: string): string {
  let lineStart = -column
  return text.replace(/(?<=[^ ])(?<!^["']) (?=[^ ])(?!["']$)/g, (space, at: number) => {
    if (at - lineStart <= lineWidth) return space
    lineStart = at + 1 - indent.length
    return `\n${indent}`
  })
}

function literal(text: string, indent: string): string {
  const chomping = !text.endsWith('\n') ? '-' : text === '\n' || text.endsWith('\n\n') ? '+' : ''
  const lines = text.replace(/\n$/, '').split('\n')
  return `|${/^[ \n]/.test(text) ? '2' : ''}${chomping}${lines.map(line => (line === '' ? '\n' : `\n${indent}${line}`)).join('')}`
}

/** `indent` is that of continuation lines; keys have none. */
function stringText(bytes: string, column: number, indent: string | undefined): string {
  const text = toText(bytes)
  if (/\p{Cs}/u.test(text)) return `!!binary ${Buffer.from(bytes, 'latin1').toString('base64')}`
  const isMultiline = text.includes('\n')
  if (isMultiline && indent !== undefined && !special.test(text) && !/ (?:\n|$)/.test(text))
    return literal(text, indent)
  const needsEscapes = isMultiline || special.test(text) || typedScalar.test(text) || resolvePlain(text) !== text
  const line = needsEscapes
    ? `"${[...text].map(escape).join('')}"`
    : hasIndicator.test(text)
      ? `'${text.replaceAll("'", "''")}'`
      : text
  return indent === undefined ? line : fold(line, column, indent)
}

function scalarText(value: Value, column: number, indent: string | undefined, budget: Budget): string {
  budget.spend(10)
  if (typeof value === 'string') {
    budget.spend(value.length * (2 + ((indent?.length ?? 0) >> 4)))
    return stringText(value, column, indent)
  }
  if (value instanceof Int) return value.text ?? String(value.value)
  if (typeof value === 'number')
    return Number.isFinite(value)
      ? formatFloat(value, 'g')
      : Number.isNaN(value)
        ? '.nan'
        : value > 0
          ? '.inf'
          : '-.inf'
  if (isNil(value) || (value instanceof Struct && value.fields === null)) return 'null'
  return typeof value === 'boolean' ? String(value) : value instanceof List ? '[]' : '{}'
}

/** Runs of digits compare as numbers, and letters follow other characters. */
function compareKeys(a: Value, b: Value): number {
  if (typeof a !== 'string' || typeof b !== 'string')
    return Number(typeof a === 'string') - Number(typeof b === 'string')
  let at = 0
  while (at < a.length && a[at] === b[at]) at++
  if (at === a.length || at === b.length) return a.length - b.length
  const [isLetterA, isLetterB] = [a, b].map(key => /[a-zA-Z\x80-\xff]/.test(key.charAt(at)))
  if (isLetterA !== isLetterB) return isLetterA === true ? 1 : -1
  const carry = /[1-9]0*$/.test(a.slice(Math.max(0, at - 20), at)) ? '1' : ''
  const [runA = '', runB = ''] = [a, b].map(key => carry + (/^\d*/.exec(key.slice(at))?.[0] ?? ''))
  return Number(runA) - Number(runB) || runA.length - runB.length || a.charCodeAt(at) - b.charCodeAt(at)
}

function entriesOf(value: Value, budget: Budget): readonly (readonly [Value, Value])[] {
  if (value instanceof Struct)
    return Object.entries(value.fields ?? {}).map(([name, item]) => [name.toLowerCase(), item])
  if (!(value instanceof Dict)) return []
  budget.spend(50 * value.entries.size)
  return value.sorted(budget).toSorted(([a], [b]) => compareKeys(a, b))
}

export function toYaml(root: Value, budget: Budget): string {
  /** Returns a non-empty list or map without the indentation of its first line; undefined for other values. */
  const block = (value: Value, indent: string): string | undefined => {
    const inner = `${indent}  `
    const lines = budget.nested(() =>
      value instanceof List
        ? value.items.map(item => `- ${block(item, inner) ?? scalarText(item, inner.length, inner, budget)}`)
        : entriesOf(value, budget).map(([key, item]) => {
            const name = `${scalarText(key, 0, undefined, budget)}:`
            const below = item instanceof List ? indent : inner
            const nested = block(item, below)
            if (nested !== undefined) return `${name}\n${below}${nested}`
            return `${name} ${scalarText(item, indent.length + name.length + 1, inner, budget)}`
          }),
    )
    budget.spendBytes(lines.reduce((sum, line) => sum + line.length + indent.length, 0))
    return lines.length === 0 ? undefined : lines.join(`\n${indent}`)
  }
  return toBytes((block(root, '') ?? scalarText(root, 0, '  ', budget)).trimEnd())
}
