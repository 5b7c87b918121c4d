import t, { type Test } from 'tap'
import { diagnosticLine } from '../../src/config/index.js'
import { configKeys } from '../../src/generated/keys.js'
import type { Fields } from '../../src/lib/data/plain-data.js'
import { platform } from '../../src/lib/platform/index.js'
import { configWith } from './example-configs.js'
import { diagnosticsOf, hintsOf, Pasted, syntaxes, valuesOf } from './hint-support.js'

const string = String.raw`"(?:[^"\\]|\\.)*"`
const literal = String.raw`\[(?:${string}|, )*\]|${string}|-?\d+|true|false`

/** Builds a configuration around one value. */
type Build = (value: unknown) => Fields

const at = (key: string | Build): Build => (typeof key === 'string' ? value => configWith(key, value) : key)

/** Pastes what `pattern` captures in the hint for `wrong`, and requires a valid file that has the value `meant`. */
function assertFixes(test: Test, build: Build, wrong: unknown, pattern: string, meant: unknown): void {
  for (const [name, write] of Object.entries(syntaxes)) {
    const hint = hintsOf(write(build(wrong)))
    const label = `${name} ${JSON.stringify(build(wrong))}: ${hint}`
    const proposed = new RegExp(pattern).exec(hint)?.[1]
    if (!test.ok(proposed, label)) continue
    const fixed = write(build(new Pasted(proposed ?? '')))
    test.strictSame(diagnosticsOf(fixed).map(diagnosticLine), [], label)
    test.strictSame(valuesOf(fixed), valuesOf(write(build(meant))), label)
  }
}

const shell = (line: string): readonly string[] => platform.processes.shell(line)
const httpCheck = (http: unknown): Fields => ({ http, interval: '10s' })
const inService =
  (service: Fields): Build =>
  http => ({ service: { name: 'web', ...service, check: httpCheck(http) } })
const inContainer =
  (check: Fields): Build =>
  args => ({
    enable_local_script_checks: true,
    check: { name: 'c', interval: '10s', docker_container_id: 'db', ...check, args },
  })
const expecting =
  (key: string): Build =>
  value => ({ check: { name: 'c', ...httpCheck('http://web/'), expect: { [key]: value } } })

