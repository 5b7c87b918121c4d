import t from 'tap'
import { declaringKeys } from '../../src/config/read/keys.js'
import { flattenSettings } from '../../src/config/index.js'
import type { InterfaceAddress, Settings } from '../../src/config/index.js'
import { nodeAt } from '../../src/config/read/keys.js'
import { configKeys } from '../../src/generated/keys.js'
import type { KeyNode } from '../../src/generated/keys.js'
import { merge } from '../../src/config/combine/merge.js'
import { resolve } from '../../src/config/resolve/index.js'

const laptop: readonly InterfaceAddress[] = [
  { name: 'lo', address: '127.0.0.1', family: 4 },
  { name: 'eth0', address: '192.168.1.5', family: 4 },
  { name: 'eth0', address: '2001:db8::5', family: 6 },
  { name: 'docker0', address: '172.17.0.1', family: 4 },
  { name: 'wan', address: '93.184.215.14', family: 4 },
]
const server = laptop.filter(({ name }) => name !== 'docker0')

function attempt(
  value: Record<string, unknown>,
  interfaces?: readonly InterfaceAddress[],
  dev = false,
): { settings: Settings | undefined; messages: string[] } {
  const { settings, diagnostics } = resolve(merge([{ value }]), {
    hostname: 'host-1',
    dev,
    interfaces: interfaces && (() => interfaces),
    kindOf: path => (path === '/etc/hosts' ? 'file' : 'nothing'),
  })
  return { settings, messages: diagnostics.map(({ message }) => message) }
}
const settingsOf = (value: Record<string, unknown>, interfaces: readonly InterfaceAddress[] = []): Settings => {
  const { settings, messages } = attempt(value, interfaces)
  if (settings === undefined) throw new Error(messages.join('\n'))
  return settings
}

t.test('an empty config gives a single server on loopback, with the schema defaults', t => {
  const settings = settingsOf({})
  t.matchStrict(settings, {
    datacenter: 'dc1',
    primaryDatacenter: 'dc1',
    nodeName: 'host-1',
    nodeId: '',
    dataDir: 'muster-data',
    server: true,
    bootstrap: true,
    bootstrapExpect: 1,
    domain: 'consul',
    altDomain: '',
    bindAddr: '127.0.0.1',
    advertiseAddr: '127.0.0.1',
    advertiseAddrWan: '127.0.0.1',
    clientAddrs: ['127.0.0.1'],
    ports: { dns: 8600, http: 8500, https: -1, server: 8300, serfLan: 8301, serfWan: 8302, grpc: -1 },
    limits: { httpMaxConnsPerClient: 200, kvMaxValueSize: 524288 },
    log: { level: 'info', rotateDuration: 86_400_000 },
    autoReloadConfig: true,
    checkUpdateInterval: 300_000,
    defaultQueryTime: 300_000,
    maxQueryTime: 600_000,
    sessionTtlMin: 10_000,
  })
  t.equal(settings.dns.enableTruncate, undefined)
  t.equal(settings.dns.soa.minTtl, undefined, 'not set is not zero')
  t.equal(settings.dns.maxStale, 87600 * 3600 * 1000)
  t.equal(settings.http.maxHeaderBytes, 1 << 20)
  t.end()
})

/** Returns a configuration with the defaults that the reference shows, which omits empty ones. */
const documentedDefaults = ({ keys = {} }: KeyNode): Record<string, unknown> =>
  Object.fromEntries(
    Object.entries(keys)
      .filter(([, key]) => key.noEffect === undefined && key.aliasOf === undefined)
      .map(([name, key]) => [name, key.default ?? documentedDefaults(key)] as const)
      .filter(([, value]) => !['""', '[]', '{}'].includes(JSON.stringify(value))),
  )

t.test('writing the documented defaults changes no setting, in any role', t => {
  const retry_join = ['192.168.1.6']
  for (const role of [{}, { retry_join }, { retry_join, server: true, bootstrap_expect: 3 }]) {
    // The presence of the block enables the source.
    const unset = settingsOf({ sources: { docker: {} }, ...role }, server)
    const written = settingsOf({ ...documentedDefaults(configKeys), ...role }, server)
    t.strictSame(flattenSettings(written), flattenSettings(unset), JSON.stringify(role))
  }
  t.end()
})

