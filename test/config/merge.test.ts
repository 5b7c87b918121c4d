import t from 'tap'
import { merge } from '../../src/config/combine/merge.js'
import type { SettingsSource } from '../../src/config/combine/merge.js'
import fc from '../support/fast-check.js'

const source = (file: string, value: Record<string, unknown>): SettingsSource => ({
  value,
  locate: path => ({ file, line: path.length, column: 1 }),
})
const merged = (...values: Record<string, unknown>[]): unknown =>
  merge(values.map((value, i) => source(`f${i}`, value))).value

const cases: readonly [string, Record<string, unknown>[], unknown][] = [
  ['merging no config files gives an empty object', [], {}],
  ['the last config file wins for a scalar', [{ log_level: 'INFO' }, { log_level: 'WARN' }], { log_level: 'WARN' }],
  ['a key that a later config file omits retains its value', [{ retry_max: 3 }, {}], { retry_max: 3 }],
  [
    'zero, false and the empty string override the values of earlier config files',
    [
      { a: 3, b: true, c: 'x' },
      { a: 0, b: false, c: '' },
    ],
    { a: 0, b: false, c: '' },
  ],
  [
    'lists from several config files are concatenated in order, including duplicates',
    [{ recursors: ['1', '2'] }, { recursors: ['2', '3'] }],
    { recursors: ['1', '2', '2', '3'] },
  ],
  [
    'an empty list in a later config file does not clear the earlier list',
    [{ recursors: ['1'] }, { recursors: [] }],
    { recursors: ['1'] },
  ],
  [
    'maps from several config files are merged key by key',
    [{ node_meta: { a: '1', b: '1' } }, { node_meta: { b: '2', c: '3' } }],
    { node_meta: { a: '1', b: '2', c: '3' } },
  ],
  [
    'objects from several config files are merged field by field, at any depth',
    [{ dns_config: { soa: { retry: 1 }, a: 1 } }, { dns_config: { soa: { expire: 2 } } }],
    { dns_config: { soa: { retry: 1, expire: 2 }, a: 1 } },
  ],
]
for (const [name, values, expected] of cases) {
  t.test(name, t => {
    t.strictSame(merged(...values), expected)
    t.end()
  })
}

t.test('a merged setting records the location of the config file that supplied its value', t => {
  const result = merge([
    { value: { log_level: 'DEBUG' } },
    source('a', { log_level: 'INFO', recursors: ['1'] }),
    source('b', { log_level: 'WARN', recursors: ['2'], dns_config: { soa: { retry: 1 } } }),
  ])
  t.equal(result.origin('log_level')?.file, 'b')
  t.equal(result.origin('recursors[0]')?.file, 'a')
  t.equal(result.origin('recursors[1]')?.file, 'b')
  t.equal(result.origin('dns_config.soa.retry')?.line, 3)
  t.equal(result.origin('datacenter'), undefined)
  t.end()
})

t.test('a conflict is reported only if two config files set a scalar to different values', t => {
  const codes = (...sources: SettingsSource[]): string[] =>
    merge(sources).conflicts.map(({ key, at, other }) => `${key ?? ''} ${other?.file ?? ''}<${at?.file ?? ''}`)
  t.strictSame(codes(source('a', { log_level: 'INFO' }), source('b', { log_level: 'WARN' })), ['log_level a<b'])
  t.strictSame(codes(source('a', { log_level: 'INFO' }), source('b', { log_level: 'INFO' })), [])
  t.strictSame(codes(source('a', { node_meta: { x: '1' } }), source('b', { node_meta: { x: '2', y: '1' } })), [
    'node_meta.x a<b',
  ])
  t.strictSame(
    codes(source('a', { log_level: 'INFO' }), { value: { log_level: 'WARN' } }),
    [],
    'a flag overrides a file without a conflict',
  )
  const secrets = merge([
    source('a', { acl: { tokens: { default: 's1' } }, encrypt: 'k1' }),
    source('b', { acl: { tokens: { default: 's2' } }, encrypt: 'k2' }),
  ]).conflicts.map(({ message }) => message)
  t.match(secrets, [/"acl.tokens.default" is hidden here/])
  t.notMatch(secrets.join(), /s1|s2/, 'secrets are not quoted')
  t.strictSame(codes(source('a', { recursors: ['1'] }), source('b', { recursors: ['2'] })), [], 'lists never conflict')
  t.end()
})

const leaf = fc.oneof(fc.integer(), fc.string(), fc.boolean())
const key = fc.constantFrom('a', 'b', 'c')
const plain = { noNullPrototype: true }
const settings = fc.dictionary(key, fc.oneof(leaf, fc.dictionary(key, leaf, plain)), plain)

t.test('merging config files is idempotent and associative, and does not modify its inputs', t => {
  fc.assert(
    fc.property(settings, value => {
      t.strictSame(merged(value), value, 'a single source is unchanged', { diagnostic: false })
      t.strictSame(merged(value, value), value, 'merging is idempotent', { diagnostic: false })
      t.strictSame(merged(value, {}), value, 'an empty source changes nothing', { diagnostic: false })
    }),
    { numRuns: 50 },
  )
  fc.assert(
    fc.property(settings, settings, settings, (a, b, c) => {
      t.strictSame(merged(merged(a, b) as Record<string, unknown>, c), merged(a, b, c), 'merging is associative', {
        diagnostic: false,
      })
      const input = JSON.stringify([a, b])
      merged(a, b)
      t.equal(JSON.stringify([a, b]), input, 'the inputs are not modified')
    }),
    { numRuns: 50 },
  )
  t.end()
})
