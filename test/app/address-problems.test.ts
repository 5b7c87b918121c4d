import t from 'tap'
import { addressFamilyProblems } from '../../src/app/problems/address-problems.js'

const ipv4 = '10.0.0.1'
const ipv6 = 'fd00::1'

interface Case {
  readonly bind: string
  readonly advertise: string
  readonly lanBind?: string
  readonly advertiseWan?: string
  readonly wanPort?: number
  readonly hasIpv6?: boolean
}

const causes = ({ bind, advertise, lanBind = bind, advertiseWan = advertise, wanPort = 8302, hasIpv6 = true }: Case) =>
  addressFamilyProblems(
    {
      engine: 'etcd',
      bindAddr: bind,
      advertiseAddr: advertise,
      advertiseAddrWan: advertiseWan,
      cluster: { lanBind, wanBind: bind },
    },
    { lan: 8301, wan: wanPort },
    () => hasIpv6,
  ).map(({ cause }) => cause.replace('the agent advertises the ', ''))

t.test('an advertised address is a problem if a port for other agents listens only on the other family', async t => {
  const cases: readonly (readonly [Case, ...string[]])[] = [
    [{ bind: ipv4, advertise: '203.0.113.1' }],
    [{ bind: '::', advertise: ipv6, advertiseWan: ipv4 }],
    [{ bind: '::', advertise: ipv4, hasIpv6: false }],
    [{ bind: ipv4, advertise: ipv4, advertiseWan: ipv6, wanPort: 0 }],
    [{ bind: ipv4, advertise: ipv6 }, 'IPv6 address fd00::1, but its cluster port listens only on 10.0.0.1'],
    [{ bind: ipv6, advertise: ipv4 }, 'IPv4 address 10.0.0.1, but its cluster port listens only on fd00::1'],
    [
      { bind: ipv4, lanBind: '::', advertise: ipv6 },
      'IPv6 address fd00::1, but its Raft port listens only on 10.0.0.1',
    ],
    [
      { bind: ipv4, advertise: ipv4, advertiseWan: ipv6 },
      'IPv6 address fd00::1, but its WAN port listens only on 10.0.0.1',
    ],
    [{ bind: '::', advertise: ipv6, hasIpv6: false }, 'IPv6 address fd00::1, but this machine has no IPv6'],
  ]
  for (const [given, ...expected] of cases) t.strictSame(causes(given), expected, JSON.stringify(given))
})
