import t from 'tap'
import { readContainer, signalNumber } from '../../../../src/agent/sources/docker/container.js'
import { declareContainer } from '../../../../src/agent/sources/docker/declare.js'
import type { Settings } from '../../../../src/config/index.js'
import { versionPrefix } from '../../../../src/lib/docker/client.js'
import { dockerHost, parseDockerHost } from '../../../../src/lib/docker/endpoint.js'
import { platform } from '../../../../src/lib/platform/index.js'
import { isPrintable } from '../../../../src/lib/text/printable.js'
import { settingsWith } from '../../../http/support/settings.js'
import { inspectResponse, type ScriptedContainerSpec } from '../../../support/scripted-engine.js'

type Options = Partial<
  Settings['sources']['docker'] & Pick<Settings, 'advertiseAddr' | 'taggedAddresses' | 'enableScriptChecks'>
>

function declare(
  spec: ScriptedContainerSpec,
  { advertiseAddr = '192.0.2.1', taggedAddresses = {}, enableScriptChecks = false, ...docker }: Options = {},
  ownerSpec = spec,
) {
  const base = settingsWith()
  const sources = { docker: { ...base.sources.docker, ...docker } }
  const settings = {
    ...base,
    nodeName: 'n1',
    advertiseAddr,
    taggedAddresses,
    enableScriptChecks,
    enableLocalScriptChecks: true,
    sources,
  }
  const container = readContainer('id', inspectResponse('c1', spec))
  const owner = ownerSpec === spec ? container : readContainer('owner', inspectResponse('owner', ownerSpec))
  if (container === undefined || owner === undefined) throw new Error('not running')
  const { services, diagnostics } = declareContainer(container, owner, settings)
  const definitions = services.map(({ service }) => service.definition)
  return {
    definitions,
    check: definitions[0]?.checks[0],
    health: services[0]?.health?.definition.kind,
    endpoints: definitions.map(({ name, address, port }) => `${name} ${address}:${port}`),
    problems: diagnostics.map(({ severity, code }) => `${severity} ${code}`),
    diagnostics,
  }
}

const many = <Item>(length: number, item: (i: number) => Item) => Array.from({ length }, (_, i) => item(i + 1))
const exposed = (count: number) => Object.fromEntries(many(count, i => [`${i}/tcp`, []]))
const ports = { '80/tcp': [8080] }
const two = { '80/tcp': [8080], '443/tcp': [8443] }
const onlyIpv6 = { ports: { '80/tcp': [':::81'] } }
const web = (labels: Record<string, string> = {}, spec: ScriptedContainerSpec = {}): ScriptedContainerSpec => ({
  ports,
  labels: { 'muster.name': 'web', ...labels },
  ...spec,
})
const json = (service: object, spec: ScriptedContainerSpec = {}): ScriptedContainerSpec => ({
  ports,
  labels: { 'muster.service': JSON.stringify({ name: 'web', ...service }) },
  ...spec,
})

