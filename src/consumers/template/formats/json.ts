import { tryParseJson } from '../../../lib/data/plain-data.js'
import {
  Dict,
  fail,
  Int,
  isNil,
  List,
  Struct,
  toBytes,
  toText,
  type Budget,
  type Value,
} from '../../../lib/go-template/index.js'

/** Go's json.Unmarshal: all numbers become floats. '' is an empty map. */
export function parseJson(bytes: string, budget: Budget): Value {
  if (bytes === '') return new Dict([])
  budget.spend(bytes.length >> 1)
  const convert = (json: unknown): Value => {
    budget.spend(2)
    if (typeof json === 'string') return toBytes(json)
    if (json === null || typeof json === 'boolean') return json
    if (typeof json === 'number' && Number.isFinite(json)) return json
    if (typeof json !== 'object') return fail('the value is not valid JSON')
    return budget.nested(() =>
      Array.isArray(json)
        ? new List(json.map(convert))
        : new Dict(Object.entries(json).map(([key, item]) => [toBytes(key), convert(item)])),
    )
  }
  return convert(tryParseJson(toText(bytes)))
}

/** The entries of a map in Go's order, or the fields of a struct, with string keys. */
export function namedEntries(value: Dict | Struct, budget: Budget): readonly (readonly [string, Value])[] {
  if (value instanceof Struct) return Object.entries(value.fields ?? {})
  const nameOf = (key: Value): string =>
    key instanceof Int ? String(key.value) : typeof key === 'object' ? 'null' : String(key)
  return value
    .sorted(budget)
    .map(([key, item]) => [nameOf(key), item] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1))
}

export const isNull = (value: Value): boolean =>
  value instanceof Struct
    ? value.fields === null
    : value instanceof List || value instanceof Dict
      ? value.isNil
      : isNil(value)

const unicodeEscape = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`

/** Quotes a byte string as Go's encoder does. */
export function quoteJson(bytes: string, escapesHtml: boolean, budget: Budget): string {
  budget.spend(4 + bytes.length)
  const parts = toText(bytes).split(/\p{Cs}/u)
  const text = parts.map(part => JSON.stringify(part).slice(1, -1)).join('\\ufffd')
  return `"${toBytes(text.replace(escapesHtml ? /[<>&\u2028\u2029]/g : /[\u2028\u2029]/g, unicodeEscape))}"`
}

/** Go's json.Marshal or MarshalIndent. */
export function toJson(
  root: Value,
  style: { readonly isPretty: boolean; readonly escapesHtml: boolean },
  budget: Budget,
): string {
  const { isPretty, escapesHtml } = style
  const encode = (value: Value, newline: string): string => {
    budget.spend(2 + (newline.length >> 3))
    if (isNil(value) || isNull(value)) return 'null'
    if (typeof value === 'string') return quoteJson(value, escapesHtml, budget)
    if (value instanceof Int) return String(value.value)
    if (typeof value === 'number' && !Number.isFinite(value)) return fail('JSON has no infinity or NaN')
    if (typeof value !== 'object') return Object.is(value, -0) ? '-0' : String(value)
    const inner = isPretty ? `${newline}  ` : ''
    const parts = budget.nested(() => {
      if (value instanceof List) return value.items.map(item => encode(item, inner))
      const fields = value instanceof Struct ? value.traits.json?.(value.fields ?? {}) : undefined
      return (fields === undefined ? namedEntries(value, budget) : Object.entries(fields)).map(
        ([name, item]) => `${quoteJson(name, escapesHtml, budget)}:${isPretty ? ' ' : ''}${encode(item, inner)}`,
      )
    })
    const body = parts.length === 0 ? '' : `${inner}${parts.join(`,${inner}`)}${newline}`
    budget.spendBytes(body.length)
    return value instanceof List ? `[${body}]` : `{${body}}`
  }
  return encode(root, isPretty ? '\n' : '')
}
