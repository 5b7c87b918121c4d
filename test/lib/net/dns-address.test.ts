import t from 'tap'
import { aliasCycles } from '../../../src/model/catalog/alias-cycles.js'
import { dnsAddressError } from '../../../src/lib/net/dns-address.js'

const fine = [
  '',
  '10.1.2.3',
  'fd00::1',
  '::ffff:10.0.0.1',
  'web',
  'web.example.com',
  'web.example.com.',
  'under_score.example',
  'a-1.b',
  `${'a'.repeat(63)}.de`,
]
const invalid: readonly (readonly [address: string, why: string, hint: string])[] = [
  ['10.1.2.3:80', 'it has a port', 'write "10.1.2.3" as the address, and 80 as the port'],
  ['web.example:8080', 'it has a port', 'write "web.example" as the address, and 8080 as the port'],
  ['[fd00::1]', 'it has brackets', 'write "fd00::1" as the address'],
  ['[fd00::1]:80', 'it has brackets and a port', 'write "fd00::1" as the address, and 80 as the port'],
  [' 10.1.2.3', 'it contains whitespace', 'write one IP address or one host name'],
  ['10.1.2.3 ', 'it contains whitespace', 'write one IP address or one host name'],
  ['two names', 'it contains whitespace', 'write one IP address or one host name'],
  ['fe80::1%eth0', 'the zone after "%" is only valid on this machine', 'write an address that others can reach'],
  ['http://web.example/', 'it is a URL', 'write "web.example" as the address'],
  ['host..dots', 'it has an empty label', 'write an IP address or a host name'],
  ['.host', 'it has an empty label', 'write an IP address or a host name'],
  ['10.1.2', 'it is not a valid IPv4 address', 'write an IP address or a host name'],
  ['10.1.2.300', 'it is not a valid IPv4 address', 'write an IP address or a host name'],
  ['ho/st', '"ho/st" is not a valid host name label', 'write an IP address or a host name'],
  ['-web', '"-web" is not a valid host name label', 'write an IP address or a host name'],
  ['fd00::zz', '"fd00::zz" is not a valid host name label', 'write an IP address or a host name'],
  ['a'.repeat(64), 'a label is longer than 63 characters', 'write an IP address or a host name'],
  [
    `${'a.'.repeat(127)}de`,
    'a host name can have at most 253 characters, this one has 256',
    'write an IP address or a host name',
  ],
]

t.test('IP addresses and well-formed host names pass validation as addresses that DNS can serve', t => {
  for (const address of fine) t.equal(dnsAddressError(address), undefined, address)
  t.end()
})

t.test('an address that DNS cannot serve is reported with the reason and a hint', t => {
  for (const [address, why, hint] of invalid) {
    const found = dnsAddressError(address)
    t.ok(found?.text.endsWith(` cannot be served over DNS: ${why}`), `${address}: ${found?.text ?? 'fine'}`)
    t.equal(found?.hint, hint)
  }
  t.end()
})

const cycles: readonly (readonly [
  name: string,
  targets: Readonly<Record<string, readonly string[]>>,
  found: readonly (readonly string[])[],
])[] = [
  ['no cycle', { a: ['b'], b: ['c'] }, []],
  ['a cycle of two', { a: ['b'], b: ['a'] }, [['a', 'b']]],
  ['a cycle of three, entered from outside', { x: ['a'], a: ['b'], b: ['c'], c: ['a'] }, [['a', 'b', 'c']]],
  ['a self-reference is ignored', { a: ['a'] }, []],
  [
    'two cycles that share a service',
    { a: ['b', 'c'], b: ['a'], c: ['a'] },
    [
      ['a', 'b'],
      ['a', 'c'],
    ],
  ],
  ['a diamond', { a: ['b', 'c'], b: ['d'], c: ['d'], d: ['e'] }, []],
  ['two paths that close one cycle', { a: ['b', 'c'], b: ['d'], c: ['d'], d: ['a'] }, [['a', 'b', 'd']]],
]

t.test('services whose alias checks refer to each other in a cycle are detected', t => {
  for (const [name, targets, found] of cycles) t.strictSame(aliasCycles(new Map(Object.entries(targets))), found, name)
  t.end()
})

t.test('cycle detection takes linear time on a long chain of alias checks', t => {
  let lookups = 0
  const targets = new Map<string, readonly string[]>(Array.from({ length: 20_000 }, (_, i) => [`s${i}`, [`s${i + 1}`]]))
  const counting = new (class extends Map<string, readonly string[]> {
    override get(key: string): readonly string[] | undefined {
      lookups++
      return super.get(key)
    }
  })(targets)
  t.strictSame(aliasCycles(counting), [])
  t.ok(lookups <= 50_000, `${lookups} lookups`)
  t.end()
})