t.test('the address and port of a container service depend on its published ports, networks and labels', async t => {
  const networks = { app_back: ['10.1.0.2'], app_front: ['10.2.0.2'] } as const
  const cases: readonly (readonly [string, ScriptedContainerSpec, string, Options?])[] = [
    ['published', web(), ':8080'],
    ['by its container port', web({ 'muster.port': '443' }, { ports: two }), ':8443'],
    ['by its host port', web({ 'muster.port': '8443' }, { ports: two }), ':8443'],
    ['with its protocol', web({ 'muster.port': '53/udp' }, { ports: { '53/tcp': [1], '53/udp': [2] } }), ':2'],
    ['as Docker lists it', web({ 'muster.port': '443/tcp' }, { ports: two }), ':8443'],
    ['published at one address', web({}, { ports: { '80/tcp': ['192.0.2.7:81'] } }), '192.0.2.7:81'],
    ['loopback comes last', web({}, { ports: { '80/tcp': ['127.0.0.1:81', '0.0.0.0:82'] } }), ':82'],
    ['an IPv4 node', web({}, { ports: { '80/tcp': [':::81', '0.0.0.0:82'] } }), ':82'],
    ['an IPv6 node', web({}, { ports: { '80/tcp': ['0.0.0.0:82', ':::81'] } }), ':81', { advertiseAddr: 'fd00::1' }],
    ['only on IPv6', web({}, onlyIpv6), 'fd00::1:81', { taggedAddresses: { lan_ipv6: 'fd00::1' } }],
    ['only on IPv6, on an IPv6 node', web({}, onlyIpv6), 'fd00::1:81', { advertiseAddr: 'fd00::1' }],
    ['only on IPv6, at a declared address', web({ 'muster.address': 'fd00::7' }, onlyIpv6), 'fd00::7:81'],
    [
      'only on IPv4, on an IPv6 node',
      web({}, { ports: { '80/tcp': ['0.0.0.0:82'] } }),
      '192.0.2.1:82',
      { advertiseAddr: 'fd00::1', taggedAddresses: { lan_ipv4: '192.0.2.1' } },
    ],
    [
      'in the family of the declared address',
      web({ 'muster.address': 'fd00::7' }, { ports: { '80/tcp': ['0.0.0.0:82', ':::81'] } }),
      'fd00::7:81',
    ],
    [
      'at the declared one of two addresses',
      web({ 'muster.address': '192.0.2.8' }, { ports: { '80/tcp': ['192.0.2.7:81', '192.0.2.8:82'] } }),
      '192.0.2.8:82',
    ],
    ['only exposed', web({}, { ports: { '80/tcp': [] } }), '172.17.0.2:80'],
    ['another port is published', web({ 'muster.port': '9090' }), '172.17.0.2:9090'],
    ['no port', web({}, { ports: {} }), '172.17.0.2:0'],
    ['no port and no network', web({}, { ports: {}, mode: 'none' }), ':0'],
    ['internal by label', web({ 'muster.internal': 'true' }), '172.17.0.2:80'],
    ['internal by setting', web(), '172.17.0.2:80', { internal: true }],
    ['the label overrides the setting', web({ 'muster.internal': 'false' }), ':8080', { internal: true }],
    ['a user network, published', web({}, { mode: 'app_front', networks }), ':8080'],
    ['the primary network', web({}, { mode: 'app_front', networks }), '10.2.0.2:80', { internal: true }],
    ['a chosen network', web({ 'muster.network': 'app_back' }, { mode: 'app_front', networks }), '10.1.0.2:80'],
    ['as Compose names it', web({ 'muster.network': 'back' }, { mode: 'app_front', networks }), '10.1.0.2:80'],
    ['host networking', web({}, { mode: 'host' }), ':80', { internal: true }],
    ['IPv6 only', web({}, { ports: { '80/tcp': [] }, networks: { v6: ['', 'fd00::2'] } }), 'fd00::2:80'],
    ['a declared address', web({ 'muster.address': 'web.example' }), 'web.example:8080'],
    ["the container's address, declared", web({ 'muster.address': '172.17.0.2' }), '172.17.0.2:80'],
  ]
  for (const [name, spec, endpoint, options] of cases) {
    const { endpoints, problems } = declare(spec, options)
    t.strictSame([endpoints, problems], [[`web ${endpoint}`], []], name)
  }
  const [dual] = declare(web({}, { networks: { both: ['10.0.0.2', 'fd00::2'] } }), { internal: true }).definitions
  t.strictSame(dual?.taggedAddresses?.lan_ipv6, { address: 'fd00::2', port: 80 })
})

