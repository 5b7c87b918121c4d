import { isObject } from '../../src/lib/data/plain-data.js'
import { until } from '../support/until.js'
import type { ReleaseAgent } from './agent.js'

export const managementToken = '11111111-2222-4333-8444-555555555555'
const readerToken = '22222222-2222-4333-8444-555555555555'
/** Long enough that no check expires while its fixture is in use. */
const century = '876000h'

/** Settings that turn ACLs on and give the agent every permission. */
export const aclSettings = {
  acl: {
    enabled: true,
    default_policy: 'deny',
    tokens: Object.fromEntries(
      ['initial_management', 'agent', 'config_file_service_registration', 'dns'].map(kind => [kind, managementToken]),
    ),
  },
}

/** IDs that are hard to put into the path of a request. */
export const unusualIds = [
  'a\r',
  'b\u00a0b',
  '\ufeffc',
  'd\nd',
  'e\0e',
  'f\ud800',
  '.',
  '..',
  'g//g',
  '/h/',
  'i?#%',
  '\u200b'.repeat(333),
]

/** Writes one of everything that servers store. */
export async function seedCatalog(agent: ReleaseAgent): Promise<void> {
  const put = <Body>(route: string, body: unknown) => agent.json<Body>('PUT', route, body)
  await until('the catalog accepts writes', () => put('/v1/kv/app/plain?flags=42', 'grüße'))
  await put('/v1/kv/app/empty', '')
  await put(`/v1/kv/app/${'long'.repeat(500)}`, 'a key that is too long for LMDB')
  await put('/v1/catalog/register', {
    Node: 'external',
    Address: '192.0.2.1',
    NodeMeta: { rack: 'r1' },
    TaggedAddresses: { wan: '192.0.2.2' },
    Service: { ID: 'db-1', Service: 'db', Port: 5432, Tags: ['main'], Meta: { v: '16' } },
    Check: { CheckID: 'db-up', Name: 'db is up', Status: 'passing', ServiceID: 'db-1', Output: 'fine' },
  })
  const session = { Name: 'holder', Node: 'external', NodeChecks: ['db-up'], TTL: '24h' }
  const { ID } = await put<{ ID: string }>('/v1/session/create', session)
  await put(`/v1/kv/app/lock?acquire=${ID}`, 'held')
  await agent.json('POST', '/v1/query', { Name: 'main-db', Service: { Service: 'db', Tags: ['main'] } })
  if (agent.token === '') return
  await put('/v1/acl/policy', { Name: 'reader', Rules: 'key "app/plain" { policy = "read" }' })
  await put('/v1/acl/role', { Name: 'readers', Policies: [{ Name: 'reader' }] })
  await put('/v1/acl/token', {
    SecretID: readerToken,
    Roles: [{ Name: 'readers' }],
    ServiceIdentities: [{ ServiceName: 'db' }],
  })
}

/** Writes the fields of a service that 0.2.0 added, to the catalog and to the agent. */
export async function seedNamedPorts(agent: ReleaseAgent): Promise<void> {
  const fields = {
    Ports: [
      { Name: 'main', Port: 5433, Default: true },
      { Name: 'metrics', Port: 9187 },
    ],
    Priority: 2,
    Locality: { Region: 'eu', Zone: 'a' },
  }
  const Service = { ID: 'db-2', Service: 'db', ...fields }
  await agent.json('PUT', '/v1/catalog/register', { Node: 'standby', Address: '192.0.2.3', Service })
  await agent.json('PUT', '/v1/agent/service/register', { Name: 'cache', ...fields })
}