t.test('HTTP server timeouts are configurable, with a warning if write_timeout cuts off blocking queries', t => {
  const defaults = { readHeaderTimeout: 10_000, readTimeout: 60_000, writeTimeout: 0, idleTimeout: 120_000 }
  t.match(settingsOf({}).http, defaults)
  const http_config = { read_header_timeout: '1s', read_timeout: '2s', write_timeout: '30s', idle_timeout: '4s' }
  const { settings, messages } = attempt({ http_config }, [])
  t.match(settings?.http, { readHeaderTimeout: 1000, readTimeout: 2000, writeTimeout: 30_000, idleTimeout: 4000 })
  t.strictSame(messages, ['a "write_timeout" of 30s cuts off blocking queries that wait longer'])
  t.strictSame(attempt({ http_config, max_query_time: '20s' }, []).messages, [])
  t.end()
})

t.test("the object that holds the agent's settings is deeply frozen", t => {
  const settings = settingsOf({ node_meta: { a: '1' } })
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return
    t.ok(Object.isFrozen(value))
    Object.values(value).forEach(visit)
  }
  visit(settings)
  t.end()
})

const addresses: readonly [string, Record<string, unknown>, readonly InterfaceAddress[], Partial<Settings>][] = [
  [
    'the bind address is advertised by default',
    { bind_addr: '10.1.1.1' },
    laptop,
    { bindAddr: '10.1.1.1', advertiseAddr: '10.1.1.1', advertiseAddrWan: '10.1.1.1' },
  ],
  [
    'binding to 0.0.0.0 advertises the only private address',
    { bind_addr: '0.0.0.0' },
    server,
    { bindAddr: '0.0.0.0', advertiseAddr: '192.168.1.5' },
  ],
  [
    'binding to :: advertises the only public IPv6 address',
    { bind_addr: '[::]' },
    server,
    { bindAddr: '::', advertiseAddr: '2001:db8::5' },
  ],
  [
    'advertise_addr without bind_addr binds to all interfaces, if the cluster ports may open',
    { advertise_addr: '192.168.1.5', insecure: true },
    laptop,
    { bindAddr: '0.0.0.0', advertiseAddr: '192.168.1.5' },
  ],
  [
    'bind_addr and advertise_addr accept go-sockaddr templates',
    { bind_addr: '{{ GetInterfaceIP "docker0" }}', advertise_addr: '{{GetPublicIP}}' },
    laptop,
    { bindAddr: '172.17.0.1', advertiseAddr: '93.184.215.14' },
  ],
  [
    'client_addr accepts several addresses and drops duplicates',
    { client_addr: '127.0.0.1 {{ GetPrivateIPs }} [::1] 127.0.0.1', advertise_addr: '192.168.1.5' },
    laptop,
    { clientAddrs: ['127.0.0.1', '192.168.1.5', '172.17.0.1', '::1'] },
  ],
  [
    'addresses.http overrides client_addr for its listener only',
    { addresses: { http: 'unix:///tmp/x 10.0.0.1' } },
    laptop,
    { addresses: { dns: ['127.0.0.1'], http: ['unix:///tmp/x', '10.0.0.1'], https: ['127.0.0.1'] } },
  ],
  [
    'advertise_addr_ipv6 is added to the tagged addresses of the node',
    {
      tagged_addresses: { special: '203.0.113.1' },
      advertise_addr_ipv6: '2001:db8::5',
      advertise_addr_wan: '198.51.100.1',
    },
    laptop,
    { taggedAddresses: { special: '203.0.113.1', lan_ipv6: '2001:db8::5' }, advertiseAddrWan: '198.51.100.1' },
  ],
  [
    'recursors get the default port and are deduplicated',
    { recursors: ['192.0.2.1', '192.0.2.1:53', '2001:db8::1', '[2001:db8::1]:54', '{{ GetPrivateIP }}:5353'] },
    server,
    { recursors: ['192.0.2.1:53', '[2001:db8::1]:53', '[2001:db8::1]:54', '192.168.1.5:5353'] },
  ],
]
for (const [name, value, interfaces, expected] of addresses) {
  t.test(name, t => {
    t.match(settingsOf(value, interfaces), expected)
    t.end()
  })
}

