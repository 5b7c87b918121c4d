import { sameData, type Fields } from '../../lib/data/plain-data.js'
import type { DecodedObject } from '../../lib/json/decoders.js'
import { capitalized } from '../../lib/text/capitalized.js'
import { coerce, hasShape, toApiForm, type Shape, type ValueOf } from './shape.js'

/** Describes one field of a catalog record. A field without a `default` is optional. */
export interface Field<Value = unknown> {
  readonly shape: Shape
  /** Its name in the catalog's HTTP API, if it appears there under one name. */
  readonly api?: string
  /** Its value if it is missing. The store omits this value, which leaves less to replicate and parse. */
  readonly default?: Value
  /** The values that it can have. Any other is read as the default. */
  readonly oneOf?: readonly Value[]
  /** Whether the default is stored too. */
  readonly alwaysStored?: true
  /** The value of an optional field that means the same as leaving it out. */
  readonly omitIf?: Value
  /** Set if `?filter=` cannot select it, as in Consul. */
  readonly unselectable?: true
}

/** A description of every field of `Data`. The compiler rejects a table that lacks one. */
export type FieldsOf<Data> = { readonly [Key in keyof Required<Data>]: Field<Data[Key]> }

/**
 * Describes a field that is always stored, and is read as empty ('', 0, false, [] or {}) if it is missing. `Value` may
 * be narrower than the shape, as a duration is.
 */
export const required = <const Some extends Shape, Value = ValueOf<Some>>(shape: Some, api?: string): Field<Value> => ({
  shape,
  ...(api !== undefined && { api }),
  default: (coerce(shape, undefined, unchanged) ?? {}) as Value,
  alwaysStored: true,
})

export const optional = <const Some extends Shape>(shape: Some): Field<ValueOf<Some> | undefined> => ({ shape })

/** Describes a string that is always stored and has one of the values. Anything else is read as the first. */
export const requiredOneOf = <const Value extends string>(first: Value, ...others: Value[]): Field<Value> => ({
  shape: 'string',
  oneOf: [first, ...others],
  default: first,
  alwaysStored: true,
})

/** Sets every property: descriptions that share a hidden class are faster to read. */
const namedField = (key: string, field: Field) =>
  ({
    key,
    /** The key in a config file: `socket_path` for `socketPath`. */
    configKey: key.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`),
    shape: field.shape,
    api: field.api,
    default: field.default,
    oneOf: field.oneOf,
    alwaysStored: field.alwaysStored,
    omitIf: field.omitIf,
    unselectable: field.unselectable,
  }) as const satisfies Record<keyof Field | 'key' | 'configKey', unknown>

type NamedField = ReturnType<typeof namedField>

const unchanged = (key: string): string => key

/** Derives the codecs, the validation and the equality of a record type from the description of its fields. */
export class FieldTable<Data extends object> {
  /** In the order in which they are stored. */
  readonly fields: readonly NamedField[]
  readonly apiFields: readonly (NamedField & { readonly api: string })[]

  constructor(fields: FieldsOf<Data>) {
    this.fields = Object.entries<Field>(fields).map(([key, field]) => namedField(key, field))
    this.apiFields = this.fields.flatMap(({ api, ...field }) => (api === undefined ? [] : { ...field, api }))
  }

  /** Copies the fields from an object. Missing and empty ones get their defaults, and unknown ones are dropped. */
  read(source: object): Data {
    return this.#build(({ key }) => (source as Fields)[key], unchanged)
  }

  /** Like {@link read}, for an object of the HTTP API or of a Consul snapshot. */
  fromApi(source: Fields): Data {
    return this.#build(({ api }) => (api === undefined ? undefined : source[api]), capitalized)
  }

  /** Like {@link read}, for an object with the keys of a config file. */
  fromConfig(source: object): Data {
    return this.#build(
      ({ api, configKey }) => (api === undefined ? undefined : (source as Fields)[configKey]),
      unchanged,
    )
  }

  /** Returns the fields that are set, as in the HTTP API. */
  toApi(data: Partial<Data>, prefix = ''): Fields {
    const json: Record<string, unknown> = {}
    for (const { key, api, shape } of this.apiFields) {
      const value = (data as Fields)[key]
      if (value !== undefined) json[prefix + api] = toApiForm(shape, value)
    }
    return json
  }

  /** Returns the object whose JSON is stored. {@link read} is the inverse. */
  toStored(data: Data): Fields {
    const stored: Record<string, unknown> = {}
    for (const field of this.fields) {
      const value = (data as Fields)[field.key]
      if (field.alwaysStored || !sameData(value, field.default)) stored[field.key] = value
    }
    return stored
  }

  /** Whether two records are equal in all fields but `except`. List order matters; map key order does not. */
  equal(a: Data, b: Data, except: readonly (keyof Data)[] = []): boolean {
    return this.fields.every(
      ({ key }) => sameData((a as Fields)[key], (b as Fields)[key]) || except.includes(key as keyof Data),
    )
  }

  /** Returns the name of the first field that is missing or has the wrong type. */
  findInvalid(source: Fields): string | undefined {
    return this.fields.find(field => source[field.key] !== field.default && !hasShape(field.shape, source[field.key]))
      ?.key
  }

  /** Starts from an empty object: V8 is slow to add keys to a spread copy, and slow to read from the result. */
  #build(rawOf: (field: NamedField) => unknown, keyOf: (key: string) => string): Data {
    const data: Record<string, unknown> = {}
    for (const field of this.fields) {
      const value = valueOf(field, rawOf(field), keyOf)
      if (value !== undefined) data[field.key] = value
    }
    return data as Data
  }
}

/** Like the constructor, but infers the type of the record from its fields. */
export const fieldTable = <Described extends object>(fields: Described): FieldTable<RecordOf<Described>> =>
  new FieldTable(fields as FieldsOf<RecordOf<Described>>)

type RecordOf<Described> = DecodedObject<{
  [Key in keyof Described]: () => Described[Key] extends Field<infer Value> ? Value : never
}>

export type DataOf<Table> = Table extends FieldTable<infer Data> ? Data : never

function valueOf(field: NamedField, raw: unknown, keyOf: (key: string) => string): unknown {
  if (raw === undefined || raw === null || raw === field.default || field.oneOf?.includes(raw) === false)
    return field.default
  const value = coerce(field.shape, raw, keyOf)
  return value === undefined || sameData(value, field.default ?? field.omitIf) ? field.default : value
}
