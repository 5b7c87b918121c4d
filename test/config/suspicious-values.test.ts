import t from 'tap'
import { diagnosticLine, validateText, type Diagnostic } from '../../src/config/index.js'
import { formDiagnostics } from '../../src/config/read/form-diagnostics.js'
import { allRoutes } from '../../src/http/routes/index.js'
import type { RouteDeps } from '../../src/http/deps.js'
import { configWith } from './example-configs.js'
import { findings, openConf } from './support.js'

type Env = Readonly<Record<string, string>>

const diagnosticsOf = (config: unknown, expandFrom?: Env): readonly Diagnostic[] =>
  validateText('a.json', JSON.stringify(config), 'json', expandFrom && { expandFrom }).diagnostics

const isAboutForm = (code: string): boolean => code === 'suspicious-value' || code === 'unusable-value'

const warningsOf = (config: unknown, expandFrom?: Env): readonly string[] =>
  diagnosticsOf(config, expandFrom).flatMap(({ code, message }) => (isAboutForm(code) ? message : []))

/** The key, the value, a part of the warning, and the value after following the hint. */
const suspicious: readonly (readonly [string, unknown, string, unknown])[] = [
  ['snapshots.directory', 's3://backups/muster', 'is a URL', '/var/backups'],
  ['snapshots.directory', 'backup@nas:/muster', 'remote location', '/mnt/nas/muster'],
  ['snapshots.directory', '~/backups', 'starts with "~"', '/home/me/backups'],
  ['data_dir', '~muster', 'starts with "~"', '/home/muster'],
  ['data_dir', '$HOME/data', 'a variable', '/home/me/data'],
  ['data_dir', '/srv/${stage}', 'a variable', '/srv/test'],
  ['data_dir', '/srv/$(hostname)', 'a variable', '/srv/box'],
  ['data_dir', '%ProgramData%\\muster', 'a variable', 'C:\\ProgramData\\muster'],
  ['data_dir', '/srv/{{ name }}', 'template', '/srv/box'],
  ['log_file', 'file:///var/log/muster.log', 'is a URL', '/var/log/muster.log'],
  ['pid_file', '/run/muster/', 'ends in a slash', '/run/muster/pid'],
  ['ui_config.dir', 'https://cdn.example.com/ui', 'is a URL', '/srv/ui'],
  ['ui_dir', '~/ui', 'starts with "~"', '/home/me/ui'],
  ['tls.defaults.ca_file', '/etc/ssl/*.pem', 'wildcard', '/etc/ssl/ca.pem'],
  ['join_token_file', '~/token', 'starts with "~"', '/home/me/token'],
  ['acl.declared.tokens.*.secret_file', 'vault://secret/web', 'is a URL', '/run/secrets/web'],
  ['store.etcd.program', '~/bin/etcd', 'starts with "~"', '/home/me/bin/etcd'],
  ['service.socket_path', 'unix:///run/web.sock', 'is a URL', '/run/web.sock'],
  ['templates.*.source', 'in/*.conf.ctmpl', 'wildcard', 'in/web.conf.ctmpl'],
  ['templates.*.destination', '/etc/nginx/', 'ends in a slash', '/etc/nginx/web.conf'],
  ['templates.*.command', ['~/reload', 'web'], 'starts with "~"', ['/home/me/reload', 'web']],
  ['kv.*.file', 'web?.json', 'wildcard', 'web1.json'],
  ['kv.*.directory', 'values/*', 'wildcard', 'values'],
  ['check.args', ['test -d /'], 'command line', ['test', '-d', '/']],
  ['check.args', ['/bin/check --quick'], 'command line', ['/bin/check', '--quick']],
  ['check.args', ['$HOME/check', '1'], 'a variable', ['/home/me/check', '1']],
  ['watches.*.args', '/bin/systemctl reload web', 'command line', ['/bin/systemctl', 'reload', 'web']],
  ['watches.*.args', '/opt/check.sh 8080', 'command line', ['/opt/check.sh', '8080']],
  ['watches.*.args', 'systemctl reload web', 'command line', ['systemctl', 'reload', 'web']],
  ['retry_join.*', 'exec=~/servers dc1', 'starts with "~"', 'exec=/home/me/servers dc1'],
  ['addresses.http', '127.0.0.1 unix://~/http.sock', 'starts with "~"', '127.0.0.1 unix:///home/me/http.sock'],
  ['sources.docker.host', 'unix://$XDG_RUNTIME_DIR/docker.sock', 'a variable', 'unix:///run/user/1/docker.sock'],
  ['sources.docker.host', 'unix://var/run/docker.sock', 'two slashes', 'unix:///var/run/docker.sock'],
  ['sources.docker.host', 'tcp://*:2375', 'wildcard', 'tcp://docker:2375'],
  ['tagged_addresses.*', 'http://192.0.2.1', 'is a URL', '192.0.2.1'],
  ['check.tls_server_name', 'https://shop.example.com', 'is a URL', 'shop.example.com'],
  ['telemetry.dogstatsd_addr', '${DD_AGENT_HOST}:8125', 'a variable', '192.0.2.1:8125'],
  ['telemetry.statsd_address', '*:8125', 'wildcard', '127.0.0.1:8125'],
  ['check.tcp', 'db/:5432', 'or a path', 'db:5432'],
  ['check.udp', '$HOST:53', 'a variable', 'ns:53'],
  ['service.check.tcp', '*:80', 'wildcard', '127.0.0.1:80'],
  ['check.grpc', 'db:9000/orders/', 'stray slash', 'db:9000/orders'],
  ['check.http', 'http://$host/health', 'a variable', 'http://web/health'],
  ['check.http', 'http://web/${PATH}', 'a variable', 'http://web/health'],
  ['check.http', 'http://*:8080/', 'wildcard', 'http://127.0.0.1:8080/'],
  ['check.http', 'http://https://web/', 'two schemes', 'https://web/'],
  ['mirror.address', 'http://$CONSUL:8500', 'a variable', 'http://consul:8500'],
  ['http_config.block_endpoints.*', '/v1/kv/*', '"*"', '/v1/kv/'],
  ['http_config.block_endpoints.*', '//v1/kv', '"//"', '/v1/kv'],
  ['http_config.block_endpoints.*', '/v1/kv/?recurse', 'query', '/v1/kv/'],
  ['http_config.block_endpoints.*', '/v1/agent/self/', 'ends in a slash', '/v1/agent/self'],
  ['mirror.kv_prefixes.*', '/app/', 'starts with a slash', 'app/'],
  ['mirror.kv_prefixes.*', '*', 'all keys', ''],
  ['mirror.kv_exclude.*', 'locks/*', '"*"', 'locks/'],
  ['change_log.key_prefixes.*', '/', 'all keys', ''],
  ['change_log.key_prefixes.*', 'consul://host/app/', 'is a URL', 'app/'],
  ['kv.*.key', 'app//flag', '"//"', 'app/flag'],
  ['kv.*.key', 'app/flag/', 'ends in a slash', 'app/flag'],
  ['kv.*.prefix', 'app/*', '"*"', 'app/'],
  ['watches.*.key', 'app/*', 'exactly one key', '/app/flag'],
  ['watches.*.prefix', './app/', '"./"', 'app/'],
  ['watches.*.prefix', '*', 'all keys', '/'],
  ['store.etcd.prefix', 'muster/*', '"*"', 'muster/'],
  ['prepared_queries.*.name', 'geo-*', '"*"', 'geo-'],
  ['telemetry.metrics_prefix', 'muster.', 'a dot', 'muster'],
  ['dns_config.service_ttl', { '*-db': '5s' }, 'only at the end', { 'web-*': '5s' }],
]

