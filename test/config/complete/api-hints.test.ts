import t from 'tap'
import { checkFromApi, serviceFromApi } from '../../../src/config/index.js'
import { checkKeys, serviceKeys, type KeyNode } from '../../../src/generated/keys.js'
import type { Fields } from '../../../src/lib/data/plain-data.js'
import { MusterError } from '../../../src/lib/errors.js'

const limits = { checkOutputMaxSize: 4096 }
const ttl = { TTL: '10s' }

/** The error of a registration, whose hint becomes `X-Muster-Hint`. */
function errorOf(register: () => unknown): MusterError | undefined {
  try {
    register()
    return undefined
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    return error
  }
}

t.test('the field that a hint proposes for a key of a config file is accepted', t => {
  const bodies: readonly (readonly [KeyNode, (fields: Fields) => unknown])[] = [
    [serviceKeys, fields => serviceFromApi({ Name: 'web', ...fields }, limits)],
    [checkKeys, fields => serviceFromApi({ Name: 'web', Check: { ...ttl, ...fields } }, limits)],
    [checkKeys, fields => checkFromApi({ Name: 'c', ...ttl, ...fields }, limits)],
  ]
  const proposed = bodies.flatMap(([{ keys = {} }, register]) =>
    Object.keys(keys).flatMap(key => {
      const field = /^write (\w+)(?:,|$)/.exec(errorOf(() => register({ [key]: 'a' }))?.hint ?? '')?.[1]
      if (field === undefined) return []
      t.notMatch(errorOf(() => register({ [field]: 'a' }))?.message ?? '', 'unknown field', key)
      return `${key} ${field.toLowerCase()}`
    }),
  )
  t.strictSame(
    proposed.filter(pair => pair !== 'id checkid' && !/^(\w+) \1$/.test(pair.replaceAll('_', ''))),
    [],
  )
  t.ok(proposed.includes('socket_path socketpath'))
  t.end()
})

t.test('the values that a hint proposes for a registration are accepted', t => {
  const http = { Name: 'c', HTTP: 'http://web/', Interval: '10s' }
  const cases: readonly (readonly [wrong: unknown, (value: unknown) => Fields])[] = [
    ['soon', Interval => ({ ...http, Interval })],
    ['2x', status => ({ ...http, Expect: { Status: [status] } })],
    ['0s', MaxLatency => ({ ...http, Expect: { MaxLatency } })],
    ['status', pointer => ({ ...http, Expect: { JSON: { [String(pointer)]: 'up' } } })],
  ]
  for (const [wrong, body] of cases) {
    const hint = errorOf(() => checkFromApi(body(wrong), limits))?.hint ?? ''
    const values = hint.match(/"[^"]*"/g) ?? []
    t.ok(values.length > 0, String(wrong))
    for (const value of values)
      t.equal(
        errorOf(() => checkFromApi(body(JSON.parse(value)), limits)),
        undefined,
        value,
      )
  }
  t.end()
})
