import t from 'tap'
import { settingsDifference, withoutSecrets } from '../../src/config/index.js'
import type { AgentHistory, Settings } from '../../src/config/index.js'
import { merge } from '../../src/config/combine/merge.js'
import { readEncryptionKey } from '../../src/lib/tls/index.js'
import { resolve } from '../../src/config/resolve/index.js'
import type { ResolvedSettings } from '../../src/config/resolve/index.js'
import { EmptyArray } from '../support/empty.js'

const testKey = 'AAECAwQFBgcICQoLDA0ODw=='
const { joinKey } = readEncryptionKey(testKey)

interface Given {
  readonly dev?: boolean
  readonly history?: AgentHistory
}

const attempt = (value: Record<string, unknown>, { dev = false, history }: Given = {}): ResolvedSettings =>
  resolve(merge([{ value }]), {
    hostname: 'host-1',
    dev,
    interfaces: () => [{ name: 'eth0', address: '192.168.1.5', family: 4 }],
    kindOf: () => 'nothing',
    ...(history !== undefined && { history: () => ({ hasKeyring: () => true, ...history }) }),
  })

const settingsOf = (value: Record<string, unknown>, given?: Given): Settings => {
  const { settings, diagnostics } = attempt(value, given)
  if (settings === undefined) throw new Error(diagnostics.map(({ message }) => message).join('\n'))
  return settings
}

const histories: Record<'server' | 'singleServer' | 'client' | 'both', AgentHistory> = {
  server: { etcd: true, role: undefined },
  singleServer: { etcd: false, role: 'server' },
  client: { etcd: false, role: 'client' },
  both: { etcd: true, role: 'client' },
}

