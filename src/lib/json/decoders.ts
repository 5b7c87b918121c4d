import { mapValues } from '../data/map-values.js'
import { fieldsOf, isObject, tryParseJson } from '../data/plain-data.js'
import { DecodeError, Mismatch, within } from './decode-error.js'

/*
 * Decoders check parsed JSON that is not trusted, and their types are inferred. Any function from `unknown` is a
 * decoder. It rejects a value by throwing a DecodeError, which the caller of `decode` puts into its own words.
 */

export interface Decoder<Value> {
  /** Gets undefined for a missing field. */
  (value: unknown): Value
  /** The field's key in JSON, if it differs from its name in the code. */
  readonly key?: string
  /** Converts a value to JSON. Without it, a value is its own JSON. */
  encode?(value: unknown): unknown
}

export type Decoded<Type> = Type extends (value: unknown) => infer Value ? Value : never

export type FieldDecoders = Readonly<Record<string, (value: unknown) => unknown>>

type OptionalKey<Fields> = { [Key in keyof Fields]: undefined extends Decoded<Fields[Key]> ? Key : never }[keyof Fields]

/** The result of {@link object}. A field is optional if its decoder can return undefined. */
export type DecodedObject<Fields> = {
  readonly [Key in Exclude<keyof Fields, OptionalKey<Fields>>]: Decoded<Fields[Key]>
} & { readonly [Key in OptionalKey<Fields>]?: Decoded<Fields[Key]> }

/** Runs a decoder. If it rejects the value, throws what `toError` makes of that. */
export function decode<Value>(decoder: Decoder<Value>, value: unknown, toError: (error: DecodeError) => Error): Value {
  try {
    return decoder(value)
  } catch (error) {
    throw error instanceof DecodeError ? toError(error) : error
  }
}

/** Whether a decoder accepts a value. For a value that is used as it is, with the fields that the decoder ignores. */
export function accepts(decoder: Decoder<unknown>, value: unknown): boolean {
  try {
    decoder(value)
    return true
  } catch (error) {
    if (error instanceof DecodeError) return false
    throw error
  }
}

/** Converts a value to the JSON that the decoder reads. */
export const encode = <Value>(decoder: Decoder<Value>, value: NoInfer<Value>): unknown =>
  decoder.encode === undefined ? value : decoder.encode(value)

export const withEncoder = <Value>(decoder: Decoder<Value>, encoder: (value: Value) => unknown): Decoder<Value> =>
  Object.assign((value: unknown) => decoder(value), { encode: encoder })

export const anything: Decoder<unknown> = value => value

export const string: Decoder<string> = value => {
  if (typeof value === 'string') return value
  throw new Mismatch('a string', value)
}

/** A finite number. */
export const number: Decoder<number> = value => {
  if (typeof value === 'number' && Number.isFinite(value)) return value
  throw new Mismatch('a number', value)
}

/** A safe integer. */
export const integer: Decoder<number> = value => {
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value
  throw new Mismatch('a whole number', value)
}

export const boolean: Decoder<boolean> = value => {
  if (typeof value === 'boolean') return value
  throw new Mismatch('true or false', value)
}

export const oneOf =
  <const Value>(...allowed: readonly Value[]): Decoder<Value> =>
  value => {
    const found = allowed.find(one => one === value)
    if (found !== undefined) return found
    throw new Mismatch(`one of ${allowed.join(', ')}`, value)
  }

export const guarded =
  <Value>(expected: string, isValid: (value: unknown) => value is Value): Decoder<Value> =>
  value => {
    if (isValid(value)) return value
    throw new Mismatch(expected, value)
  }

/** Accepts only the results of `decoder` that pass the test. `expected` describes them. */
export const checked =
  <Value>(decoder: Decoder<Value>, expected: string, test: (value: Value) => boolean): Decoder<Value> =>
  value => {
    const decoded = decoder(value)
    if (test(decoded)) return decoded
    throw new Mismatch(expected, value)
  }

/** For a field that may be missing. */
export const withDefault = <Value, const Default>(
  decoder: Decoder<Value>,
  fallback: Default,
): Decoder<Value | Default> =>
  Object.assign((value: unknown) => (value === undefined ? fallback : decoder(value)), decoder)

export const optional = <Value>(decoder: Decoder<Value>): Decoder<Value | undefined> => withDefault(decoder, undefined)