t.test('a value that will not do what was meant gets one diagnostic, and following its hint removes it', t => {
  for (const [key, value, problem, corrected] of suspicious) {
    const label = `${key}: ${JSON.stringify(value)}`
    const before = diagnosticsOf(configWith(key, value))
    const after = diagnosticsOf(configWith(key, corrected))
    const hasProblem = warningsOf(configWith(key, value)).map(message => message.includes(problem))
    t.strictSame(hasProblem, [true], label)
    t.strictSame(
      before.filter(({ severity, code }) => severity === 'error' && !isAboutForm(code)).map(diagnosticLine),
      [],
      label,
    )
    const others = before.map(({ code }) => code).filter(code => !isAboutForm(code))
    t.strictSame(after.filter(({ code }) => !others.includes(code)).map(diagnosticLine), [], label)
  }
  t.end()
})

t.test('a DNS name as the key of a setting by service gets an error with the key to use', t => {
  const settings = { service_ttl: '5s', prefer: 'node', prefer_min_instances: 2, serve_critical: true, weighted: true }
  for (const [name, hint] of [
    ['web.service.consul', 'write "web"'],
    ['Primary.DB.service.dc2.consul.', 'write "db"'],
    ['_web._tcp.service.consul', 'write "web"'],
    ['web.consul', 'write "web"'],
    ['primary.db', 'write "db"'],
    ['web.service.*', 'write "web"'],
    ['nearest.query.consul', 'write the name of a service, such as "web"'],
  ] as const) {
    for (const [setting, value] of Object.entries(settings)) {
      const found = diagnosticsOf({ dns_config: { [setting]: { [name]: value, 'web-*': value } } })
      t.strictSame(
        found.map(one => [one.severity, one.hint]),
        [['error', hint]],
        `${setting}: ${name}`,
      )
    }
  }
  t.end()
})

