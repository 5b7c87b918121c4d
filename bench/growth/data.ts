import type { ClusterAgent } from '../../test/support/cluster-agent.js'

/** The IDs of the first object of each kind. */
export const ids = {
  token: uuid(1, 0),
  secret: uuid(2, 0),
}

/** IDs that the server generates. */
export type Generated = Readonly<Record<'policy' | 'role' | 'session' | 'query', string>>

function uuid(kind: number, at: number): string {
  return `0000000${kind}-0000-4000-8000-${String(at).padStart(12, '0')}`
}

const addressOf = (at: number): string => `10.1.${at >> 8}.${at & 255}`

/** Runs `count` requests, 32 at a time. */
async function repeat(count: number, request: (at: number) => Promise<unknown>): Promise<void> {
  let next = 0
  await Promise.all(
    Array.from({ length: 32 }, async () => {
      while (next < count) await request(next++)
    }),
  )
}

const instance = (at: number, Status: string) => ({
  Node: `node-${at}`,
  Address: addressOf(at),
  NodeMeta: { rack: `r${at % 10}` },
  Service: { Service: 'big', Port: 80, Tags: ['a', `own-${at}`] },
  Check: { CheckID: 'up', Name: 'up', ServiceID: 'big', Status },
})

/** Many rules, and read access to everything, so that the result filters run and remove nothing. */
const rulesOf = (count: number): string =>
  [
    ...Array.from({ length: count }, (_, at) => `${at % 2 ? 'key' : 'service'}_prefix "p${at}-" { policy = "write" }`),
    ...['agent', 'event', 'key', 'node', 'query', 'service', 'session'].map(
      kind => `${kind}_prefix "" { policy = "read" }`,
    ),
    'acl = "write" operator = "read" keyring = "read"',
  ].join('\n')

const useTokens = (agent: ClusterAgent, size: number): Promise<void> =>
  repeat(size / 2, async at => {
    await (await agent.api('/v1/kv/k/0/0', { headers: { 'X-Consul-Token': uuid(2, at) } })).arrayBuffer()
  })

/** What is loaded, in order. `size` is the number of instances of the service `big`; other counts follow from it. */
export const loads: Readonly<
  Record<string, (server: ClusterAgent, size: number, client: ClusterAgent) => Promise<unknown>>
> = {
  'instances and nodes': (server, size) =>
    repeat(size, at => server.put('/v1/catalog/register', instance(at, 'passing'))),
  'services': (server, size) =>
    repeat(size / 2, at =>
      server.put('/v1/catalog/register', {
        Node: 'crowded',
        Address: '10.2.0.1',
        Service: { Service: `service-${at}`, Port: 80, Tags: ['a'] },
        Check: { Name: `up-${at}`, ServiceID: `service-${at}`, Status: 'passing' },
      }),
    ),
  'local instances': (server, size) =>
    repeat(size / 2, at =>
      server.put('/v1/agent/service/register', {
        ID: `local-${at}`,
        Name: 'local',
        Port: 1000 + at,
        Check: { TTL: '1h', Status: 'passing' },
      }),
    ),
  'keys': (server, size) => repeat(size, at => server.put(`/v1/kv/k/${at % 100}/${at}`, 'value')),
  'policies, roles, sessions, queries': (server, size) =>
    repeat(size / 10, async at => {
      await server.put('/v1/acl/policy', { Name: `policy-${at}`, Rules: rulesOf(at === 0 ? size / 10 : 0) })
      await server.put('/v1/acl/role', { Name: `role-${at}`, Policies: [{ Name: `policy-${at}` }] })
      const session = await server.put('/v1/session/create', { Node: 'crowded', NodeChecks: [] })
      await server.put(`/v1/kv/lock/${at}?acquire=${(JSON.parse(session) as { ID: string }).ID}`)
      const body = JSON.stringify({ Name: `query-${at}`, Service: { Service: 'big' } })
      await (await server.api('/v1/query', { method: 'POST', body })).arrayBuffer()
    }),
  'tokens': (server, size) =>
    repeat(size / 2, at =>
      server.put('/v1/acl/token', {
        AccessorID: uuid(1, at),
        SecretID: uuid(2, at),
        Policies: [{ Name: 'policy-0' }],
        ServiceIdentities: [{ ServiceName: `service-${at}` }],
      }),
    ),
  'first use of each token': useTokens,
  'the same on the client agent': (_, size, client) => useTokens(client, size),
}

export async function generatedIds(server: ClusterAgent): Promise<Generated> {
  const first = async (target: string): Promise<string> => (await server.get<{ ID: string }[]>(target))[0]?.ID ?? ''
  return {
    policy: (await server.get<{ ID: string }>('/v1/acl/policy/name/policy-0')).ID,
    role: await first('/v1/acl/roles'),
    session: await first('/v1/session/list'),
    query: await first('/v1/query'),
  }
}

/** Changes one entry of each large kind, so that no response can be served from a cache. */
export async function changeOneOfEach(server: ClusterAgent, round: number): Promise<void> {
  const [Status, verb] = round % 2 ? ['passing', 'pass'] : ['warning', 'warn']
  await Promise.all([
    server.put('/v1/catalog/register', { ...instance(1, Status), NodeMeta: { round: String(round) } }),
    server.put('/v1/catalog/register', {
      Node: 'crowded',
      Address: '10.2.0.1',
      Service: { Service: 'service-0', Tags: [`t${round}`] },
    }),
    server.put(`/v1/agent/check/${verb}/service:local-0`),
    server.put('/v1/agent/service/register', { ID: 'local-1', Name: 'local', Port: 100 + round }),
    server.put('/v1/kv/k/0/0', round),
    server.put(`/v1/acl/token/${uuid(1, 1)}`, { Description: String(round) }),
  ])
}
