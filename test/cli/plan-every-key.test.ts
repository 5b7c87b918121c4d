// Changes each key of the schemas. If a new key accepts none of the samples in any context, add a sample or a context.
import fs from 'node:fs'
import path from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { rootCertificates } from 'node:tls'
import t from 'tap'
import { entriesOf } from '../../src/config/complete/entries.js'
import { validateText } from '../../src/config/index.js'
import { readContent } from '../../src/config/read/content.js'
import { declaringKeys, dotted, valueAt, type Path } from '../../src/config/read/keys.js'
import { configKeys, type KeyNode } from '../../src/generated/keys.js'
import { fieldsOf } from '../../src/lib/data/plain-data.js'
import { commandLine } from '../support/command-line.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const strings = [
  ...['b', 'a', '192.0.2.1', '192.0.2.2', '192.0.2.1:81', '192.0.2.1:82', '2001:db8::1', '192.0.2.0/24', '/a/', '/b/'],
  ...['https://a:1', 'https://b:1', 'unix:///a', 'a:dc1', '2m', '0600', '1.20.0', 'tls12', 'deny', 'builtin/dns'],
  ...['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', '00000000-0000-4000-8000-000000000001', '2099-01-01T00:00:00Z'],
  ...[Buffer.alloc(32).toString('base64'), 'operator = "read"', 'operator = "write"', 'value.a == b', 'passing', ''],
  'enforcing',
]
const byType: Readonly<Record<string, readonly unknown[]>> = {
  string: strings,
  boolean: [true, false],
  integer: [3, 5, 1, 200, 2000, 2 ** 24, 2 ** 31],
  number: [3, 5],
}

function samplesOf(node: KeyNode | undefined): readonly unknown[] {
  if (node === undefined) return strings
  if (node.kind === 'list') return [...samplesOf(node.item), {}].map(one => [one])
  if (node.kind !== 'scalar')
    return [
      ...['region', '/a'].flatMap(key => samplesOf(node.item).map(one => ({ [key]: one }))),
      { JWKSURL: 'https://b', BoundAudiences: ['a'] },
    ]
  if (node.format === 'duration') return ['2m', '3m', '9h', '1s']
  return node.values ?? (node.types.length === 0 ? strings : node.types.flatMap(type => byType[type] ?? []))
}

/** A schema that several keys refer to, such as that of a check, is visited at the first of them. */
function keysOf(node: KeyNode, at: Path = [], seen = new Set<unknown>()): readonly (readonly [Path, KeyNode])[] {
  if (node.item?.keys !== undefined) return keysOf(node.item, [...at, node.kind === 'list' ? 0 : 'a'], seen)
  if (node.keys === undefined) return [[at, node]]
  if (seen.has(node.keys))
    return [[[...at, 'contents' in node.keys ? 'contents' : 'name'], { ...node, kind: 'scalar', types: [] }]]
  seen.add(node.keys)
  return Object.entries(node.keys)
    .sort(([a], [b]) => Number(b === 'check') - Number(a === 'check'))
    .flatMap(([key, one]) => (key === '$schema' ? [] : keysOf(one, [...at, key], seen)))
}

const interval = '1h'
const check = { name: 'c', ttl: '1h' }
const service = { name: 'a', check, checks: [check], tags_from_checks: { a: { tcp: 'a:1', interval } } }
const probe = { name: 'c', tcp: 'a:1', interval }
const template = { destination: 'out', contents: 'c' }
const named = (fields: object) => ['c', 'a'].map(name => ({ name, ...fields }))
const binding = { name: 'c', auth_method: 'a', bind_type: 'service', bind_name: 'c' }
const jwt = { type: 'jwt', config: { JWKSURL: 'https://a', BoundAudiences: ['a'], ClaimMappings: { a: 'a' } } }
const declared = {
  policies: named({ rules: '' }),
  roles: named({}),
  auth_methods: [...named(jwt), { name: 'b', ...jwt }],
  binding_rules: [binding],
  tokens: [{ name: 'c', secret_file: 'c' }],
  join_tokens: [{ name: 'c', secret_file: 'd' }],
}
const tls = { ca_file: 'ca', cert_file: 'cert', key_file: 'key' }