const working: Readonly<Record<string, readonly unknown[]>> = {
  'data_dir': ['', '.', '../data/', '/srv//data', 'a~b', '/srv/~old', 'my data', '/srv/a:b', '//nas/share'],
  'log_file': ['/var/log/', 'C:\\PROGRA~1\\', 'C://logs', '\\\\?\\C:\\logs', '\\\\nas\\c$\\logs', 'D:\\$Recycle.Bin'],
  'cert_file': ['/etc/ssl/*.example.com.pem', '/acme/*.example.com/cert.pem', '100%.pem'],
  'check.args': [
    ['sh', '-c', 'test -d ~/$DIR/*'],
    ['C:\\Program Files\\My App\\check.exe'],
    ['/opt/my app/check', 'http://web/'],
    ['my tools/check'],
  ],
  'templates.*.command': ['~/reload $NAME *', ['systemctl reload web']],
  'templates.*.check': [['{{.src}}', '--test']],
  'watches.*.handler': ['cat > ~/out'],
  'retry_join.*': ['provider=aws tag_key=a tag_value=web-*', '{{ GetPrivateIP }}', 'exec=dig +short *.example'],
  'addresses.http': ['unix:///run/http.sock', 'unix://http.sock', '{{ range $i := GetAllInterfaces }}{{ end }}'],
  'sources.docker.host': ['unix:///var/run/docker.sock', 'npipe:////./pipe/docker_engine', 'tcp://docker:2375/'],
  'check.tcp': [':80', '0.0.0.0:80', '[fe80::1%eth0]:80', 'db:sql*net'],
  'check.grpc': ['db:9000/', 'db:9000/shop.Orders', '[::1]:9000/shop/orders'],
  'check.http': [
    'http://web/odata/$metadata?$top=1',
    'http://me:pa$SWORD*@web/',
    'http://web/~me/*?q={{a}}',
    'http://web/%C3%A9t%C3%A9//a?to=http://db/',
  ],
  'check.tls_server_name': ['*.example.com'],
  'http_config.block_endpoints.*': ['/', '/v1/kv/', '/v1/agent/', '/v1/acl/token/', '/v1/kv/agent/self/'],
  'mirror.kv_prefixes.*': ['', 'app', 'app/', '.hidden/', 'certs/*.example.com/'],
  'kv.*.key': ['routes/*', '~me', 'price$', 'a:b'],
  'store.etcd.prefix': ['/muster/', 'muster', ''],
  'telemetry.metrics_prefix': ['', 'eu.muster'],
  'dns_config.service_ttl': [{ '*': '5s', 'web*': '1s' }],
  'kv': [[{ key: 'folder/', value: '' }]],
  'check': [{ name: 'c', interval: '10s', docker_container_id: 'db', shell: '/bin/sh', args: ['test -d ~'] }],
  'telemetry.statsite_address': ['$UNUSED:8125'],
}