const modes: readonly [string, Record<string, unknown>, Given, Partial<Settings>][] = [
  [
    'a new agent with an empty config runs as a single server, without a fixed server or client role',
    {},
    {},
    { engine: 'lmdb', hasNoRole: true, server: true, bootstrap: true, bootstrapExpect: 1, bindAddr: '127.0.0.1' },
  ],
  [
    'a previous client agent remains a client agent with an empty config',
    {},
    { history: histories.client },
    { engine: 'none', hasNoRole: false, server: false, bootstrap: false, bootstrapExpect: 0, bindAddr: '0.0.0.0' },
  ],
  [
    'a previous single server remains a single server with an empty config',
    {},
    { history: histories.singleServer },
    { engine: 'lmdb', hasNoRole: false, server: true, bootstrap: true },
  ],
  [
    'retry_join without server = true turns a previous single server into a client agent',
    { retry_join: ['n1'] },
    { history: histories.singleServer },
    { engine: 'none', server: false },
  ],
  [
    'a clustered server stays clustered with an empty config',
    {},
    { history: histories.server },
    { engine: 'etcd', hasNoRole: false, server: true, bootstrapExpect: 0 },
  ],
  [
    'server = true turns a previous client agent into a server',
    { server: true },
    { history: histories.client },
    { engine: 'lmdb', hasNoRole: false, server: true },
  ],
  [
    '-dev gives an in-memory server on loopback',
    { server: true },
    { dev: true },
    { engine: 'memory', hasNoRole: false, server: true, bindAddr: '127.0.0.1', dataDir: '' },
  ],
  [
    '-dev ignores whether the agent was a server or a client before',
    { server: true },
    { dev: true, history: histories.both },
    { engine: 'memory', server: true },
  ],
  [
    'bootstrap_expect = 1 gives a single server',
    { server: true, bootstrap_expect: 1 },
    {},
    { engine: 'lmdb', hasNoRole: false, bootstrap: true, bootstrapExpect: 1, bindAddr: '127.0.0.1' },
  ],
  [
    'bootstrap = true gives a single server',
    { server: true, bootstrap: true },
    {},
    { engine: 'lmdb', bootstrap: true },
  ],
  ['server = true alone gives a single server', { server: true }, {}, { engine: 'lmdb', hasNoRole: false }],
  [
    'bootstrap_expect = 3 gives a clustered server',
    { server: true, bootstrap_expect: 3 },
    {},
    { engine: 'etcd', bootstrap: false, bootstrapExpect: 3, bindAddr: '0.0.0.0', advertiseAddr: '192.168.1.5' },
  ],
  [
    'a server with retry_join waits to join a cluster',
    { server: true, retry_join: ['a'] },
    {},
    { engine: 'etcd', bootstrapExpect: 0 },
  ],
  [
    'a server with only retry_join_wan is a single server',
    { server: true, retry_join_wan: ['a'] },
    {},
    { engine: 'lmdb' },
  ],
  [
    'retry_join_wan alone does not make a client agent',
    { retry_join_wan: ['a'] },
    {},
    { engine: 'lmdb', hasNoRole: false, server: true },
  ],
  [
    'a clustered server stays clustered with bootstrap_expect = 1',
    { server: true, bootstrap_expect: 1 },
    { history: histories.server },
    { engine: 'etcd', bootstrapExpect: 1 },
  ],
  [
    'server = false gives a client agent that leaves when stopped',
    { server: false },
    {},
    { engine: 'none', leaveOnTerminate: true, skipLeaveOnInterrupt: false },
  ],
  ['start_join alone gives a client agent', { start_join: ['a:1'] }, {}, { engine: 'none', server: false }],
  [
    'leave_on_terminate overrides the default of a client agent',
    { server: false, leave_on_terminate: false },
    {},
    { leaveOnTerminate: false },
  ],
  [
    'servers do not leave the cluster when stopped',
    { server: true, bootstrap_expect: 3 },
    {},
    { leaveOnTerminate: false, skipLeaveOnInterrupt: true },
  ],
  [
    'etcd endpoints give a server on an external etcd',
    { store: { etcd: { endpoints: ['http://e:2379'] } } },
    {},
    { engine: 'external', server: true, bootstrap: false, bootstrapExpect: 0, bindAddr: '0.0.0.0' },
  ],
  [
    'etcd endpoints give a server on an external etcd, whatever the agent was before',
    { store: { etcd: { endpoints: ['http://e:2379'] } } },
    { history: histories.both },
    { engine: 'external', server: true },
  ],
]
for (const [name, value, given, expected] of modes) {
  t.test(name, t => {
    t.match(settingsOf(value, given), expected)
    t.end()
  })
}