t.test("a container that shares another container's network is registered with its own port", async t => {
  const owner = { ports: { '80/tcp': [8080], '9100/tcp': [19100] } }
  const beside = (labels: Record<string, string>, ...own: number[]): ScriptedContainerSpec =>
    web(labels, { mode: 'container:owner', ports: Object.fromEntries(own.map(port => [`${port}/tcp`, []])) })
  const named = { 'muster.name': '', 'SERVICE_NAME': 'web' }
  const cases: readonly (readonly [string, ScriptedContainerSpec, string, ScriptedContainerSpec?])[] = [
    ['published by the owner', beside({}, 9100), 'web :19100'],
    ['not published', beside({}, 9200), 'web 172.17.0.2:9200', { ports }],
    ['the published one of two', beside({}, 9100, 9200), 'web :19100'],
    ['the published one of two, with SERVICE_NAME', beside(named, 9100, 9200), 'web :19100'],
    ['by label', beside({ 'muster.port': '80' }), 'web :8080'],
    ['by its host port', beside({ 'muster.port': '19100' }, 9100), 'web :19100'],
    ["equal to the owner's host port", beside({ 'muster.port': '8080' }), 'web 172.17.0.2:8080'],
    ["the owner is on the host's network", beside({}, 9200), 'web :9200', { ...owner, mode: 'host' }],
    ['no known port', beside({}), 'error missing-port', { ports }],
    ['no known port, with SERVICE_NAME', beside(named), 'error missing-port'],
    ['port 0', beside({ 'muster.port': '0' }), 'web 172.17.0.2:0'],
  ]
  for (const [name, spec, wanted, other = owner] of cases) {
    const { endpoints, problems } = declare(spec, {}, other)
    t.strictSame([...endpoints, ...problems], [wanted], name)
  }
  t.strictSame(declare(beside({})).problems, ['error missing-port'], 'also while the owner is not running')
  // Podman lists the ports of the whole pod for each of its containers.
  const inPod = {
    ...inspectResponse('c1', beside({}, 9100), 'podman'),
    NetworkSettings: inspectResponse('pod', owner).NetworkSettings,
  }
  t.strictSame(
    readContainer('id', inPod)?.ports.map(({ port }) => port),
    [9100],
  )
})

t.test("the named ports of a container service all use either the host's or the container's address", async t => {
  const named = (spec: ScriptedContainerSpec) => {
    const list = [
      { name: 'http', port: 80 },
      { name: 'https', port: 443, default: true },
    ]
    const { endpoints, definitions } = declare(json({ ports: list }, spec))
    return [...endpoints, ...(definitions[0]?.ports ?? []).map(({ port }) => port)]
  }
  t.strictSame(named({ ports: two }), ['web :8443', 8080, 8443])
  t.strictSame(named({ ports }), ['web 172.17.0.2:443', 80, 443])
})

t.test('a container declares the same service with one label per field, one JSON5 label, or both', async t => {
  const flat = { 'muster.tags': 'a, b\\,c,', 'muster.meta.team': 'blue', 'muster.weights.passing': '5' }
  const wanted = { id: 'web:c1', meta: { team: 'blue' }, weights: { passing: 5 }, token: 'own' }
  const text = "{ Name: 'web', /* JSON5 */ tags: ['a', 'b,c'], meta: { team: 'blue' }, weights: { passing: 5 } }"
  const amended = { ...flat, 'muster.service': "{ name: 'web', tags: ['old'] }" }
  for (const spec of [web(flat), { ports, labels: { 'muster.service': text } }, { ports, labels: amended }]) {
    const [definition] = declare(spec, { token: 'own', tags: ['docker'] }).definitions
    t.match(definition, wanted)
    t.strictSame(definition?.tags, ['a', 'b,c', 'docker'])
  }
  t.strictSame(declare({ ports, labels: { 'muster.port': '80' } }).endpoints, ['shop :8080'], 'named after the image')
  const composed = { 'muster.port': '80', 'com.docker.compose.service': 'cart' }
  t.strictSame(declare({ ports, labels: composed }).endpoints, ['cart :8080'])
})