t.test('0.0.0.0 means both families only beside :: or if the agent advertises an IPv6 address', async t => {
  const ipv6 = '2001:db8::5'
  for (const [value, client, bind] of [
    [{}, ['0.0.0.0'], '0.0.0.0'],
    [{ client_addr: '0.0.0.0 ::1' }, ['0.0.0.0', '::1'], '0.0.0.0'],
    [{ client_addr: '0.0.0.0 [::0]' }, ['::'], '0.0.0.0'],
    [{ advertise_addr: ipv6 }, ['::'], '::'],
    [{ advertise_addr_wan: ipv6 }, ['::'], '::'],
    [{ advertise_addr_ipv6: ipv6 }, ['::'], '::'],
    [{ advertise_addr_wan_ipv6: ipv6 }, ['::'], '::'],
    [{ bind_addr: ipv6, client_addr: '127.0.0.1' }, ['127.0.0.1'], ipv6],
  ] as const) {
    const { addresses, cluster } = settingsOf({ client_addr: '0.0.0.0', bind_addr: '0.0.0.0', ...value }, server)
    t.strictSame(
      [addresses, cluster.lanBind, cluster.wanBind],
      [{ dns: client, http: client, https: client }, bind, bind],
      JSON.stringify(value),
    )
  }
})

const rejected: readonly [string, Record<string, unknown>, RegExp, (readonly InterfaceAddress[])?][] = [
  [
    'bind_addr 0.0.0.0 on a host with several private addresses',
    { bind_addr: '0.0.0.0' },
    /^Multiple private IPv4 addresses found/,
    laptop,
  ],
  ['bind_addr 0.0.0.0 without a private address', { bind_addr: '0.0.0.0' }, /^No private IPv4 address found/, []],
  ['a bind_addr template with no result', { bind_addr: '{{ GetInterfaceIP "eth9" }}' }, /finds no address/, laptop],
  ['an unclosed bind_addr template', { bind_addr: '{{ GetPrivateIP' }, /the action is not closed/, laptop],
  ['two addresses in bind_addr', { bind_addr: '10.0.0.1 10.0.0.2' }, /takes one address/],
  ['an empty bind_addr', { bind_addr: '' }, /^bind_addr cannot be empty/],
  [
    'bootstrap together with bootstrap_expect',
    { server: true, bootstrap: true, bootstrap_expect: 3 },
    /mutually exclusive/,
  ],
  ['bootstrap without server', { bootstrap: true }, /^'bootstrap = true' requires 'server = true'/],
  ['an empty data_dir', { data_dir: '' }, /^data_dir cannot be empty/],
  ['a data_dir that is a file', { data_dir: '/etc/hosts' }, /is not a folder/],
  [
    'two listeners on one port',
    { ports: { dns: 8301 }, client_addr: '0.0.0.0' },
    /^Serf Advertise LAN address 127.0.0.1:8301 already configured for DNS/,
  ],
  [
    'too many node_meta pairs',
    { node_meta: Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`k${i}`, ''])) },
    /may hold 64 pairs, found 65/,
  ],
  ['a too long node_meta value', { node_meta: { a: 'x'.repeat(513) } }, /longer than 512/],
  ['an invalid Unix socket mode', { unix_sockets: { mode: 'rw' } }, /octal/],
  ['an invalid response header', { http_config: { response_headers: { 'a b': 'c' } } }, /is not a header/],
  ['an invalid UI content_path', { ui_config: { content_path: '/a b/' } }, /content_path/],
  ['an IPv6 address in advertise_addr_ipv4', { advertise_addr_ipv4: '::1' }, /must be an IPv4 address/],
]
for (const [name, value, message, interfaces = []] of rejected) {
  t.test(`the agent's settings are rejected for ${name}`, t => {
    const { settings, messages } = attempt(value, interfaces)
    t.equal(settings, undefined)
    t.match(messages, [message])
    t.end()
  })
}

