import { generateKeyPairSync } from 'node:crypto'
import os from 'node:os'
import path from 'node:path'
import { isObject } from '../../src/lib/data/plain-data.js'
import type { RunResult } from '../support/run.js'
import { until } from '../support/until.js'
import type { ReleaseAgent } from './agent.js'
import { endpoints } from './declared-surface.js'
import { seedAgent, seedCatalog } from './sample-data.js'

/** GET routes that stream, return no JSON, or need something that a single server lacks. */
const unobserved =
  /^\/(?!v1\/)|agent\/(monitor|stream|metrics)|snapshot|\/connect\/|keyring|coordinate\/node|acl\/(rules|info|list)/

/** The value for a route's `*`, or its required parameters. The first match applies. */
const samples = (ids: Readonly<Record<string, string>>): readonly (readonly [route: RegExp, rest: string])[] => [
  [/agent\/config\/file/, '?path=conf/web.json'],
  [/agent\/(health\/)?service\/(id\/)?\*/, 'api%2F1'],
  [/agent\/check/, 'beat'],
  [/(service|checks|name)\/\*$/, 'api'],
  [/node(-services)?\/\*/, 'external'],
  [/health\/state/, 'any'],
  [/kv\//, 'app/lock'],
  [/session\/info/, ids.session ?? ''],
  [/query\/\*$/, ids.query ?? ''],
  [/query\/\*/, 'main-db'],
]

const { publicKey } = generateKeyPairSync('ec', {
  namedCurve: 'P-256',
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
})

/** Requests that {@link samples} cannot express. Those that the agent does not serve are left out. */
const requests: readonly (readonly [method: string, route: string, body?: unknown])[] = [
  ['PUT', '/v1/acl/auth-method', { Name: 'idp', Type: 'jwt', Config: { JWTValidationPubKeys: [publicKey] } }],
  ['PUT', '/v1/acl/binding-rule', { AuthMethod: 'idp', BindType: 'service', BindName: 'db' }],
  ['PUT', '/v1/acl/token', { Policies: [{ Name: 'reader' }], ExpirationTTL: '1h' }],
  ['GET', '/v1/acl/policy/name/reader'],
  ['GET', '/v1/acl/role/name/readers'],
  ['GET', '/v1/acl/templated-policy/name/builtin/service'],
  ['GET', '/v1/acl/explain?resource=key&name=a&access=read'],
  ['GET', '/v1/agent/dns/verdict?name=web'],
  ['GET', '/v1/agent/dns/destinations/db'],
  ['GET', '/v1/internal/ui/dns?name=db.service.consul'],
  ['PUT', '/v1/agent/reload?format=json'],
  ['PUT', '/v1/agent/service/register', { Name: 'later', Port: 9 }],
  ['PUT', '/v1/session/create', { Node: 'external', NodeChecks: ['db-up'] }],
  ['POST', '/v1/query', { Name: 'other', Service: { Service: 'db' } }],
  ['PUT', '/v1/txn', [{ KV: { Verb: 'get', Key: 'app/lock' } }, { Node: { Verb: 'get', Node: { Node: 'external' } } }]],
  ['PUT', '/v1/txn', [{ KV: { Verb: 'get', Key: 'absent' } }]],
]

const commandLines = [
  ...['validate conf', 'plan', 'reload', 'services list', 'checks', 'members', 'ready', 'version', 'catalog nodes'],
  ...[
    'catalog services',
    'snapshot inspect',
    'operator autopilot state',
    'operator raft list-peers',
    'check-config conf',
  ],
  ...['acl token list', 'acl policy list', 'acl role list'],
].map(line => line.replace(/( conf)?$/, ' -format=json$1').replace(/inspect.*/, '$& saved.snap'))
commandLines.push(
  ...[
    'kv export app/plain',
    'watch -type=service -service=db',
    'watch -type=key -key=app/lock',
    'validate -format=sarif conf',
  ],
  ...['ready x', 'plan x', 'services list x', 'catalog nodes x', 'catalog services x', 'catalog datacenters x'],
  ...['members -status=failed', 'kv get absent', 'kv put -cas -modify-index=1 app/plain x', 'kv', 'no-such-command'],
  'members -no-such-flag',
)

/** The path and type of every field in a JSON value. */
function fields(value: unknown, at: string): readonly string[] {
  if (Array.isArray(value)) return [at, ...value.flatMap(item => fields(item, `${at}[]`))]
  if (!isObject(value)) return value === null ? [at] : [at, `${at} ${typeof value}`]
  const stable = (key: string): string => (/^[\da-f-]{36}$/.test(key) ? '*' : key)
  return [at, ...Object.entries(value).flatMap(([key, child]) => fields(child, `${at}.${stable(key)}`))]
}

function jsonLines(source: string, text: string): readonly string[] {
  if (!/^[[{]/.test(text)) return []
  return fields(JSON.parse(text), '$').map(field => `json ${source}: ${field}`)
}

async function responseLines(agent: ReleaseAgent): Promise<readonly string[]> {
  const firstId = async (route: string) => (await agent.json<{ ID: string }[]>('GET', route))[0]?.ID ?? ''
  const rests = samples({ session: await firstId('/v1/session/list'), query: await firstId('/v1/query') })
  const reads = endpoints()
    .filter(([route, { GET }]) => GET !== undefined && !unobserved.test(route))
    .map(([route]) => {
      const [, rest = ''] = rests.find(([pattern]) => pattern.test(route)) ?? []
      return [
        `GET ${route}`,
        'GET',
        route.includes('*') ? route.replace('*', rest) : route + (rest.startsWith('?') ? rest : ''),
      ] as const
    })
  const lines: string[] = []
  for (const [name, method, route, body] of [
    ...requests.map(one => [`${one[0]} ${one[1]}`, ...one] as const),
    ...reads,
  ]) {
    const response = await agent.request(method, route, body)
    const found = jsonLines(name, await response.text())
    const headers = [...response.headers.keys()].filter(header => /^x-(consul|muster)/.test(header))
    if (found.length > 0) lines.push(...found, ...headers.map(header => `header ${name}: ${header}`))
  }
  return lines
}

async function metricLines(agent: ReleaseAgent): Promise<readonly string[]> {
  const text = await (await agent.request('GET', '/v1/agent/metrics?format=prometheus')).text()
  const { Gauges } = await agent.json<{ Gauges: { Name: string }[] }>('GET', '/v1/agent/metrics')
  return [
    ...[...text.matchAll(/^# TYPE (consul_\S+)/gm)].map(([, name]) => `prometheus ${name}`),
    ...Gauges.map(({ Name }) => `gauge ${Name.replace(`.${os.hostname()}.`, '.HOST.')}`),
  ]
}

/** Seeds a single server, and returns the JSON fields, headers, metrics and exit codes that it produces. */
export async function observedSurface(
  agent: ReleaseAgent,
  command: (args: readonly string[]) => Promise<RunResult>,
): Promise<readonly string[]> {
  await seedCatalog(agent)
  await seedAgent(agent)
  await agent.json('PUT', '/v1/event/fire/deploy', 'payload')
  await until('local services are in the catalog', async () => (await agent.ports('web.service.consul'))[0] === 80)
  // A pending change of each kind, and a finding with every field.
  agent.writeConf('later.json', { service: { name: 'later' }, ports: { dns: 8601 } })
  const absolute = (word: string) => (['conf', 'saved.snap'].includes(word) ? path.join(agent.directory, word) : word)
  await command(['snapshot', 'save', absolute('saved.snap')])
  const lines = [...(await responseLines(agent))]
  agent.writeConf('later.json', { service: { name: 'later', port: 1 }, ports: { dns: 8601 } })
  for (const line of commandLines) {
    const { code, out } = await command(line.split(' ').map(absolute))
    lines.push(`exit ${line}: ${code}`, ...jsonLines(line, out))
  }
  return [...lines, ...(await metricLines(agent))]
}
