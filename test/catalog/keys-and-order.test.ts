import t from 'tap'
import { canonicalAddress, checkKey, nodeKey, serviceKey } from '../../src/catalog/index.js'
import { compareText } from '../../src/lib/text/text-order.js'
import {
  decodeCheck,
  decodeNode,
  decodeService,
  encodeCheck,
  encodeNode,
  encodeService,
} from '../../src/catalog/entry-codec.js'
import { storedCheckFields } from '../../src/model/catalog/check-fields.js'
import { serviceFields } from '../../src/model/catalog/service-fields.js'
import { pair } from '../../src/catalog/order.js'
import { revision } from '../../src/store/index.js'
import fc from '../support/fast-check.js'
import { checkData, nodeData, serviceData } from './samples.js'

const text = fc.oneof(
  fc.string({ unit: 'grapheme' }),
  fc.string({ unit: fc.constantFrom('a', 'B', '/', '%', '\0', '\u0001', '-', 'é', '\uffff', '𝒳') }),
)
const anyUnits = fc
  .array(fc.integer({ min: 0, max: 0xffff }), { maxLength: 6 })
  .map(units => String.fromCharCode(...units))
const sign = (value: number): number => Math.sign(value)
const entry = (value: Uint8Array) => ({ key: 'k', value, created: revision(3), modified: revision(7) })
const at = { created: 3, modified: 7 }

void t.test('compareText orders strings by their UTF-8 bytes', async () => {
  fc.assert(
    fc.property(text, text, (a, b) => sign(compareText(a, b)) === sign(Buffer.compare(Buffer.from(a), Buffer.from(b)))),
  )
})

void t.test('index keys made of two strings sort by the first, then by the second, and never collide', async () => {
  fc.assert(
    fc.property(
      text,
      text,
      text,
      text,
      (a, b, c, d) => sign(compareText(pair(a, b), pair(c, d))) === sign(compareText(a, c) || compareText(b, d)),
    ),
  )
})

void t.test('the store key of a service is valid UTF-8 without control characters, and is unique', async () => {
  fc.assert(
    fc.property(anyUnits, anyUnits, anyUnits, anyUnits, (a, b, c, d) => {
      const one = serviceKey(a, b)
      const other = serviceKey(c, d)
      const whole = Buffer.from(one).toString() === one && !/\p{Cc}/u.test(one) && one.split('/').length === 3
      return whole && (one === other) === (a.toLowerCase() === c.toLowerCase() && b === d)
    }),
  )
})

for (const [name, key, expected] of [
  ['lowercases the node name', nodeKey('Web.Host-1'), 'node/web.host-1'],
  ['preserves the case of a service ID', serviceKey('N1', 'Web'), 'service/n1/Web'],
  ['escapes slashes and percent signs', checkKey('a/b', '100%/x'), 'check/a%2fb/100%25%2fx'],
  ['escapes control characters', checkKey('a', 'b\nc'), 'check/a/b%0ac'],
  ['leaves non-ASCII letters unescaped', nodeKey('Größe'), 'node/größe'],
  ['escapes an unpaired surrogate', nodeKey('a\ud800'), 'node/a%ud800'],
] as const) {
  void t.test(`the store key of a catalog entry ${name}`, async t => {
    t.equal(key, expected)
  })
}

void t.test('stored nodes, services and checks round-trip, and get their revisions from the store', async t => {
  const node = nodeData({ node: 'n1', meta: { a: 'ü' }, taggedAddresses: { wan: '198.51.100.1' } })
  t.strictSame(decodeNode(entry(encodeNode(node))), { ...node, ...at })
  const service = serviceData({
    id: 'web',
    tags: ['b', 'a'],
    taggedAddresses: { wan: { address: '198.51.100.1', port: 81 } },
    meta: {},
    weights: { passing: 5, warning: 0 },
  })
  t.strictSame(decodeService(entry(encodeService(service))), { ...service, ...at })
  const check = {
    ...checkData({ id: 'c', serviceId: 'web', definition: { HTTP: 'http://x', Header: { a: ['b'] } } }),
    serviceName: 'web',
    serviceTags: ['t'],
  }
  t.strictSame(decodeCheck(entry(encodeCheck(check))), { ...check, ...at })
  const read = { ...node, created: 1, modified: 2 }
  t.strictSame(encodeNode(read), encodeNode(node), 'revisions are not written into the value')
})

void t.test('empty fields that a stored catalog entry omits are restored when it is decoded', async t => {
  const text = fc.constantFrom('', 'x')
  const weight = fc.nat(2)
  const map = fc.constantFrom(null, {})
  const services = fc.record({
    kind: text,
    address: text,
    socketPath: text,
    tags: fc.array(text),
    taggedAddresses: map,
    meta: map,
    weights: fc.record({ passing: weight, warning: weight }),
    enableTagOverride: fc.boolean(),
  })
  const checks = fc.record({ notes: text, output: text, serviceId: text, serviceName: text, type: text })
  fc.assert(
    fc.property(services, checks, (ofService, ofCheck) => {
      const service = serviceData({ id: 'web', ...ofService })
      const check = { ...checkData({ id: 'c' }), ...ofCheck, serviceTags: service.tags }
      return (
        serviceFields.equal(decodeService(entry(encodeService(service))), service)
        && storedCheckFields.equal(decodeCheck(entry(encodeCheck(check))), check)
      )
    }),
  )
  t.notMatch(String(encodeService(serviceData({ id: 'web' }))), 'socketPath')
})

void t.test('missing fields of a stored catalog entry decode as empty, and unknown fields are ignored', async t => {
  const bytes = (value: unknown) => entry(Buffer.from(JSON.stringify(value)))
  t.strictSame(decodeNode(bytes({ node: 'n1', colour: 'red' })), { ...nodeData({ node: 'n1', address: '' }), ...at })
  t.strictSame(decodeService(bytes({ node: 'n1', id: 'a', name: 'a', meta: 5, tags: 'x' })), {
    ...serviceData({ id: 'a' }),
    ...at,
  })
  t.strictSame(decodeCheck(bytes({ node: 'n1', id: 'a' })), {
    ...checkData({ id: 'a', name: '', status: '' }),
    serviceName: '',
    serviceTags: [],
    ...at,
  })
})

for (const [name, bytes] of [
  ['not JSON', 'garbage'],
  ['a list', '[]'],
  ['empty', ''],
  ['null', 'null'],
] as const) {
  void t.test(`a stored node that is ${name} fails to decode with CATALOG_UNREADABLE`, async t => {
    t.throws(() => decodeNode(entry(Buffer.from(bytes))), { code: 'CATALOG_UNREADABLE', message: /key k/ })
  })
}

void t.test('IPv6 addresses are normalized to their canonical form, and host names to lowercase', async t => {
  for (const [given, expected] of [
    ['192.0.2.1', '192.0.2.1'],
    ['2001:DB8:0:0::1', '2001:db8::1'],
    ['Host.Example', 'host.example'],
    ['not:an:address', 'not:an:address'],
    ['', ''],
  ] as const)
    t.equal(canonicalAddress(given), expected)
})