t.test('a container is registered only if its labels, environment variables or register_all opt it in', async t => {
  const cases: readonly (readonly [ScriptedContainerSpec, readonly string[], Options?])[] = [
    [{ ports }, []],
    [{ ports, env: { SERVICE_TOKEN: 'secret' }, labels: { 'muster.network': 'bridge' } }, []],
    [{ ports }, ['shop :8080'], { registerAll: true }],
    [{ ports: { '80/tcp': [] } }, [], { registerAll: true }],
    [{ ports: { '80/tcp': [] } }, ['shop 172.17.0.2:80'], { registerAll: true, internal: true }],
    [{ ports, mode: 'host' }, ['shop :80'], { registerAll: true }],
    [{ ports, env: { SERVICE_IGNORE: 'false' } }, [], { registerAll: true }],
    [web({ 'muster.ignore': 'true' }), [], { registerAll: true }],
    [{ ports: two, env: { SERVICE_NAME: 'web' } }, ['web-80 :8080', 'web-443 :8443']],
    [{ ports: two, env: { SERVICE_NAME: 'web', SERVICE_443_IGNORE: '1' } }, ['web-80 :8080']],
    [{ ports: two, env: { SERVICE_80_NAME: 'web' } }, ['web :8080']],
    [{ ports: two, env: { SERVICE_80_NAME: 'web' } }, ['web :8080', 'shop-443 :8443'], { registerAll: true }],
    [{ ports: { ...ports, '443/tcp': [] }, env: { SERVICE_NAME: 'web' } }, ['web :8080']],
    [{ ports, env: { SERVICE_NAME: 'variable' }, labels: { SERVICE_NAME: 'label' } }, ['label :8080']],
    [{ ports, env: { SERVICE_NAME: 'variable' }, labels: { SERVICE_NAME: '' } }, []],
    [{ ports: two, env: { SERVICE_NAME: 'web', SERVICE_443_NAME: '' } }, ['web-80 :8080']],
    [
      { ports: two, env: { SERVICE_NAME: 'a', SERVICE_443_NAME: '' } },
      ['a-80 :8080', 'shop :8443'],
      { registerAll: true },
    ],
    [{ ports: two, env: { SERVICE_NAME: 'web', SERVICE_IGNORE: '1', SERVICE_80_IGNORE: '' } }, ['web-80 :8080']],
    [{ ports, env: { SERVICE_NAME: 'web', SERVICE_IGNORE: '1' }, labels: { SERVICE_IGNORE: '' } }, ['web :8080']],
    [{ ports, env: { SERVICE_NAME: 'web', SERVICE_9_NAME: 'x' }, labels: { SERVICE_9_NAME: '' } }, ['web :8080']],
    [{ ports, env: { SERVICE_NAME: '', SERVICE_CHECK_HTPP: '' }, labels: { 'muster.name': '' } }, []],
    [web({ 'com.docker.compose.oneoff': 'False' }), ['web :8080']],
    [web({ 'com.docker.compose.oneoff': 'True', 'muster.prot': '1' }), []],
    [{ ports, labels: { 'com.docker.compose.oneoff': 'True' }, env: { SERVICE_NAME: 'a' } }, [], { registerAll: true }],
    [{ ports, env: { SERVICE_TAGS: 'a' } }, ['shop :8080']],
    [{ env: { SERVICE_9000_NAME: 'api' } }, ['api 172.17.0.2:9000']],
    [web({}, { env: { SERVICE_NAME: 'other' } }), ['web :8080']],
    [{ ports, env: { SERVICE_NAME: 'web', SERVICE_443_NAME: 'tls' } }, ['web :8080', 'tls 172.17.0.2:443']],
    [{ ports: two, env: { 'SERVICE_NAME': 'web', 'SERVICE_400-443_IGNORE': '1' } }, ['web-80 :8080']],
    [{ ports, labels: { 'muster.tags': 'a' } }, ['shop :8080']],
    [{ ports, labels: { 'muster.tags': 'a' }, env: { SERVICE_IGNORE: '1' } }, []],
    [{ ports, labels: { 'muster.tags': 'a' }, env: { SERVICE_NAME: 'web', SERVICE_80_IGNORE: '1' } }, []],
    [{ labels: { 'muster.tags': 'a' }, env: { SERVICE_IGNORE: '1' } }, []],
    [{ ports, env: { SERVICE_ACCOUNT: 'x'.repeat(70_000) } }, []],
    [web({}, { env: { SERVICE_ACCOUNT: 'x'.repeat(70_000) } }), ['web :8080']],
  ]
  for (const [spec, wanted, options] of cases) {
    const { endpoints, problems } = declare(spec, options)
    t.strictSame([endpoints, problems], [wanted, []], JSON.stringify([spec, options]).slice(0, 200))
  }
})