/** Declares the objects that 0.3.0 added in the files of all servers, and waits until the catalog has them. */
export async function seedDeclared(servers: readonly ReleaseAgent[]): Promise<void> {
  for (const server of servers) {
    server.writeConf('declared.json', {
      kv: [{ key: 'app/declared', value: 'from a file' }],
      prepared_queries: [{ name: 'any-db', service: { service: 'db' } }],
      nodes: [{ name: 'managed', address: '192.0.2.4', service: { name: 'db', port: 5434 } }],
    })
    await server.json('PUT', '/v1/agent/reload')
  }
  for (const server of servers)
    await until('the declared objects are written', async () => {
      const catalog = JSON.stringify(await readCatalog(server))
      return ['app/declared', 'any-db', 'managed'].every(name => catalog.includes(name))
    })
}

/** Reads the data that {@link seedCatalog} wrote, as clients see it. */
export async function readCatalog(agent: ReleaseAgent): Promise<unknown> {
  const routes = ['kv/app/?recurse', 'session/list', 'query', 'health/service/db']
  if (agent.token !== '') routes.push('acl/policy/name/reader', 'acl/roles', 'acl/tokens')
  const statusOf = async (key: string) => (await agent.request('GET', `/v1/kv/${key}`, undefined, readerToken)).status
  return {
    ...(await readAll(agent, routes)),
    dns: [await agent.ports('db.service.consul'), await agent.ports('main-db.query.consul')],
    permissions: [await statusOf('app/plain'), await statusOf('app/empty')],
  }
}

/** Writes one of everything that an agent persists itself. Leaves `web.json` broken after a good version. */
export async function seedAgent(agent: ReleaseAgent): Promise<void> {
  const put = (route: string, body?: unknown) => agent.json('PUT', `/v1/agent/${route}`, body)
  await until('the agent accepts registrations', async () => {
    const Check = { CheckID: 'beat', TTL: century, Notes: 'a note' }
    await put('service/register', { ID: 'api/1', Name: 'api', Port: 8080, Tags: ['a'], Meta: { team: 'blue' }, Check })
    return true
  })
  await put('service/register', { Name: 'resting', Port: 2 })
  await put('check/register', { ID: 'disk', Name: 'disk space', TTL: century })
  await put('check/pass/beat?note=alive')
  await put('check/warn/disk?note=91')
  await put('service/maintenance/resting?enable=true&reason=moving')
  agent.writeConf('web.json', { service: { name: 'web', port: 80 } })
  await put('reload')
  agent.writeConf('web.json', '{ service: { nmae: ')
  await agent.request('PUT', '/v1/agent/reload')
}

/** Reads the data that {@link seedAgent} wrote, and the agent's ID and role. */
export async function readAgent(agent: ReleaseAgent): Promise<unknown> {
  const { Config } = await agent.json<{ Config: { NodeID: string; Server: boolean } }>('GET', '/v1/agent/self')
  return { id: Config.NodeID, server: Config.Server, ...(await readAll(agent, ['agent/services', 'agent/checks'])) }
}

async function readAll(agent: ReleaseAgent, routes: readonly string[]): Promise<object> {
  const bodies = await Promise.all(routes.map(route => agent.json<unknown>('GET', `/v1/${route}`)))
  return Object.fromEntries(routes.map((route, at) => [route, bodies[at]]))
}

/** The values of `before` that `after` has lost or changed. New fields are fine. */
export function losses(before: unknown, after: unknown, at = ''): readonly string[] {
  if (Array.isArray(before) && Array.isArray(after) && before.length === after.length)
    return before.flatMap((item, index) => losses(item, after[index], `${at}[${index}]`))
  if (isObject(before) && isObject(after))
    return Object.keys(before).flatMap(key => losses(before[key], after[key], `${at}.${key}`))
  return before === after ? [] : [`${at}: was ${JSON.stringify(before)}, is ${JSON.stringify(after)}`]
}

/** Resolves once `read` returns everything in `expected`. Rejects with what is missing. */
export function untilContains(description: string, expected: unknown, read: () => Promise<unknown>): Promise<true> {
  const containsAll = async (): Promise<true> => {
    const lost = losses(expected, await read())
    if (lost.length > 0) throw new Error(lost.join('\n'))
    return true
  }
  return until(description, containsAll, 60_000)
}