/** The key, a wrong value, and the value that its author meant or that the hint gives as an example. */
const values: readonly (readonly [string | Build, unknown, unknown])[] = [
  [inService({ port: 80 }), '//web.example/a', 'http://web.example/a'],
  ['service.check.tcp', 5432, '127.0.0.1:5432'],
  ['check.http', 'localhost:8080/health', 'http://localhost:8080/health'],
  ['check.http', '//web.example/health', 'http://web.example/health'],
  ['check.http', '[::1]:8080', 'http://[::1]:8080'],
  ['check.http', ':8080/health', 'http://:8080/health'],
  ['watches.*.http_handler_config.path', 'hooks.example/changed', 'http://hooks.example/changed'],
  ['check.tcp', 'tcp://db:5432/', 'db:5432'],
  ['check.tcp', '5432', '127.0.0.1:5432'],
  ['check.tcp', 'db', '127.0.0.1:80'],
  ['check.tcp', '::1', '[::1]:80'],
  ['check.udp', 'udp://[::1]:53', '[::1]:53'],
  ['check.grpc', 'grpc://db:9000/orders', 'db:9000/orders'],
  ['check.args', 'test -d /', ['test', '-d', '/']],
  ['check.args', ' /bin/check  --port=80 ', ['/bin/check', '--port=80']],
  ['check.args', `/bin/check ${'a'.repeat(70)}`, ['/bin/check', 'a'.repeat(70)]],
  ['check.args', 'grep -q "a b" ~/state | head', shell('grep -q "a b" ~/state | head')],
  ['check.args', 'exit 1', shell('exit 1')],
  ['check.args', 'A=1 check', shell('A=1 check')],
  [inContainer({}), 'ls /*', ['/bin/sh', '-c', 'ls /*']],
  [inContainer({ shell: '/bin/bash' }), 'ls /*', ['ls /*']],
  ['service.tags', 'v2', ['v2']],
  ['service.tags', 'a\\b', ['a\\b']],
  ['service.tags', '', []],
  ['service.port', '8080', 8080],
  ['service.port', '0080', 80],
  ['enable_debug', 'True', true],
  ['retry_interval', 10, '10s'],
  ['retry_interval', 1.5, '1.5s'],
  ['retry_interval', '10', '10s'],
  ['reconnect_timeout', '3 days', '72h'],
  ['log_level', 'DEBG', 'DEBUG'],
  ['acl.default_policy', 'denny', 'deny'],
  ['limits.request_limits.mode', 'off', 'disabled'],
  ['ports.dns', 0, -1],
  ['client_addr', 'localhost', '127.0.0.1'],
  ['bind_addr', 'eth0', '{{ GetPrivateIP }}'],
  ['bind_addr', '{{ }}', '{{ GetPrivateIP }}'],
  ['addresses.http', 'unix://', 'unix:///run/muster/http.sock'],
  ['recursors.*', 'udp://ns', '192.0.2.53'],
  ['retry_join.*', 'http://db', '10.0.0.1'],
  ['store.etcd.endpoints.*', 'etcd', 'http://10.0.0.5:2379'],
  ['mirror.address', 'consul', 'http://consul.example:8500'],
  ['sources.docker.host', 'docker', platform.locations.dockerHost],
  ['telemetry.statsd_address', 'udp://statsd:8125', '127.0.0.1:8125'],
  ['serf_lan_allowed_cidrs.*', '192.0.2.1', '192.0.2.1/32'],
  ['serf_lan_allowed_cidrs.*', '2001:db8::1', '2001:db8::1/128'],
  ['serf_lan_allowed_cidrs.*', '10.0.0.0', '192.0.2.0/24'],
  ['http_config.block_endpoints.*', 'v1/kv/', '/v1/kv/'],
  ['http_config.block_endpoints.*', 'http://localhost:8500/v1/kv/*', '/v1/kv/'],
  ['http_config.block_endpoints.*', '', '/v1/kv/'],
  ['ui_config.content_path', '/v1/', '/ui/'],
  ['unix_sockets.mode', 'rw', '0660'],
  ['service.address', '[2001:db8::1]', '2001:db8::1'],
  ['nodes.*.address', 'https://db.example/', 'db.example'],
  ['templates.*.perms', 600, '0600'],
  ['templates.*.perms', 'rw', '0600'],
  ['templates.*.wait', '5s:1s', '2s:10s'],
  ['templates.*.command_timeout', '-1s', '30s'],
  ['prepared_queries.*.dns.ttl', 'long', '10s'],
  ['acl.declared.join_tokens.*.expires', '2027-06-01', '2027-06-01T00:00:00Z'],
  [expecting('status'), [], ['2xx']],
  [expecting('max_latency'), '0s', '500ms'],
  ['mirror.kv_prefixes.*', '*', ''],
  ['watches.*.prefix', '*', '/'],
]

t.test('the value that a hint proposes is valid in every syntax, and is what was meant', t => {
  const pattern = `(?:write|write it like|e\\.g\\.|such as|as in|unit:|mean) (${literal})`
  for (const [key, wrong, meant] of values) assertFixes(t, at(key), wrong, pattern, meant)
  t.end()
})

const check =
  (fields: Fields, key: string): Build =>
  value => ({ service: { name: 'web', check: { ...fields, [key]: value } } })
const tcp = { tcp: 'db:80', interval: '10s' }
const handler = { type: 'nodes', http_handler_config: { path: 'http://hooks/' } }

/** The key that the hint names, a configuration around it, its value before, and its value after. */
const settings: readonly (readonly [string, Build, unknown, unknown])[] = [
  ['interval', check(tcp, 'interval'), undefined, '10s'],
  ['interval', check(tcp, 'interval'), '0s', '10s'],
  ['interval', check(tcp, 'interval'), '10ms', '1s'],
  ['ttl', check({}, 'ttl'), undefined, '30s'],
  ['failures_before_critical', check({ ...tcp, failures_before_warning: 3 }, 'failures_before_critical'), 1, 3],
  ['deregister_critical_service_after', check(tcp, 'deregister_critical_service_after'), '5s', '1m'],
  [
    'tls_critical_days',
    check({ tls: 'db:443', interval: '1h', tls_warning_days: 3 }, 'tls_critical_days'),
    undefined,
    3,
  ],
  ['args', inContainer({}), undefined, ['/path/to/program']],
  ['timeout', timeout => ({ service: { name: 'a', tags_from_checks: { a: { ...tcp, timeout } } } }), '1m', '10s'],
  ['default', value => ({ service: { name: 'a', ports: [{ name: 'a', port: 1, default: value }] } }), undefined, true],
  ['handler_type', type => ({ watches: [{ ...handler, handler_type: type }] }), undefined, 'http'],
  ['server', server => ({ server, bootstrap_expect: 3 }), false, true],
  ['server', server => ({ server, retry_join_wan: ['db'] }), false, true],
  ['server', server => ({ server, kv: [{ key: 'a', value: 'b' }] }), false, true],
  [
    'enable_local_script_checks',
    value => ({ ...configWith('check.args', ['true']), enable_local_script_checks: value }),
    undefined,
    true,
  ],
]