t.test('the SERVICE_* variables of a container give the same IDs, tags and metadata as in Registrator', async t => {
  const dns = { '53/udp': [5301], '53/tcp': [5300] }
  const env = { SERVICE_NAME: 'dns', SERVICE_TAGS: 'a,b', SERVICE_TOKEN: 'secret', SERVICE_CHECK_TTL: '30s' }
  const { definitions } = declare({ ports: dns, env, labels: { 'SERVICE_REGION': 'eu', 'muster.meta.team': 'blue' } })
  const meta = { region: 'eu', team: 'blue' }
  t.strictSame(
    definitions.map(one => [one.id, one.port, one.tags, one.meta]),
    [
      ['n1:c1:53', 5300, ['a', 'b'], meta],
      ['n1:c1:53:udp', 5301, ['a', 'b', 'udp'], meta],
    ],
  )
  const ids = (spec: ScriptedContainerSpec) => declare(spec).definitions.map(({ id }) => id)
  t.strictSame(ids({ ports, env: { SERVICE_ID: 'x' } }), ['x'])
  t.strictSame(ids({ ports: two, env: { SERVICE_ID: 'x' } }), ['x:80', 'x:443'])
  t.strictSame(ids({ ports, env: { SERVICE_ID: 'x', SERVICE_443_NAME: 'tls' } }), ['x', 'x:443'])
})

t.test('an empty container label SERVICE_<port>_<key> clears the value of SERVICE_<key> for that port', async t => {
  const general = { NAME: 'web', ID: 'x', TAGS: 'a', REGION: 'eu', CHECK_HTTP: '/up', CHECK_TIMEOUT: '1s' }
  const labels = Object.fromEntries(
    Object.entries(general).flatMap(([key, value]) => [
      [`SERVICE_${key}`, value],
      [`SERVICE_443_${key}`, key === 'NAME' ? 'tls' : ''],
    ]),
  ) as Record<string, string>
  t.strictSame(
    declare({ ports: two, labels }).definitions.map(one => [one.id, one.tags, one.meta, one.checks.length]),
    [
      ['x:80', ['a'], { region: 'eu' }, 1],
      ['n1:c1:443', [], {}, 0],
    ],
  )
})

t.test('a misspelled SERVICE_CHECK_* variable of a container causes a warning', async t => {
  const { endpoints, diagnostics } = declare({ ports, env: { SERVICE_NAME: 'web', SERVICE_80_CHECK_HTPP: '/up' } })
  t.strictSame(endpoints, ['web :8080'])
  t.match(diagnostics, [{ severity: 'warning', message: /"SERVICE_80_CHECK_HTPP" has no effect/ }])
})

t.test('the container label muster.tags accepts a JSON list', async t => {
  const tags = (text: string) => declare(web({ 'muster.tags': text })).definitions[0]?.tags
  t.strictSame(tags('["a", "b,c"]'), ['a', 'b,c'])
  t.strictSame(tags('[a],b'), ['[a]', 'b'])
})

t.test('a check address without a host in a container label points to that container', async t => {
  const env = (more: Record<string, string>): ScriptedContainerSpec => ({ ports, env: more })
  const cases: readonly (readonly [ScriptedContainerSpec, object])[] = [
    [web({ 'muster.check.http': '/up' }), { url: 'http://127.0.0.1:8080/up', interval: 10_000 }],
    [web({ 'muster.check.http': 'https://:9090/up' }), { url: 'https://172.17.0.2:9090/up' }],
    [web({ 'muster.check.tcp': 'true', 'muster.check.interval': '2s' }), { address: '127.0.0.1:8080', interval: 2000 }],
    [web({ 'muster.check.tcp': 'db.example:5432' }), { address: 'db.example:5432' }],
    [web({ 'muster.check.tcp': 'true', 'muster.address': 'fd00::1' }, onlyIpv6), { address: '[::1]:81' }],
    [json({ checks: [{ grpc: ':80/orders', interval: '5s' }] }), { address: '127.0.0.1:8080', service: 'orders' }],
    [
      env({ SERVICE_80_CHECK_HTTP: '/up', SERVICE_CHECK_TCP: '1', SERVICE_CHECK_TIMEOUT: '1s' }),
      { type: 'http', timeout: 1000 },
    ],
    [
      env({ SERVICE_CHECK_HTTPS: '@x/', SERVICE_CHECK_TLS_SKIP_VERIFY: '1' }),
      { url: 'https://127.0.0.1:8080/@x/', tlsSkipVerify: true },
    ],
    [env({ SERVICE_CHECK_GRPC: '1', SERVICE_CHECK_GRPC_USE_TLS: '1' }), { type: 'grpc', useTls: true }],
    [env({ SERVICE_CHECK_TTL: '30s', SERVICE_CHECK_INTERVAL: '5s' }), { ttl: 30_000 }],
    [
      env({ SERVICE_CHECK_SCRIPT: 'nc $SERVICE_IP $SERVICE_PORT' }),
      { args: platform.processes.shell('nc 127.0.0.1 8080') },
    ],
  ]
  for (const [spec, kind] of cases) t.hasStrict(declare(spec, { enableScriptChecks: true }).check?.kind, kind)
})

