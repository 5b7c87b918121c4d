import {
  Dict,
  fail,
  formatFloat,
  Int,
  isNil,
  List,
  Struct,
  type Budget,
  type Value,
} from '../../../lib/go-template/index.js'
import { isNull, namedEntries, quoteJson } from './json.js'

type Table = Dict | Struct

const isTable = (value: Value): value is Table => value instanceof Dict || value instanceof Struct

/** Returns the tables that a value consists of; none if it is written inline. */
const tablesOf = (value: Value): readonly Table[] =>
  isTable(value) ? [value] : value instanceof List && value.items.every(isTable) ? value.items : []

/** Encodes a value with the layout of consul-template's TOML library, which no npm package shares. */
export function toToml(root: Value, budget: Budget): string {
  const quote = (text: string): string => quoteJson(text, false, budget).replaceAll('\x7f', '\\u007f')
  const keyText = (name: string): string => (/^[\w-]+$/.test(name) ? name : quote(name))
  const entriesOf = (table: Table) => namedEntries(table, budget).filter(([, item]) => !isNull(item))
  const inline = (value: Value): string => {
    budget.spend(8)
    if (isNil(value)) return fail('TOML has no nil')
    if (typeof value === 'string') return quote(value)
    if (typeof value === 'number') return floatText(value)
    if (value instanceof Int) return value.text === undefined ? String(value.value) : quote(value.text)
    if (typeof value === 'boolean') return String(value)
    const text = budget.nested(() =>
      value instanceof List
        ? `[${value.items.map(inline).join(', ')}]`
        : `{${entriesOf(value)
            .map(([name, item]) => `${keyText(name)} = ${inline(item)}`)
            .join(', ')}}`,
    )
    budget.spendBytes(text.length)
    return text
  }
  const lines: string[] = []
  const add = (depth: number, line: string): void => {
    budget.spendBytes(2 * depth + line.length)
    lines.push('  '.repeat(depth) + line)
  }
  const write = (table: Table, path: readonly string[]): void => {
    const entries = entriesOf(table)
    for (const [name, item] of entries)
      if (tablesOf(item).length === 0) add(path.length, `${keyText(name)} = ${inline(item)}`)
    for (const [name, item] of entries)
      for (const inner of tablesOf(item)) {
        const innerPath = [...path, keyText(name)]
        if (path.length === 0 || item instanceof List) lines.push('')
        add(path.length, item instanceof List ? `[[${innerPath.join('.')}]]` : `[${innerPath.join('.')}]`)
        budget.nested(() => {
          write(inner, innerPath)
        })
      }
  }
  if (!isTable(root)) return inline(root)
  write(root, [])
  return lines.join('\n').trimStart()
}

function floatText(value: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'nan' : value > 0 ? 'inf' : '-inf'
  return formatFloat(value, 'f') + (Number.isInteger(value) ? '.0' : '')
}
