/**
 * The value type of a check key. A `target` is a string or `true`, `textsMap` is a map of string lists, `list` and
 * `free` hold any values, and an `object` has {@link CheckKey.fields}.
 */
export type CheckKeyType =
  | 'text'
  | 'target'
  | 'flag'
  | 'count'
  | 'duration'
  | 'texts'
  | 'textMap'
  | 'textsMap'
  | 'list'
  | 'free'
  | 'object'

/**
 * Describes one key of a check in files and HTTP bodies. The JSON Schema, the request parsing tables and the response
 * field names are derived from it.
 */
export interface CheckKey {
  readonly value: CheckKeyType
  /** Shown in editors and the reference documentation. */
  readonly description: string
  readonly default?: unknown
  /** Its case-insensitive names in the HTTP API. Responses use the first. If omitted, the key exists only in files. */
  readonly api?: readonly [shown: string, ...others: string[]]
  /** False if check definitions in catalog writes do not have this key. */
  readonly inCatalog?: false
  /** The keys of an `object`. */
  readonly fields?: CheckKeys
  /** The key that this one is an alias of in files. */
  readonly aliasOf?: string
  /** Additional schema keywords: `enum`, `minimum`, and the `x-` keywords of `tools/generate.mjs`. */
  readonly schema?: Readonly<Record<string, unknown>>
}

/** Keyed by their names in files. */
export type CheckKeys = Readonly<Record<string, CheckKey>>