t.test('container labels cannot run scripts, set tokens or read responses from other hosts', async t => {
  const checked = (check: object) => declare(json({ check: { interval: '5s', ...check } }))
  t.hasStrict(checked({ http: 'http://other.example/' }).check, { outputMaxSize: 0 }, 'no body from another host')
  t.hasStrict(
    checked({ http: '/up' }).check,
    { outputMaxSize: 0, kind: { disableRedirects: false } },
    'no body if a redirect could lead to another host',
  )
  t.hasStrict(checked({ http: '/up', method: 'POST' }).check, { outputMaxSize: 4096, kind: { disableRedirects: true } })
  t.hasStrict(checked({ http: 'http://localhost:8080/', disable_redirects: true }).check, { outputMaxSize: 4096 })
  for (const more of [{ method: 'PUT' }, { body: 'x' }, { header: { a: ['b'] } }, { expect: { json: { '/a': 1 } } }])
    t.strictSame(checked({ http: 'http://127.0.0.1:81/', ...more }).problems, ['error foreign-target'])
  for (const check of [{ args: ['true'] }, { script: 'true' }, { args: ['true'], docker_container_id: 'x' }])
    t.match(checked(check), { check: undefined, problems: ['error scripts-disabled'] })
  const tagged = (check: object) => declare(json({ tags_from_checks: { primary: { interval: '1m', ...check } } }))
  t.hasStrict(tagged({ http: '/primary' }).definitions[0]?.tagChecks?.[0]?.check, {
    container: 'id',
    outputMaxSize: 0,
    kind: { url: 'http://127.0.0.1:8080/primary' },
  })
  t.strictSame(tagged({ args: ['true'] }).problems, ['error scripts-disabled'])
  const tokens = declare(json({ token: 'a', check: { ttl: '5s', token: 'b' } }), { token: 'own' })
  t.strictSame(
    [tokens.definitions[0]?.token, tokens.check?.token, tokens.problems],
    ['own', 'own', ['warning no-effect']],
  )
  t.strictSame(declare(web({ 'muster.tags': '${HOME}' })).definitions[0]?.tags, ['${HOME}'])
})

t.test('container labels with control characters, the name consul or priority 0 are rejected', async t => {
  const ttl = { ttl: '5s' }
  const cases: readonly (readonly [ScriptedContainerSpec, string])[] = [
    [json({ id: 'a\nb' }), 'the service ID contains a control character (U+000A)'],
    [json({ name: 'a\rb', id: 'a' }), 'the name contains a control character (U+000D)'],
    [json({ tags: ['a\u2028'] }), 'a tag contains a control'],
    [web({ 'muster.tags': '["a\\u0000"]' }), 'a tag contains a control'],
    [json({ tags_from_checks: { 'a\nb': { tcp: 'true', interval: '5s' } } }), 'a tag contains a control'],
    [json({ address: 'a\u0085' }), 'the address contains a control'],
    [json({ meta: { a: '\u001b[2J' } }), 'the metadata contains a control'],
    [json({ ports: [{ name: 'a\nb', port: 80, default: true }] }), 'a port name contains a control'],
    [json({ locality: { region: 'a', zone: 'a\nb' } }), 'the locality contains a control'],
    [json({ check: { ...ttl, name: 'a\nb' } }), 'a check name contains a control'],
    [{ ports, env: { SERVICE_ID: 'a\tb' } }, 'the service ID contains a control'],
    [{ ports, labels: { SERVICE_NAME: 'a', SERVICE_TEAM: 'a\nb' } }, 'the metadata contains a control'],
    [json({ id: 'a b' }), 'the service ID contains a blank (U+0020)'],
    [json({ name: 'a b' }), 'the service ID contains a blank'],
    [json({ check: { ...ttl, id: 'a\u00a0b' } }), 'a check ID contains a blank'],
    [json({ address: '192.0.2.1:1 backup' }), 'the address contains a blank'],
    [json({ socket_path: '/a b' }), 'the address contains a blank'],
    [json({ tagged_addresses: { wan: { address: 'a b' } } }), 'a tagged address contains a blank'],
    [json({ name: 'Consul' }), '"consul" belongs to the servers'],
    [{ ports, env: { SERVICE_NAME: 'consul' } }, '"consul" belongs to the servers'],
    [json({ priority: 0 }), 'priority is 0; a container may use 1 or more'],
    [{ ports, labels: { 'SERVICE_NAME': 'a', 'muster.priority': '0' } }, 'priority is 0'],
  ]
  for (const [spec, message] of cases) {
    const { endpoints, diagnostics } = declare(spec, { enableScriptChecks: true })
    t.strictSame([endpoints, diagnostics[0]?.severity], [[], 'error'], message)
    t.match(diagnostics[0]?.message, message)
    t.ok(diagnostics.every(one => isPrintable(one.message)))
  }
  const allowed = json({ priority: 2, tags: ['a b', 'é'], meta: { a: 'b c' }, check: { ...ttl, name: 'a b' } })
  t.strictSame(declare(allowed).endpoints, ['web :8080'])
  const unit = json({ check: { os_service: 'ssh', interval: '5s' } })
  t.strictSame(declare(unit).problems, ['error scripts-disabled'])
  t.hasStrict(declare(unit, { enableScriptChecks: true }).check, { container: 'id', kind: { type: 'os_service' } })
})