t.test('a form that works gets no warning', t => {
  for (const [key, values] of Object.entries(working))
    for (const value of values) t.strictSame(warningsOf(configWith(key, value)), [], `${key}: ${JSON.stringify(value)}`)
  t.end()
})

t.test('checks are examined wherever they are written', t => {
  const check = { name: 'c', tcp: '*:80', interval: '10s' }
  const service = { name: 'web', checks: [check], tags_from_checks: { primary: check } }
  t.strictSame(
    formDiagnostics({ checks: [check], services: [service], nodes: [{ check, service }] }).map(one =>
      one.path.join('.'),
    ),
    [
      'checks.0.tcp',
      'services.0.checks.0.tcp',
      'services.0.tags_from_checks.primary.tcp',
      'nodes.0.check.tcp',
      'nodes.0.service.checks.0.tcp',
      'nodes.0.service.tags_from_checks.primary.tcp',
    ],
  )
  t.end()
})

t.test('a value with two problems gets both warnings at once', t => {
  t.match(warningsOf(configWith('mirror.kv_prefixes.*', '/app/*')), [/starts with a slash/, /"\*"/])
  t.end()
})

t.test('with -config-expand-env, only a variable that is not expanded gets the warning', t => {
  const warnings = (text: string): readonly string[] => warningsOf({ data_dir: text }, { A: '/a', B: '$B', C: '~/c' })
  for (const text of ['${A}/data', '/srv/$$A', '/srv/$${A}', '/srv/${B}', '${UNSET}'])
    t.strictSame(warnings(text), [], text)
  t.strictSame(warnings('${A}/$A'), ['"data_dir" contains a variable that is not expanded'])
  t.strictSame(warnings('${C}'), ['"data_dir" starts with "~", which is not expanded to a home directory'])
  t.end()
})

t.test('a diagnostic quotes no part of the value', t => {
  for (const directory of ['s3://AKIA:hunter2@backups/', 's3://backups/?signature=hunter2', '~/${SECRET}']) {
    const diagnostics = diagnosticsOf({ snapshots: { directory } }, { SECRET: 'hunter2' })
    t.match(diagnostics, [{ code: 'unusable-value', key: 'snapshots.directory' }])
    t.notMatch(JSON.stringify(diagnostics), /hunter2|backups/)
  }
  t.end()
})

t.test('an agent starts with suspicious values in files and flags, and uses them as written', t => {
  const flags = ['-log-file=~/log/', '-retry-join-wan=exec=$HOME/servers']
  const load = openConf(t, { 'a.json': { pid_file: '~/pid' } }, flags).load()
  t.strictSame(findings(load), [
    'warning suspicious-value',
    'warning suspicious-value',
    'a.json:1:13 warning suspicious-value',
  ])
  t.match(load.diagnostics, [{ message: /^-retry-join-wan: / }, { message: /^-log-file: "log_file" starts with "~"/ }])
  t.ok(load.mayStart)
  t.equal(load.settings?.pidFile, '~/pid')
  t.end()
})

t.test('a blocked endpoint gets no warning for its last slash if there are endpoints below it', t => {
  const prefixes = new Set(
    allRoutes({} as RouteDeps).flatMap(({ path }) =>
      [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1)),
    ),
  )
  t.ok(prefixes.has('/v1/agent/service/'))
  t.strictSame(warningsOf({ http_config: { block_endpoints: [...prefixes].filter(one => !one.includes('*')) } }), [])
  t.end()
})