/** The keys that other keys require. */
const contexts: readonly object[] = [
  ...[
    {},
    { interval },
    { http: 'http://a', interval },
    { tls: 'a:1', interval },
    { args: ['c'], interval, failures_before_critical: 9 },
  ].map(one => ({
    check: { name: 'c', ...one },
  })),
  { service, services: [{ name: 'c' }], checks: [check] },
  { service: { name: 'a', tagged_addresses: { a: { address: 'c' } }, ports: [{ name: 'c', port: 1, default: true }] } },
  ...[
    { type: 'key', key: 'c' },
    { type: 'service', service: 'c' },
    ...['keyprefix', 'checks', 'event', 'agent_service'].map(type => ({ type })),
  ].map(one => ({ watches: [{ args: ['c'], ...one }] })),
  ...[{}, { handler_type: 'http', http_handler_config: { path: 'http://c' } }].map(one => ({
    watches: [{ type: 'nodes', ...one }],
  })),
  { templates: [template] },
  { template: [template] },
  { templates: [{ destination: 'out' }] },
  ...[{ key: 'c' }, { key: 'c', value: 'c' }, { prefix: 'c', directory: 'c' }].map(one => ({ kv: [one] })),
  ...[{}, { template: { type: 'name_prefix_match' } }].map(one => ({
    prepared_queries: [{ name: 'c', service: { service: 'c' }, ...one }],
  })),
  { nodes: [{ name: 'c', address: 'c', locality: { region: 'c' }, check: probe, checks: [{ ...probe, name: 'd' }] }] },
  { acl: { declared } },
  {
    acl: {
      declared: {
        ...declared,
        binding_rules: [{ ...binding, bind_type: 'templated-policy', bind_name: 'builtin/service' }],
      },
    },
  },
  { server: true, ...tls, store: { etcd: { endpoints: ['https://c:1'], user: 'c', password: 'c', ...tls } } },
]

function withValue(config: unknown, [step, ...rest]: Path, value: unknown): unknown {
  if (step === undefined) return value
  const member = withValue(valueAt(config, [step]), rest, value)
  if (typeof step === 'string') return { ...fieldsOf(config), [step]: member }
  return [member, ...(Array.isArray(config) ? (config as unknown[]).slice(1) : [])]
}

const isSetting = (key: Path): boolean => !declaringKeys.has(key[0]) && !key.includes(0)

/** Resolves settings only where it must, since that is the slow step. */
function isValid(text: string, key: Path): boolean {
  const content = readContent('a.json', text, 'json')
  if (!content.ok) return false
  if (declaringKeys.has(key[0])) return entriesOf(content, { checkOutputMaxSize: 4096 }).ok
  return validateText('a.json', text, 'json').diagnostics.every(({ severity }) => severity !== 'error')
}

/** Returns two configurations that differ only in one key, and that are valid as single files. */
function pairFor(key: Path, node: KeyNode): readonly string[] {
  const candidates =
    isSetting(key) && key[0] !== 'store' ? [{ server: true, ...tls }] : contexts.filter(one => String(key[0]) in one)
  const searches = candidates
    // An alias is ignored next to the key that it stands for.
    .filter(context => valueAt(context, key.with(-1, node.aliasOf ?? '')) === undefined)
    .map(context => ({
      context,
      valid: new Set([JSON.stringify(context)].filter(text => isSetting(key) || isValid(text, key))),
    }))
  // Stating the default is a change only for settings and watches, which are compared as they are written.
  for (const value of samplesOf(node).filter(one => isSetting(key) || key[0] === 'watches' || one !== node.default))
    for (const { context, valid } of searches) {
      const text = JSON.stringify(withValue(context, key, value))
      if (isValid(text, key) && valid.add(text).size === 2) return [...valid]
    }
  return []
}

const kubernetes = {
  Host: 'https://a',
  CACert: rootCertificates[0],
  ServiceAccountJWT: 'eyJhbGciOiJSUzI1NiJ9.e30.AAAA',
}

/** The keys that cannot change alone. */
const coupled: Readonly<Record<string, readonly object[]>> = {
  'service.ports[0].default': [1, 2].map(main => ({
    service: { name: 'a', ports: [1, 2].map(port => ({ name: `p${port}`, port, default: port === main })) },
  })),
  'acl.declared.auth_methods[0].type': [jwt, { type: 'kubernetes', config: kubernetes }].map(method => ({
    acl: { declared: { auth_methods: named(method) } },
  })),
}

t.test('plan shows a change to every key of the schemas', async t => {
  const files = [0, 1].map(() => path.join(temporaryDirectory(t), 'a.json'))
  const missed: string[] = []
  for (const [key, node] of keysOf(configKeys)) {
    // The plan never waits for I/O, and the test runner needs the event loop.
    await setImmediate()
    const pair = coupled[dotted(key)]?.map(one => JSON.stringify(one)) ?? pairFor(key, node)
    for (const [i, file] of files.entries()) fs.writeFileSync(file, pair[i] ?? '{}')
    const { code, out, err } = await commandLine(['plan', ...files])
    const mustBeNamed = isSetting(key) && node.aliasOf === undefined
    if (code !== 2 || err.includes('invalid-baseline') || (mustBeNamed && !out.includes(`~ setting ${key.join('.')}:`)))
      missed.push(`${dotted(key)}: ${pair[1] ?? 'no valid sample'}`)
  }
  t.strictSame(missed, [])
})