t.test('a hint that sets a key works in every syntax', t => {
  for (const [key, build, wrong, meant] of settings)
    assertFixes(t, build, wrong, `set "${key}" to (?:a list such as )?(${literal})`, meant)
  t.end()
})

t.test('an address with a port is split into both', t => {
  const service: Build = value => ({ service: { name: 'web', address: 'db', port: value } })
  for (const [address, host] of [
    ['db:5432', 'db'],
    ['[2001:db8::1]:5432', '2001:db8::1'],
    ['postgres://db:5432/shop', 'db'],
  ] as const) {
    assertFixes(t, at('service.address'), address, `write (${string}) as the address`, host)
    const withPort: Build = value => (value === address ? configWith('service.address', value) : service(value))
    assertFixes(t, withPort, address, 'and (\\d+) as the port$', 5432)
  }
  t.end()
})

/** The key, a wrong value from which no right one follows, and the hint. */
const described: readonly (readonly [string | Build, unknown, RegExp])[] = [
  ...[
    '/health',
    'health',
    'health.php',
    '8080',
    'http:/web',
    'http//web',
    'ftp://web',
    '::1/a',
    'a b',
    'me:pw@web/',
  ].map(url => ['check.http', url, /^write a whole URL/] as const),
  ['watches.*.http_handler_config.path', '/changed', /^write a whole URL/],
  ['check.tcp', 'http://db/health', /^write only the host and the port/],
  ['check.tcp', 'tcp://*:80', /^write only the host and the port/],
  ['check.grpc', 'https://db:9000', /^write only the host and the port/],
  ...['', '["a"]', 'C:\\Program Files\\check.exe', '/opt/my app/check', 'a'.repeat(200), 'check ${A}'].map(
    line => ['check.args', line, /^write a list in which/] as const,
  ),
  ...['a,b', 'a b', '["a"]', '${TAGS}'].map(tags => ['service.tags', tags, /^write a list in brackets/] as const),
  ['services', 'web', /^$/],
  ['service.tags', { a: 'b' }, /^$/],
  ['service.ports', { http: 80 }, /^(?!put it in brackets)/],
  ['service.meta.*', 1.1, /^put the value in quotes$/],
  ['unix_sockets.mode', 0o660, /^put the value in quotes$/],
  ['retry_interval', 10_000_000_000, /^units are/],
  ['retry_interval', -5, /^units are/],
  ['advertise_addr_ipv6', 'localhost', /^write an IPv6 address$/],
  ...['0.0.0.0:80', '[::]:80', 'db:99999', '*:80', 'http://me:pw@db/', 'unix:///run/db'].map(
    address => ['service.address', address, /^write only an IP address or a host name/] as const,
  ),
  ['nodes.*.address', 'db:5432', /as the port of the node's service$/],
  ['check.notes', 'it has an interval, but no kind', /^set one of /],
  [() => ({ watches: [{ ...handler, args: ['true'] }] }), undefined, /^remove "http_handler_config"/],
  ['service', { name: 'web', port: 80, prot: 80 }, /"port"\? If you have written both, remove this key/],
  ['acl_tokn', 'a', /is deprecated; use acl.tokens.default$/],
  ['check.header.Authorization', 'hunter2hunter2', /write \["\*+"\], with the hidden part filled in/],
]

t.test('where no right text follows from a value, the hint describes the fix', t => {
  for (const [key, wrong, hint] of described)
    for (const write of Object.values(syntaxes)) t.match(hintsOf(write(at(key)(wrong))), hint, JSON.stringify(wrong))
  t.end()
})

/** A wrong configuration, what to read from its hint, and the configuration with that key. */
const keys: readonly (readonly [Fields, RegExp, (...names: string[]) => Fields])[] = [
  [{ service: { name: 'a', prot: 80 } }, /mean "(\w+)"/, (key = '') => ({ service: { name: 'a', [key]: 80 } })],
  [{ http: 8501 }, /inside "(\w+)"/, (block = '') => ({ [block]: { http: 8501 } })],
  [{ https: '127.0.0.1' }, /inside "(\w+)"/, (block = '') => ({ [block]: { https: '127.0.0.1' } })],
  [{ dogstatsd_addr: 'a:1' }, /inside "(\w+)"/, (block = '') => ({ [block]: { dogstatsd_addr: 'a:1' } })],
  [
    { 'acl.default_policy': 'deny' },
    /"(\w+)" inside "(\w+)"/,
    (key = '', block = '') => ({ [block]: { [key]: 'deny' } }),
  ],
  [{ tagged_addresses: { lan_ipv6: '::1' } }, /use "(\w+_ipv6)"/, (key = '') => ({ [key]: '::1' })],
  [{ tagged_addresses: { wan: '192.0.2.1' } }, /use "(\w+_wan)"/, (key = '') => ({ [key]: '192.0.2.1' })],
  [{ retry_join_ec2: {} }, /such as "(.*)"/, entry => ({ retry_join: [entry] })],
  [{ retry_join_gce: {} }, /such as "(.*)"/, entry => ({ retry_join: [entry] })],
  [{ recursor: '192.0.2.53' }, /use (\w+), which is a list/, (key = '') => ({ [key]: ['192.0.2.53'] })],
  [
    configWith('watches.*.handler', 'a b'),
    /such as (.*)/,
    (list = '') => configWith('watches.*.args', new Pasted(list)),
  ],
  [
    { ...configWith('check.script', 'a b'), enable_local_script_checks: true },
    /such as (.*)/,
    (list = '') => configWith('check.args', new Pasted(list)),
  ],
  [
    { service: { name: 'web' }, check: { name: 'c', ttl: '1m', service_id: 'wbe' } },
    /mean "(web)"/,
    id => ({ service: { name: 'web' }, check: { name: 'c', ttl: '1m', service_id: id } }),
  ],
  [
    { acl: { declared: { roles: [{ name: 'r', policies: ['global-managment'] }] } } },
    /mean "(.*)"/,
    policy => ({ acl: { declared: { roles: [{ name: 'r', policies: [policy] }] } } }),
  ],
  ...(
    [
      ['key_prefix { policy = "read" }', /e\.g\. (.*)/, (rule = '') => rule],
      ['key "a" { policy = "reed" }', /one of ("\w+")/, (level = '') => `key "a" { policy = ${level} }`],
    ] as const
  ).map(([rules, pattern, fix]) => {
    const policy = (text: string): Fields => ({ acl: { declared: { policies: [{ name: 'p', rules: text }] } } })
    return [policy(rules), pattern, (text?: string) => policy(fix(text))] as const
  }),
]

t.test('the key, name or rule that a hint proposes is valid in every syntax', t => {
  for (const [wrong, pattern, fix] of keys)
    for (const write of Object.values(syntaxes)) {
      const hint = hintsOf(write(wrong))
      const [, ...names] = pattern.exec(hint) ?? []
      t.ok(names.length > 0, `${JSON.stringify(wrong)}: ${hint}`)
      t.strictSame(diagnosticsOf(write(fix(...names))).map(diagnosticLine), [], hint)
    }
  t.end()
})

t.test('the key that replaces a deprecated setting has the same meaning, and is not deprecated', t => {
  const samples: Fields = { boolean: true, object: { a: 'b' } }
  const renamed = Object.entries(configKeys.keys ?? {}).filter(([, { deprecated = '' }]) =>
    /^use \S+$/.test(deprecated),
  )
  t.ok(renamed.length > 10)
  for (const [key, { deprecated = '', types, values: allowed }] of renamed) {
    const value = allowed?.at(-1) ?? samples[types[0] ?? ''] ?? '5s'
    const [before, after] = [key, deprecated.slice('use '.length)].map(name => ({
      text: JSON.stringify(configWith(name, value)),
      format: 'json' as const,
    }))
    if (before === undefined || after === undefined) continue
    t.match(valuesOf(before), valuesOf(after), key)
    t.notMatch(diagnosticsOf(after).map(diagnosticLine).join(), /deprecated-key|unknown-key|wrong-type/, key)
  }
  t.end()
})
