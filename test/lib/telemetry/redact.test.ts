import t from 'tap'
import type { RouteDeps } from '../../../src/http/deps.js'
import { allRoutes } from '../../../src/http/routes/index.js'
import { cleanFields, scrub } from '../../../src/lib/telemetry/redact.js'
import fc from '../../support/fast-check.js'
import { settingsWith } from '../../http/support/settings.js'

void t.test('secrets in URLs and headers are masked in log messages, and long messages are truncated', t => {
  for (const [text, expected] of [
    ['GET /v1/kv/x?token=abc-1&raw', 'GET /v1/kv/x?token=<hidden>&raw'],
    [
      'http://db/?api_key=abc&access_token=def&token_ttl=5',
      'http://db/?api_key=<hidden>&access_token=<hidden>&token_ttl=5',
    ],
    ['PUT /v1/acl//destroy/abc?dc=a', 'PUT /v1/acl//destroy/<hidden>?dc=a'],
    ['/v1/agent/stream?watch=%2Fv1%2Facl%2Finfo%2Fabc', '/v1/agent/stream?watch=%2Fv1%2Facl%2Finfo%2F<hidden>'],
    ['/v1/kv/a?raw;token=abc', '/v1/kv/a?raw;token=<hidden>'],
    ['GET /v1/acl/token/self', 'GET /v1/acl/token/self'],
    ['Authorization: Basic abc', 'Authorization: Basic <hidden>'],
    ['X-Consul-Token: abc', 'X-Consul-Token: <hidden>'],
    ['{"Authorization":"Bearer abc"}', '{"Authorization":"Bearer <hidden>"}'],
    ['http://me:pw@host/path', 'http://me:<hidden>@host/path'],
    ['http://host:8500/a@b', 'http://host:8500/a@b'],
    ['tokens are fine to talk of', 'tokens are fine to talk of'],
  ] as const)
    t.equal(scrub(text), expected)
  t.equal(scrub('x'.repeat(9000)), `${'x'.repeat(8192)}... (9000 characters)`)
  t.end()
})

void t.test('a secret in the URL path is masked in logs, for every route that accepts one', async t => {
  const routes = allRoutes({ settings: () => settingsWith() } as RouteDeps).filter(({ secretRest }) => secretRest)
  t.ok(routes.length >= 5)
  for (const { path } of routes) t.equal(scrub(path.replace('*', 's3cret')), path.replace('*', '<hidden>'))
})

void t.test('log fields are masked, limited in depth and length, and converted to JSON values', t => {
  const circle: Record<string, unknown> = {}
  circle.self = circle
  const cause = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' })
  for (const [name, fields, expected] of [
    ['plain values stay', { a: 1, b: 'x', c: null, d: true, e: [1, 2] }, { a: 1, b: 'x', c: null, d: true, e: [1, 2] }],
    [
      'secrets by name, at any depth and spelling',
      { token: 'a', Inner: { SecretID: 'b', http_password: 'c', list: [{ encrypt: 'd' }] } },
      {
        token: '<hidden>',
        Inner: { SecretID: '<hidden>', http_password: '<hidden>', list: [{ encrypt: '<hidden>' }] },
      },
    ],
    [
      'empty values, booleans, IDs and TTLs are not secrets',
      { token: '', encrypt: true, AccessorTokenID: 'x', token_ttl: 3 },
      { token: '', encrypt: true, AccessorTokenID: 'x', token_ttl: 3 },
    ],
    ['undefined and functions are dropped', { a: undefined, b: () => 1 }, {}],
    [
      'errors with their causes',
      { error: new Error('no answer', { cause }) },
      { error: 'no answer: refused (ECONNREFUSED)' },
    ],
    [
      'types that JSON lacks',
      { big: 10n, date: new Date(0), bytes: Buffer.from('secret'), map: new Map([['a', 1]]), set: new Set([1]) },
      { big: '10', date: '1970-01-01T00:00:00.000Z', bytes: '6 bytes', map: { a: 1 }, set: [1] },
    ],
    ['circular references are cut off', { circle }, { circle: { self: { self: { self: { self: 'object' } } } } }],
    ['long lists are cut', { list: Array(100).fill(0) }, { list: [...Array<unknown>(64).fill(0), '... 36 more'] }],
  ] as const)
    t.strictSame(cleanFields(fields), expected, name)
  t.equal(Object.keys(cleanFields(Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`k${i}`, i])))).length, 65)
  t.end()
})

void t.test('arbitrary log fields serialize to JSON without revealing an ACL token', t => {
  fc.assert(
    fc.property(
      fc.dictionary(fc.string(), fc.anything({ withBigInt: true, withDate: true, withMap: true, withSet: true })),
      anything => {
        const text = JSON.stringify(
          cleanFields({ ...anything, wrapped: { acl_token: 'S3CR3T', url: 'http://x/?token=S3CR3T' } }),
        )
        return !text.includes('S3CR3T')
      },
    ),
  )
  t.end()
})
