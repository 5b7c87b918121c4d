import { checkKinds } from './all.js'
import { enterpriseKeys, entryKeys, runKeys } from './common-keys.js'
import type { CheckKey, CheckKeyType } from './key.js'

type JsonSchema = Readonly<Record<string, unknown>>

const text = { type: 'string' }
const texts = { type: 'array', items: text }

const valueSchemas: Readonly<Record<CheckKeyType, JsonSchema>> = {
  text,
  target: { type: ['string', 'boolean'] },
  flag: { type: 'boolean' },
  count: { type: 'integer' },
  duration: { $ref: '#/$defs/duration' },
  texts,
  textMap: { type: 'object', additionalProperties: text },
  list: { type: 'array' },
  free: { type: 'object' },
  object: { type: 'object', additionalProperties: false },
  textsMap: { type: 'object', additionalProperties: texts },
}

const duration = {
  'description': 'Go syntax: `300ms`, `5s`, `2m`, `1h30m`. Units are ns, us, ms, s, m, h; there are no days.',
  'type': 'string',
  'pattern': '^(?![\\s\\S]{65})[+-]?(0|((\\d+\\.?\\d*|\\.\\d+)(ns|us|µs|μs|ms|s|m|h))+)$',
  'x-format': 'duration',
}

/**
 * Returns the JSON Schema of a check in a file. `tools/generate.mjs` uses it to generate validators, types, key tables
 * and `schemas/check.schema.json`. Aliases come after the canonical keys.
 */
export function checkSchema(): JsonSchema {
  const keys = [entryKeys, ...checkKinds.map(kind => kind.keys), runKeys, enterpriseKeys].flatMap(table =>
    Object.entries(table),
  )
  const isAlias = ([, key]: [string, CheckKey]): boolean => key.aliasOf !== undefined
  const properties = [...keys.filter(key => !isAlias(key)), ...keys.filter(isAlias)]
  return {
    '$schema': 'https://json-schema.org/draft/2020-12/schema',
    '$id': 'check.schema.json',
    'title': 'WrittenCheck',
    'description': 'A health check of a service or of the node.',
    'x-noun': 'a check',
    'type': 'object',
    'additionalProperties': false,
    'properties': Object.fromEntries(properties.map(([name, key]) => [name, propertyOf(key)])),
    '$defs': { duration },
  }
}

const propertyOf = ({ value, description, default: fallback, aliasOf, fields, schema }: CheckKey): JsonSchema => ({
  description,
  ...valueSchemas[value],
  ...(fallback !== undefined && { default: fallback }),
  ...(fields !== undefined && {
    properties: Object.fromEntries(Object.entries(fields).map(([name, key]) => [name, propertyOf(key)])),
  }),
  ...schema,
  ...(aliasOf !== undefined && { 'x-alias-of': aliasOf }),
})