t.test('an invalid container label is reported as an error and registers no service', async t => {
  const headers = Object.fromEntries(many(32, i => [`h${i}`, 'x']))
  const cases: readonly (readonly [ScriptedContainerSpec, RegExp])[] = [
    [{ labels: { 'muster.service': '{ name: web }' } }, /^muster\.service:1:9: /],
    [{ labels: { 'muster.service': '{}, "checks": []' } }, /^muster\.service:1:/],
    [{ labels: { 'muster.service': '[]' } }, /^muster\.service must be one object.*muster\.name/],
    [{ labels: { 'muster.service': 'web' } }, /^muster\.service must be one object.*muster\.name/],
    [{ labels: { 'muster.service': '{}' } }, /name/],
    [web({ 'muster.prot': '80' }), /"prot".*Did you mean "port"/],
    [web({ 'muster.port': 'eighty' }), /port.*eighty/],
    [web({ 'muster.port': '70000' }), /70000/],
    [web({ 'muster.__proto__.port': '1' }), /__proto__/],
    [web({ 'muster.checks': '['.repeat(100) + ']'.repeat(100) }), /nest deeper than 64/],
    // Up to Node.js 24, JSON.stringify overflows the stack at this depth.
    [web({ 'muster.checks': '['.repeat(20_000) + ']'.repeat(20_000) }), /cannot read the labels|nest deeper than 64/],
    [web({ 'muster.internal': 'yes' }), /muster.internal must be true or false/],
    [web({ 'muster.network': 'other' }), /no address in the network "other".*its networks are bridge/],
    [web({}, onlyIpv6), /port 80 is published only on IPv6.*advertise_addr_ipv6/],
    [web({}, { ports: two }), /several ports: 80, 443/],
    [web({ 'muster.port': '81' }, { mode: 'none' }), /no address at which port 81 is reachable/],
    [web({ 'muster.check.tcp': 'true' }, { ports: {} }), /the check needs a port/],
    [json({ check: { http: '/up' } }), /no interval/],
    [{ ports, env: { SERVICE_CHECK_CMD: 'x' } }, /not supported/],
    [web({ 'muster.meta.big': 'x'.repeat(70_000) }), /at most 65536/],
    [web(Object.fromEntries(many(600, i => [`muster.meta.${i}`, 'x']))), /at most 512/],
    [json({ checks: many(17, () => ({ ttl: '5s' })) }), /17 checks/],
    [{ env: { SERVICE_NAME: 'x' }, ports: Object.fromEntries(many(129, i => [`${i}/tcp`, [i]])) }, /129 services/],
    [
      { labels: { SERVICE_NAME: 'x', SERVICE_TAGS: 'x'.repeat(3000) }, ports: exposed(100) },
      /bytes of service definitions, at most 262144/,
    ],
    [json({ checks: many(2, () => ({ http: '/', interval: '5s', expect: { headers } })) }), /64 expressions/],
  ]
  for (const [spec, message] of cases) {
    const { endpoints, diagnostics } = declare(spec)
    t.strictSame(endpoints, [])
    t.hasStrict(diagnostics[0], { severity: 'error', at: { file: 'docker:c1' } })
    t.match(`${diagnostics[0]?.message} ${diagnostics[0]?.hint}`, message)
  }
  const { diagnostics } = declare(json({ check: { http: 'ftp://user:opensesame@host/', interval: '5s' } }))
  t.match(diagnostics, [{ code: 'bad-url' }])
  t.notMatch(JSON.stringify(diagnostics), /opensesame/)
})

