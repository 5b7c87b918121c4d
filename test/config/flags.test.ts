import t from 'tap'
import { parseFlags } from '../../src/lib/process/flags.js'
import { agentFlags, configPaths } from '../../src/config/index.js'
import type { Settings } from '../../src/config/index.js'
import { nodeAt } from '../../src/config/read/keys.js'
import { findings, openConf } from './support.js'

t.test('every agent flag that maps to a config key names an existing key of the same type', t => {
  for (const flag of agentFlags) {
    if (flag.key === undefined) continue
    const node = nodeAt(flag.key.split('.'))
    const types = { string: 'string', int: 'integer', bool: 'boolean' }
    t.strictSame(
      node?.types,
      [flag.shape === 'list' ? 'array' : flag.shape === 'pair' ? 'object' : types[flag.type]],
      flag.name,
    )
    t.equal(flag.repeatable === true, flag.shape !== undefined, `${flag.name}: only lists and pairs are repeatable`)
  }
  t.end()
})

t.test('the help of a flag mentions "no effect" if and only if its config key has no effect', async t => {
  for (const { name, key = '', help } of agentFlags)
    t.equal(help.includes('no effect'), nodeAt(key.split('.'))?.noEffect !== undefined, name)
})

t.test('-config-dir and -config-file form one list in command-line order', t => {
  const flags = parseFlags(agentFlags, ['-config-dir=a', '-config-file', 'b', '--config-dir', 'c'])
  t.strictSame(configPaths(flags), ['a', 'b', 'c'])
  t.end()
})