t.test('config validation accepts 0.0.0.0 and go-sockaddr templates without querying network interfaces', t => {
  for (const value of [
    { bind_addr: '0.0.0.0' },
    { bind_addr: '{{ GetPrivateIP }}' },
    { client_addr: '{{ GetInterfaceIPs "eth0" }}' },
    { recursors: ['{{ GetPublicIP }}'] },
  ]) {
    t.strictSame(attempt(value).messages, [], JSON.stringify(value))
  }
  t.match(attempt({ bind_addr: '{{ GetNothing }}' }).messages, [/unknown function "GetNothing"/])
  t.end()
})

t.test('-dev ignores data_dir with a warning', t => {
  const { settings, messages } = attempt({ data_dir: '/var/x' }, [], true)
  t.equal(settings?.dataDir, '')
  t.match(messages, [/"data_dir" is ignored/])
  t.end()
})

t.test('every agent setting, with listed exceptions, has a config key that is not marked "no effect"', t => {
  const keys = flattenSettings(settingsOf({}))
  for (const { key } of keys) {
    if (
      [
        'ports.grpc',
        'enable_syslog',
        'syslog_facility',
        'ui_config.enabled',
        'ui_config.content_path',
        'autopilot.redundancy_zone_tag',
        'autopilot.disable_upgrade_migration',
        'autopilot.upgrade_version_tag',
      ].includes(key)
    )
      continue
    const node = nodeAt(key.split('.'))
    t.ok(node, key)
    t.equal(node?.noEffect, undefined, key)
  }
  t.end()
})

t.test('every config key that is not marked "no effect" maps to an agent setting', t => {
  const known = new Set(flattenSettings(settingsOf({})).map(({ key }) => key))
  // These keys affect settings with other names.
  const indirect = new Set([
    'advertise_addr_ipv4',
    'advertise_addr_ipv6',
    'advertise_addr_wan_ipv4',
    'advertise_addr_wan_ipv6',
    'dns_config.service_ttl',
    'verify_incoming_https',
    'verify_incoming_rpc',
    'cache.entry_fetch_rate_limit',
    'acl.policy_ttl',
    'acl.role_ttl',
  ])
  // A key for all listeners appears in the settings of each listener.
  const isPart = (key: string): boolean =>
    ['', 'tls.', 'tls.https.', 'tls.internal_rpc.'].some(before =>
      known.has(before + key.replace(/^tls\.defaults\./, '')),
    )
  const leaves = (node: KeyNode, path: string): string[] =>
    Object.entries(node.keys ?? {}).flatMap(([name, child]) => {
      const here = path === '' ? name : `${path}.${name}`
      if (child.aliasOf !== undefined || child.noEffect !== undefined) return []
      return child.kind === 'object' && child.keys !== undefined ? leaves(child, here) : [here]
    })
  const { service: _service, check: _check, ...settings } = configKeys.keys ?? {}
  for (const key of leaves({ ...configKeys, keys: settings }, '')) {
    const declares = declaringKeys.has(key) || key.startsWith('acl.declared.')
    const isRejected = key.endsWith('.tls_ecdh_curves')
    if (declares || isRejected || indirect.has(key)) continue
    t.ok(isPart(key), key)
  }
  t.end()
})

t.test('a network interface without carrier is usable in address templates, but not auto-advertised', async t => {
  const idle = laptop.map(one => ({ ...one, isIdle: one.name === 'docker0' }))
  const client_addr = '{{ GetInterfaceIP "docker0" }} {{ GetInterfaceIP "eth9" }}'
  const { settings, messages } = attempt({ bind_addr: '0.0.0.0', client_addr }, idle)
  t.strictSame([settings?.advertiseAddr, settings?.clientAddrs], ['192.168.1.5', ['172.17.0.1']])
  t.match(messages, [/"client_addr": the template .* finds no address/])
})