t.test('a container with 20,000 ports and 500 labels is turned into services in bounded CPU time', async t => {
  const ports = exposed(20_000)
  const labels = (key: (i: number) => string) => Object.fromEntries(many(500, i => [`SERVICE_${key(i)}`, 'x']))
  const cost = (spec: ScriptedContainerSpec) => {
    const before = process.cpuUsage()
    const { endpoints, diagnostics } = declare({ ...spec, ports })
    return { services: endpoints.length, message: diagnostics[0]?.message, micros: process.cpuUsage(before).user }
  }
  const meta = cost({ labels: labels(i => `K${i}`) })
  const rejected = cost({ labels: { ...labels(i => `K${i}`), SERVICE_NAME: 'x' } })
  const ranges = cost({
    labels: { ...labels(i => `1-19998_K${i}`), 'SERVICE_1-19998_IGNORE': '1', 'SERVICE_NAME': 'x' },
  })
  t.strictSame([meta.services, rejected.services, ranges.services], [0, 0, 2])
  t.match(rejected.message, /20000 services, at most 128/)
  // CPU time does not depend on machine load. Building a service for every port would take ten times this limit.
  t.ok(meta.micros + rejected.micros + ranges.micros < 3_000_000)
})

t.test('the HEALTHCHECK status and paused state of a container become a check of its service', async t => {
  t.equal(declare(web()).health, undefined)
  const cases = [
    [{ health: 'healthy' }, 'passing', 'The container is healthy: probed'],
    [{ health: 'starting' }, 'critical', 'The container is starting'],
    [{ health: 'unhealthy' }, 'critical', 'The container is unhealthy: probed'],
    [{ health: 'healthy', paused: true }, 'critical', 'The container is paused'],
  ] as const
  for (const [spec, status, output] of cases)
    t.strictSame(declare(web({}, spec)).health, { type: 'container', status, output })
})

t.test('muster.healthcheck=false ignores the HEALTHCHECK, but a paused container is still critical', async t => {
  const off = { 'muster.healthcheck': 'false' }
  t.match(declare(web(off, { health: 'starting' })), { endpoints: ['web :8080'], health: undefined })
  t.match(declare(web(off, { health: 'healthy', paused: true })).health, { status: 'critical' })
  t.strictSame(declare({ ports, labels: off }).endpoints, [], 'it does not opt the container in')
  t.strictSame(declare(web({ 'muster.healthcheck': 'off' })).problems, ['error bad-label'])
})

t.test('container stop signals and DOCKER_HOST are parsed, and a Docker API version is negotiated', async t => {
  t.strictSame(['15', 3, 'SIGQUIT', 'winch', 'SIGRTMIN+3', '', 'x'].map(signalNumber), [
    15,
    3,
    3,
    28,
    37,
    undefined,
    undefined,
  ])
  const versions = [['1.41', '1.12'], ['1.9'], ['1.56', '1.40'], ['1.60', '1.55']]
  t.strictSame(
    versions.map(([ApiVersion, MinAPIVersion]) => versionPrefix({ ApiVersion, MinAPIVersion })),
    ['/v1.41', '/v1.9', '/v1.52', '/v1.55'],
  )
  t.throws(() => versionPrefix({}), /no ApiVersion/)
  t.strictSame(
    [dockerHost('unix:///a', 'unix:///b'), dockerHost('', 'unix:///b'), dockerHost('', undefined)],
    ['unix:///a', 'unix:///b', platform.locations.dockerHost],
  )
  t.strictSame(['tcp://h:80', 'ssh://h', 'unix://'].map(parseDockerHost), [
    { host: 'h', port: 80 },
    undefined,
    undefined,
  ])
})