const rejected: readonly [string, Record<string, unknown>, Given, RegExp][] = [
  ['-dev with bootstrap_expect = 3', { server: true, bootstrap_expect: 3 }, { dev: true }, /can only be 1/],
  ['-dev with retry_join', { server: true, retry_join: ['a'] }, { dev: true }, /joins no others/],
  ['-dev with server = false', { server: false }, { dev: true }, /-dev runs a single server/],
  [
    '-dev with an external etcd',
    { server: true, store: { etcd: { endpoints: ['http://e:1'] } } },
    { dev: true },
    /keeps everything in memory/,
  ],
  [
    'a client agent with bootstrap_expect',
    { retry_join: ['a'], bootstrap_expect: 3 },
    {},
    /^'bootstrap_expect > 0' requires 'server = true'/,
  ],
  [
    'a client agent with an external etcd',
    { server: false, store: { etcd: { endpoints: ['http://e:1'] } } },
    {},
    /makes this agent a server/,
  ],
  [
    'a clustered server with ports.serf_lan disabled',
    { server: true, bootstrap_expect: 3, ports: { serf_lan: -1 } },
    {},
    /"ports.serf_lan" is disabled/,
  ],
  [
    'a clustered server with ports.server disabled',
    { server: true, bootstrap_expect: 3, ports: { server: -1 } },
    {},
    /"ports.server" is disabled/,
  ],
  [
    'a serf_wan_allowed_cidrs entry that is not in CIDR notation',
    { serf_wan_allowed_cidrs: ['10.0.0.1'] },
    {},
    /^a network must be in CIDR notation/,
  ],
  [
    'a restart_grace above the maximum',
    { restart_grace: '11m' },
    {},
    /^"restart_grace" must be at most 10m, found "11m"/,
  ],
  ['a retry_interval of 0', { retry_interval: '0s' }, {}, /"retry_interval" must be at least/],
  ['a negative min_quorum', { autopilot: { min_quorum: -1 } }, {}, /at least 0/],
  [
    'a node name with terminal escapes',
    { server: true, node_name: 'evil\u001b[2J\nname' },
    {},
    /^the node name "evil\\u001b\[2J\\nname" has control characters$/,
  ],
  [
    'a node name with a bidirectional override',
    { server: true, node_name: 'n\u202e1' },
    {},
    /^the node name "n\\u202e1" has control characters$/,
  ],
  ['an empty store.etcd.program', { store: { etcd: { program: '' } } }, {}, /cannot be empty/],
  [
    'an encrypt key of the wrong size',
    { encrypt: 'AAAA' },
    {},
    /^Failed to configure keyring: Invalid key: key size must be 16, 24 or 32 bytes$/,
  ],
  [
    'an encrypt key that is not base64',
    { encrypt: 'no base64 at all' },
    {},
    /^encrypt has invalid key: illegal base64 data at input byte 2$/,
  ],
  ['a server with a client-only encrypt key', { server: true, encrypt: joinKey }, {}, /is a join key/],
  [
    'TLS verification on a clustered server without encrypt',
    { server: true, bootstrap_expect: 3, ca_file: 'ca', verify_server_hostname: true },
    {},
    /^"verify_server_hostname" asks for encryption, but Raft traffic between servers/,
  ],
  [
    'auto_encrypt.tls on a server',
    { server: true, encrypt: testKey, auto_encrypt: { tls: true }, ca_file: 'ca' },
    {},
    /^auto_encrypt.tls can only be used on a client.$/,
  ],
  [
    'auto_encrypt.allow_tls on a client agent',
    { retry_join: ['a'], encrypt: testKey, auto_encrypt: { allow_tls: true } },
    {},
    /^auto_encrypt.allow_tls can only be used on a server.$/,
  ],
  [
    'auto_encrypt.allow_tls without encrypt',
    { server: true, bootstrap_expect: 3, auto_encrypt: { allow_tls: true } },
    {},
    /^"auto_encrypt.allow_tls" needs "encrypt"/,
  ],
]
for (const [name, value, given, message] of rejected) {
  t.test(`the agent's settings are rejected for ${name}`, t => {
    const { settings, diagnostics } = attempt(value, given)
    t.equal(settings, undefined)
    t.match(
      diagnostics.filter(({ severity }) => severity === 'error').map(diagnostic => diagnostic.message),
      [message],
    )
    t.end()
  })
}

t.test('default_policy "deny" is accepted on client agents and clustered servers', t => {
  const acl = { enabled: true, default_policy: 'deny' }
  for (const others of [{ retry_join: ['192.0.2.1'] }, { server: true, bootstrap_expect: 3 }])
    t.equal(attempt({ acl, ...others }, {}).settings?.acl.defaultPolicy, 'deny')
  t.end()
})

