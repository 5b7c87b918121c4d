import { fail } from './errors.js'
import { escapeHtml, escapeJs, escapeQuery } from './escape.js'
import { printed, sprint, sprintln } from './format.js'
import { anInt, anyValue, aString, fixed, variadic, wrongType } from './functions.js'
import { sprintf } from './printf.js'
import { Dict, Int, int, isNil, isTrue, List, Struct, typeOf, type Functions, type Value } from './values.js'

/** Functions that the evaluator implements itself, because they do not evaluate all their arguments. */
export const shortCircuiting: readonly string[] = ['and', 'or']

const escaper = (escape: (bytes: string) => string) =>
  variadic(anyValue, [0], ({ budget }, args) => {
    const printable = args.map(arg => (isNil(arg) || arg instanceof Struct ? printed(arg, budget) : arg))
    const text = sprint(printable, budget)
    budget.spend(2 * text.length)
    return escape(text)
  })

const comparison = (compare: (a: Value, b: Value) => boolean) => fixed([anyValue, anyValue], (_, a, b) => compare(a, b))

/** The functions of Go's text/template. */
export const builtins: Functions = {
  not: fixed([anyValue], (_, value) => !isTrue(value)),
  len: fixed([anyValue], (_, value) => int(lengthOf(value))),
  index: variadic(anyValue, [1], (_, [container, ...keys]) => keys.reduce(elementAt, container)),
  slice: variadic(anyValue, [1, 4], ({ budget }, [container, ...bounds]) => {
    if (container instanceof List) budget.spendBytes(container.items.length)
    return slice(container, bounds.map(anInt))
  }),
  call: variadic(anyValue, [1], (_, [callee]) => wrongType('a function', callee)),
  print: variadic(anyValue, [0], ({ budget }, args) => sprint(args, budget)),
  println: variadic(anyValue, [0], ({ budget }, args) => sprintln(args, budget)),
  printf: variadic(anyValue, [1], ({ budget }, [layout, ...args]) => sprintf(aString(layout), args, budget)),
  html: escaper(escapeHtml),
  js: escaper(escapeJs),
  urlquery: escaper(escapeQuery),
  eq: variadic(anyValue, [2], (_, [first, ...others]) => others.some(other => equals(first, other))),
  ne: comparison((a, b) => !equals(a, b)),
  lt: comparison(isLess),
  le: comparison((a, b) => isLess(a, b) || equals(a, b)),
  gt: comparison((a, b) => !isLess(a, b) && !equals(a, b)),
  ge: comparison((a, b) => !isLess(a, b)),
}

function lengthOf(value: Value): number {
  if (typeof value === 'string') return value.length
  if (value instanceof List) return value.items.length
  return value instanceof Dict ? value.entries.size : wrongType('a list, a map or a string', value)
}

function elementAt(container: Value, key: Value): Value {
  if (container instanceof Dict) {
    if (container.type.startsWith('map[string]')) aString(key)
    else if (container.type.startsWith('map[int]')) anInt(key)
    if (key instanceof List || key instanceof Dict || key instanceof Struct) return wrongType('a map key', key)
    const plain = key instanceof Int ? key.value : (key ?? null)
    return container.entries.has(plain) ? container.entries.get(plain) : container.zero
  }
  const length = lengthOf(container)
  const index = anInt(key)
  if (index < 0 || index >= length) fail('the index is out of range', 'test the length with "if" or "with" first')
  return container instanceof List ? container.items[index] : int(aString(container).charCodeAt(index), 'uint8')
}

function slice(container: Value, bounds: readonly number[]): Value {
  if (typeof container !== 'string' && !(container instanceof List)) return wrongType('a list or a string', container)
  const length = lengthOf(container)
  const [start = 0, end = length, capacity = length] = bounds
  if (start < 0 || start > end || end > capacity || capacity > length) fail('the indexes are out of range')
  if (typeof container === 'string') return container.slice(start, end)
  return new List(container.items.slice(start, end), container.type, container.methods)
}

const incomparable = (a: Value, b: Value): never =>
  fail(`cannot compare ${typeOf(a)} with ${typeOf(b)}`, 'both must be strings, integers or floats')

const isNilValue = (value: Value): boolean =>
  value instanceof Struct
    ? value.fields === null
    : value instanceof List || value instanceof Dict
      ? value.isNil
      : isNil(value)

function equals(a: Value, b: Value): boolean {
  if (isNilValue(a) || isNilValue(b)) return isNilValue(a) === isNilValue(b)
  if (a instanceof Int && b instanceof Int) return a.value === b.value
  if (a instanceof Struct && b instanceof Struct) {
    if (a.type !== b.type || a.type.startsWith('*')) return a === b
    return Object.entries(a.fields ?? {}).every(([name, field]) => equals(field, b.fields?.[name]))
  }
  return typeof a === typeof b && typeof a !== 'object' ? a === b : incomparable(a, b)
}

function isLess(a: Value, b: Value): boolean {
  if (a instanceof Int && b instanceof Int) return a.value < b.value
  if (typeof a === 'number' && typeof b === 'number') return a < b
  return typeof a === 'string' && typeof b === 'string' ? a < b : incomparable(a, b)
}