const cases: readonly [string, string[], (settings: Settings) => unknown, unknown][] = [
  ['-node sets the node name', ['-node=x'], s => s.nodeName, 'x'],
  ['-dc sets the datacenter', ['-dc=east'], s => s.datacenter, 'east'],
  ['-http-port accepts port 0', ['-http-port=0'], s => s.ports.http, 0],
  ['-dns-port accepts -1 to disable DNS', ['-dns-port=-1'], s => s.ports.dns, -1],
  [
    '-node-meta flags are merged with node_meta from config files',
    ['-node-meta=a:1', '-node-meta=b:x:y'],
    s => s.nodeMeta,
    { a: '1', b: 'x:y', rack: 'r1' },
  ],
  [
    '-recursor flags precede the recursors from config files',
    ['-recursor=192.0.2.1', '-recursor=192.0.2.2:54'],
    s => s.recursors,
    ['192.0.2.1:53', '192.0.2.2:54', '192.0.2.9:53'],
  ],
  ['-log-level=err sets the log level to error', ['-log-level=err'], s => s.log.level, 'error'],
  ['-data-dir sets the data directory', ['-data-dir=/nonexistent/data'], s => s.dataDir, '/nonexistent/data'],
  ['without -data-dir, the data directory is muster-data', [], s => s.dataDir, 'muster-data'],
  [
    '-auto-reload-config=false disables automatic reloads',
    ['-auto-reload-config=false'],
    s => s.autoReloadConfig,
    false,
  ],
  ['-max-query-time accepts a duration', ['-max-query-time=1m'], s => s.maxQueryTime, 60_000],
  [
    '-enable-script-checks enables script checks from the API and from config files',
    ['-enable-script-checks'],
    s => [s.enableScriptChecks, s.enableLocalScriptChecks],
    [true, true],
  ],
  [
    '-enable-local-script-checks enables only script checks from config files',
    ['-enable-local-script-checks'],
    s => [s.enableScriptChecks, s.enableLocalScriptChecks],
    [false, true],
  ],
  [
    '-server with -bootstrap-expect=1 gives a server that bootstraps itself',
    ['-server', '-bootstrap-expect=1'],
    s => [s.server, s.bootstrap, s.bootstrapExpect],
    [true, true, 1],
  ],
  [
    '-ui, -syslog and -log-json enable the web UI, syslog and JSON logs',
    ['-ui', '-syslog', '-log-json'],
    s => [s.ui.enabled, s.log.syslog, s.log.json],
    [true, true, true],
  ],
  [
    '-bind sets the bind and advertise addresses, and -client sets the client address',
    ['-bind=10.0.0.1', '-client=0.0.0.0'],
    s => [s.bindAddr, s.advertiseAddr, s.clientAddrs],
    ['10.0.0.1', '10.0.0.1', ['0.0.0.0']],
  ],
  [
    '-hcl flags are merged, and override flags such as -log-level',
    ['-hcl=log_level = "TRACE"', '-hcl=ports { dns = 53 }', '-log-level=WARN'],
    s => [s.log.level, s.ports.dns],
    ['trace', 53],
  ],
  [
    '-retry-join, -retry-max and -rejoin set how a clustered server joins',
    [
      '-server',
      '-bootstrap-expect=3',
      '-advertise=10.0.0.1',
      '-retry-join=a',
      '-retry-join=b:1',
      '-retry-max=3',
      '-rejoin',
    ],
    s => [s.engine, s.cluster.retryJoin, s.cluster.retryMax, s.cluster.rejoinAfterLeave],
    ['etcd', ['a', 'b:1'], 3, true],
  ],
  [
    '-join gives a client agent, and the -serf-lan flags set its LAN address and allowed networks',
    ['-join=a', '-advertise=10.0.0.1', '-serf-lan-bind=10.0.0.1', '-serf-lan-allowed-cidrs=10.0.0.0/8'],
    s => [s.engine, s.cluster.startJoin, s.cluster.lanBind, s.cluster.lanAllowedCidrs],
    ['none', ['a'], '10.0.0.1', ['10.0.0.0/8']],
  ],
  [
    '-join-wan and -retry-interval-wan set how a server joins the WAN',
    ['-join-wan=a', '-retry-interval-wan=1m'],
    s => [s.server, s.cluster.startJoinWan, s.cluster.retryIntervalWan],
    [true, ['a'], 60_000],
  ],
  [
    '-dev gives a server on loopback with the web UI, debug logs and no data directory',
    ['-dev'],
    s => [s.dev, s.dataDir, s.bindAddr, s.log.level, s.ui.enabled, s.server],
    [true, '', '127.0.0.1', 'debug', true, true],
  ],
  ['-log-level overrides the debug log level of -dev', ['-dev', '-log-level=INFO'], s => s.log.level, 'info'],
]
for (const [name, flags, read, expected] of cases) {
  t.test(name, t => {
    const load = openConf(t, { 'agent.json': { node_meta: { rack: 'r1' }, recursors: ['192.0.2.9'] } }, flags).load()
    t.ok(load.settings, findings(load).join('\n'))
    if (load.settings !== undefined) t.strictSame(read(load.settings), expected)
    t.end()
  })
}

const wrong: readonly [string[], string][] = [
  [['-node-meta=x'], 'error bad-flag'],
  [['-http-port=70000'], 'error out-of-range'],
  [['-default-query-time=5'], 'error bad-duration'],
  [['-log-level=LOUD'], 'error not-allowed'],
  [['-https-port=8501'], 'warning no-certificate'],
  [['-encrypt=AAAA'], 'error bad-value'],
  [['-hcl=nonsense = 1'], '-hcl:1:1 error unknown-key'],
  [['-bind=nowhere'], 'error bad-address'],
]
for (const [flags, expected] of wrong) {
  t.test(`loading the config with the flag ${flags.join(' ')} gives the diagnostic "${expected}"`, t => {
    t.strictSame(findings(openConf(t, { 'agent.json': {} }, flags).load()), [expected])
    t.end()
  })
}

t.test('the error message for an invalid agent flag names the flag', t => {
  t.match(openConf(t, { 'agent.json': {} }, ['-http-port=70000']).load().diagnostics[0]?.message, /^-http-port: /)
  t.end()
})
