import { checkKinds } from './all.js'
import { runKeys } from './common-keys.js'
import type { CheckKey, CheckKeys } from './key.js'

/** The keys of every kind, plus the shared run keys. */
const all: readonly [name: string, key: CheckKey][] = [...checkKinds.map(({ keys }) => keys), runKeys].flatMap(
  (keys: CheckKeys) => Object.entries(keys),
)

/** A check key in the HTTP API. `name` is its name in files, and responses use the first of its `spellings`. */
export interface ApiKey {
  readonly name: string
  readonly spellings: readonly [shown: string, ...others: string[]]
  readonly value: CheckKey['value']
  /** Whether check definitions in catalog writes have this key. */
  readonly inCatalog: boolean
  /** The keys of an object. */
  readonly fields: readonly ApiKey[]
}

const apiKeysOf = (keys: typeof all): readonly ApiKey[] =>
  keys.flatMap(([name, { api, value, inCatalog = true, fields = {} }]) =>
    api === undefined ? [] : [{ name, spellings: api, value, inCatalog, fields: apiKeysOf(Object.entries(fields)) }],
  )

/** The keys that define how a check runs. Excludes identity keys such as ID, name and service. */
export const apiKeys: readonly ApiKey[] = apiKeysOf(all)

/** Maps key names in files to field names in API responses. */
export const apiNames: ReadonlyMap<string, string> = new Map(apiKeys.map(({ name, spellings }) => [name, spellings[0]]))