const warned: readonly [string, Record<string, unknown>, Given, string[]][] = [
  ['a cluster of two servers', { server: true, bootstrap_expect: 2 }, {}, ['no-fault-tolerance']],
  ['a cluster of six servers', { server: true, bootstrap_expect: 6 }, {}, ['even-servers']],
  ['a cluster of five servers', { server: true, bootstrap_expect: 5 }, {}, []],
  [
    "verify_server_hostname on a client agent with the servers' encrypt key",
    { retry_join: ['a'], encrypt: testKey, ca_file: 'ca', verify_server_hostname: true },
    {},
    ['whole-key'],
  ],
  [
    'verify_server_hostname on a client agent with a client-only encrypt key',
    { retry_join: ['a'], encrypt: joinKey, ca_file: 'ca', verify_server_hostname: true },
    {},
    [],
  ],
  [
    'bootstrap_expect = 1 with retry_join',
    { server: true, bootstrap_expect: 1, retry_join: ['a'] },
    {},
    ['joins-no-servers'],
  ],
  [
    'bootstrap on a previously clustered server',
    { server: true, bootstrap: true },
    { history: histories.server },
    ['ignored-key'],
  ],
  [
    'an etcd password without an external etcd',
    { store: { etcd: { user: 'x', password: 'y' } } },
    {},
    ['ignored-key', 'ignored-key'],
  ],
  [
    'an etcd password over plain HTTP',
    { store: { etcd: { endpoints: ['http://e:1'], user: 'x', password: 'y' } } },
    {},
    ['plain-password'],
  ],
  ['encrypt on a single server', { encrypt: 'pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=' }, {}, []],
  ['enabling ACLs with the default policy', { acl: { enabled: true } }, {}, []],
]
for (const [name, value, given, codes] of warned) {
  t.test(`the agent's settings are accepted ${codes.length === 0 ? 'without' : 'with'} a warning for ${name}`, t => {
    const { settings, diagnostics } = attempt(value, given)
    t.ok(settings)
    t.strictSame(
      diagnostics.map(({ code }) => code),
      codes,
    )
    t.end()
  })
}

t.test("cluster settings have Consul's defaults and can be overridden", t => {
  t.matchStrict(settingsOf({}).cluster, {
    startJoin: EmptyArray,
    retryInterval: 30_000,
    retryIntervalWan: 30_000,
    retryMax: 0,
    rejoinAfterLeave: false,
    reconnectTimeout: 72 * 3_600_000,
    lanBind: '127.0.0.1',
    wanBind: '127.0.0.1',
    rpcHoldTimeout: 7000,
    readLease: true,
    raftMultiplier: 5,
    disableCoordinates: false,
    disableRemoteExec: true,
    discoveryMaxStale: 0,
    rpcMaxConnsPerClient: 2000,
    autopilot: {
      cleanupDeadServers: true,
      lastContactThreshold: 200,
      maxTrailingLogs: 250,
      minQuorum: 0,
      serverStabilizationTime: 10_000,
      redundancyZoneTag: '',
    },
  })
  t.match(settingsOf({}).etcd, { endpoints: EmptyArray, prefix: 'muster/', program: 'etcd', quotaBytes: 4 * 1024 ** 3 })
  t.match(
    settingsOf({ server: true, bootstrap_expect: 3, serf_lan: '10.0.0.1', start_join: ['{{ GetPrivateIP }}:8301'] })
      .cluster,
    {
      lanBind: '10.0.0.1',
      wanBind: '0.0.0.0',
      startJoin: ['192.168.1.5:8301'],
    },
  )
  t.end()
})

t.test('the etcd password is hidden in settings, restart notices and conflict warnings', t => {
  const etcd = (password: string): Settings =>
    settingsOf({ store: { etcd: { endpoints: ['https://e:1'], user: 'x', password } } })
  t.notMatch(JSON.stringify(withoutSecrets(etcd('opensesame'))), /opensesame/)
  t.strictSame(withoutSecrets(settingsOf({})), settingsOf({}))
  const { needsRestart } = settingsDifference(etcd('opensesame'), etcd('otherword'), () => undefined)
  t.strictSame(needsRestart, [{ key: 'store.etcd.password', running: 'hidden', written: 'hidden' }])
  const at = (file: string) => () => ({ file, line: 1, column: 1 })
  const { conflicts } = merge([
    { value: { store: { etcd: { password: 'opensesame' } } }, locate: at('a') },
    { value: { store: { etcd: { password: 'otherword' } } }, locate: at('b') },
  ])
  t.equal(conflicts.length, 1)
  t.notMatch(conflicts[0]?.message, /opensesame|otherword/)
  t.end()
})
