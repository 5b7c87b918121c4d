import { sameData, type Fields } from '../../lib/data/plain-data.js'
import { capitalized } from '../../lib/text/capitalized.js'
import { coerce, hasShape, toApiForm, type Shape } from './shape.js'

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

/** Describes a field that is always stored, and is read as empty ('', 0, false, [] or {}) if it is missing. */
export const required = (shape: Shape, api?: string): Field<never> => ({
  shape,
  ...(api !== undefined && { api }),
  default: (coerce(shape, undefined, unchanged) ?? {}) as never,
  alwaysStored: true,
})

/** Describes a string that is always stored and has one of the values. Anything else is read as the first. */
export const requiredOneOf = <const Value extends string>(first: Value, ...others: Value[]): Field<Value> => ({
  shape: 'string',
  oneOf: [first, ...others],
  default: first,
  alwaysStored: true,
})

type NamedField = Field & { readonly key: string }

const unchanged = (key: string): string => key

/** Derives the codecs, the validation and the equality of a record type from the description of its fields. */
export class FieldTable<Data extends object> {
  /** In the order in which they are stored. */
  readonly fields: readonly NamedField[]
  readonly apiFields: readonly (NamedField & { readonly api: string })[]
  readonly #defaults: Fields

  constructor(fields: FieldsOf<Data>) {
    this.fields = Object.entries<Field>(fields).map(([key, field]) => ({ ...field, key }))
    this.apiFields = this.fields.flatMap(({ api, ...field }) => (api === undefined ? [] : { ...field, api }))
    this.#defaults = Object.fromEntries(
      this.fields.flatMap(field => (field.default === undefined ? [] : [[field.key, field.default]])),
    )
  }

  /** Copies the fields from an object. Missing and empty ones get their defaults, and unknown ones are dropped. */
  read(source: object): Data {
    const data = { ...this.#defaults }
    for (const field of this.fields) assign(data, field, (source as Fields)[field.key], unchanged)
    return data as Data
  }

  /** Like {@link read}, for an object of the HTTP API or of a Consul snapshot. */
  fromApi(source: Fields): Data {
    const data = { ...this.#defaults }
    for (const field of this.apiFields) assign(data, field, source[field.api], capitalized)
    return data as Data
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
}

function assign(data: Record<string, unknown>, field: NamedField, raw: unknown, keyOf: (key: string) => string): void {
  if (raw === undefined || raw === null || field.oneOf?.includes(raw) === false) return
  const value = coerce(field.shape, raw, keyOf)
  if (value !== undefined && !sameData(value, field.default ?? field.omitIf)) data[field.key] = value
}
