import t from 'tap'
import { mainAddress } from '../../src/model/catalog/served-addresses.js'

void t.test('the main address of an instance is the one that DNS serves in the family of its address', async t => {
  const both = { lan_ipv4: { address: '192.0.2.4' }, lan_ipv6: { address: '2001:db8::6' } }
  for (const [address, taggedAddresses, node, expected] of [
    ['192.0.2.1', null, '192.0.2.9', '192.0.2.1'],
    ['192.0.2.1', both, '2001:db8::9', '192.0.2.4'],
    ['2001:db8::1', both, '192.0.2.9', '2001:db8::6'],
    ['192.0.2.1', { lan_ipv6: both.lan_ipv6 }, '192.0.2.9', '192.0.2.1'],
    ['192.0.2.1', { lan: both.lan_ipv4, wan_ipv4: both.lan_ipv4 }, '192.0.2.9', '192.0.2.1'],
    ['db.example.com', null, '2001:db8::9', 'db.example.com'],
    ['db.example.com', both, '192.0.2.9', '192.0.2.4'],
    ['', both, '2001:db8::9', '2001:db8::6'],
    ['', { lan_ipv6: both.lan_ipv6 }, '192.0.2.9', '192.0.2.9'],
  ] as const)
    t.equal(mainAddress({ address, taggedAddresses }, node), expected, JSON.stringify([address, taggedAddresses]))
})
