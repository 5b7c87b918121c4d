import { list, number, stringMap, text } from '../../lib/json/lenient.js'
import { mapValues } from '../../lib/data/map-values.js'
import { fieldsOf, isObject, isStringArray, objectsOf } from '../../lib/data/plain-data.js'
import { capitalized } from '../../lib/text/capitalized.js'

/**
 * The type of a field. Numbers are integers, and the contents of an `object` are opaque. The HTTP API capitalizes the
 * keys of a struct.
 */
export type Shape =
  | 'string'
  | 'number'
  | 'boolean'
  | 'strings'
  | 'object'
  | { readonly map: 'string' | { readonly struct: Struct } }
  | { readonly struct: Struct }
  | { readonly structs: Struct }

export type Struct = Readonly<Record<string, Shape>>

interface SimpleValues {
  string: string
  number: number
  boolean: boolean
  strings: readonly string[]
  object: Readonly<Record<string, unknown>>
}

/** The values that have a shape. */
export type ValueOf<Some> = Some extends keyof SimpleValues
  ? SimpleValues[Some]
  : Some extends { readonly struct: infer Members }
    ? { readonly [Key in keyof Members]: ValueOf<Members[Key]> }
    : unknown

/** Whether a value has the shape. A struct may have extra keys, and may lack its opaque objects. */
export function hasShape(shape: Shape, value: unknown): boolean {
  if (shape === 'strings') return isStringArray(value)
  if (shape === 'object') return isObject(value)
  if (typeof shape === 'string') return typeof value === shape
  if ('structs' in shape) return Array.isArray(value) && value.every(item => hasShape({ struct: shape.structs }, item))
  if (!isObject(value)) return false
  if ('map' in shape) return Object.values(value).every(item => hasShape(shape.map, item))
  return Object.entries(shape.struct).every(
    ([key, member]) => hasShape(member, value[key]) || (member === 'object' && value[key] === undefined),
  )
}

/** Converts any value to the shape: a part of another type becomes empty. `keyOf` gives the spelling of struct keys. */
export function coerce(shape: Shape, value: unknown, keyOf: (key: string) => string): unknown {
  if (shape === 'string') return text(value)
  if (shape === 'number') return number(value, 0)
  if (shape === 'boolean') return value === true
  if (shape === 'strings') return list(value)
  if (shape === 'object') return isObject(value) ? value : undefined
  if ('structs' in shape) return objectsOf(value).map(item => coerce({ struct: shape.structs }, item, keyOf))
  if (!isObject(value) && 'map' in shape) return undefined
  const fields = fieldsOf(value)
  if ('map' in shape)
    return shape.map === 'string' ? stringMap(fields) : mapValues(fields, item => coerce(shape.map, item, keyOf))
  const struct: Record<string, unknown> = {}
  for (const [key, member] of Object.entries(shape.struct)) {
    const item = coerce(member, fields[keyOf(key)], keyOf)
    if (item !== undefined) struct[key] = item
  }
  return struct
}

/** Converts a value of the shape to its form in the HTTP API. */
export function toApiForm(shape: Shape, value: unknown): unknown {
  if (typeof shape === 'string' || value === null) return value
  if ('structs' in shape) return objectsOf(value).map(item => toApiForm({ struct: shape.structs }, item))
  const fields = fieldsOf(value)
  if ('map' in shape) return mapValues(fields, item => toApiForm(shape.map, item))
  return Object.fromEntries(
    Object.entries(shape.struct).map(([key, member]) => [capitalized(key), toApiForm(member, fields[key])]),
  )
}

/** Maps the members of a struct, under their names in the HTTP API. */
export const mapMembers = <Result>(struct: Struct, map: (shape: Shape) => Result): Record<string, Result> =>
  Object.fromEntries(Object.entries(struct).map(([key, member]) => [capitalized(key), map(member)]))