/** Like {@link withDefault}, but the fallback also replaces a value that `decoder` rejects. */
export const orElse =
  <Value, const Fallback>(decoder: Decoder<Value>, fallback: Fallback): Decoder<Value | Fallback> =>
  value => {
    try {
      return value === undefined ? fallback : decoder(value)
    } catch (error) {
      if (error instanceof DecodeError) return fallback
      throw error
    }
  }

/** Treats an invalid value like a missing one. */
export const ifValid = <Value>(decoder: Decoder<Value>): Decoder<Value | undefined> => orElse(decoder, undefined)

/** Returns undefined if the text is missing, is not JSON, or is rejected. */
export const tryDecodeJson = <Value>(decoder: Decoder<Value>, text: string | undefined): Value | undefined =>
  ifValid(decoder)(tryParseJson(text ?? ''))

/** Omits the items that are invalid, and treats anything but a list as empty. */
export const validItems = <Item>(item: Decoder<Item>): Decoder<readonly Item[]> => {
  const decodeItem = ifValid(item)
  return value => (Array.isArray(value) ? value.map(one => decodeItem(one)).filter(one => one !== undefined) : [])
}

/** Items beyond `maxItems` are ignored. */
export function list<Item>(item: Decoder<Item>, maxItems = Infinity): Decoder<readonly Item[]> {
  const decodeList = (value: unknown): readonly Item[] => {
    if (!Array.isArray(value)) throw new Mismatch('a list', value)
    const items = new Array<Item>(Math.min(value.length, maxItems))
    let at = 0
    try {
      for (; at < items.length; at++) items[at] = item(value[at])
    } catch (error) {
      throw within(at, error)
    }
    return items
  }
  return item.encode === undefined ? decodeList : withEncoder(decodeList, items => items.map(one => encode(item, one)))
}

/** An object with arbitrary keys. */
export const map =
  <Value>(member: Decoder<Value>): Decoder<Readonly<Record<string, Value>>> =>
  value => {
    if (!isObject(value)) throw new Mismatch('an object', value)
    return mapValues(value, (one, key) => decodeMember(member, one, key))
  }

/** An object with known keys. Other keys are ignored, and the result has no field whose value is undefined. */
export function object<Fields extends FieldDecoders>(fields: Fields): Decoder<DecodedObject<Fields>> {
  const members = Object.entries<Decoder<unknown>>(fields).map(([name, decoder]) => ({
    name,
    key: decoder.key ?? name,
    decoder,
  }))
  const decodeObject = (value: unknown): DecodedObject<Fields> => {
    if (!isObject(value)) throw new Mismatch('an object', value)
    const decoded: Record<string, unknown> = {}
    for (const { name, key, decoder } of members) {
      const member = decodeMember(decoder, value[key], key)
      if (member !== undefined) decoded[name] = member
    }
    return decoded as DecodedObject<Fields>
  }
  if (members.every(({ name, key, decoder }) => name === key && decoder.encode === undefined)) return decodeObject
  const encodeObject = (value: Readonly<Record<string, unknown>>): unknown => {
    // A field may be a getter of a class, which is not among the value's keys.
    const names = new Set([...Object.keys(value), ...Object.keys(fields)])
    const entries = [...names]
      .filter(name => value[name] !== undefined)
      .map(name => {
        const { key = name, decoder = anything } = members.find(one => one.name === name) ?? {}
        return [key, encode(decoder, value[name])] as const
      })
    return Object.fromEntries(entries)
  }
  return withEncoder(decodeObject, encodeObject)
}

/** Like {@link object}, but reads any other value as an object without fields. */
export function objectOrEmpty<Fields extends FieldDecoders>(fields: Fields): Decoder<DecodedObject<Fields>> {
  const decodeObject = object(fields)
  return value => decodeObject(fieldsOf(value))
}

/** A field of an {@link object} that has another key in JSON. It must be the field's outermost decoder. */
export const renamed = <Value>(key: string, decoder: Decoder<Value>): Decoder<Value> =>
  Object.assign((value: unknown) => decoder(value), decoder, { key })

/** Decodes the member of an object, and adds its key to the path of an error. */
export function decodeMember<Value>(decoder: Decoder<Value>, value: unknown, key: string): Value {
  try {
    return decoder(value)
  } catch (error) {
    throw within(key, error)
  }
}
