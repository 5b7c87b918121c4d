import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { startNetwork } from '../../support/net.js'
import { until } from '../../support/until.js'
import { sendAsAgent } from '../../support/send-as-agent.js'

/** How long client agents cache a resolved token. */
const tokenTtl = 2000

interface CreatedToken {
  readonly AccessorID: string
  readonly SecretID: string
}

const as = (secret: string, init: RequestInit = {}): RequestInit => ({ ...init, headers: { 'X-Consul-Token': secret } })

/** Resolves with the status and body of the response. */
async function send(agent: ClusterAgent, target: string, secret = '', init: RequestInit = {}) {
  const response = await agent.api(target, as(secret, init))
  return { status: response.status, body: await response.text() }
}

/** Sends a PUT, and rejects unless the status is 200. */
async function put<Body>(agent: ClusterAgent, target: string, secret: string, body: unknown): Promise<Body> {
  const { status, body: text } = await send(agent, target, secret, { method: 'PUT', body: JSON.stringify(body) })
  if (status !== 200) throw new Error(`PUT ${target}: ${status} ${text}`)
  return (text === '' ? undefined : JSON.parse(text)) as Body
}

void t.test('three servers and a client agent enforce default-deny ACLs in HTTP, DNS, templates and RPC', async t => {
  const network = await startNetwork(t, 4)
  const cluster = newCluster(t)
  const conf = {
    'acl.json': { acl: { enabled: true, default_policy: 'deny', token_ttl: `${tokenTtl}ms` } },
  }
  const [s1, s2, s3, c1] = await Promise.all(
    network.hosts.map((host, i) =>
      cluster.add({
        name: i < 3 ? `s${i + 1}` : 'c1',
        host,
        role: i < 3 ? 'server' : 'client',
        ...(i < 3 && { expect: 3 }),
        flags: [...network.hosts.slice(0, 3).map(host => `-retry-join=${host.address}`), '-retry-interval=1s'],
        conf,
      }),
    ),
  )
  if (s1 === undefined || s2 === undefined || s3 === undefined || c1 === undefined)
    throw new Error('an agent is missing')
  const servers = [s1, s2, s3]
  await Promise.all([...servers, c1].map(agent => agent.start()))

  const root = await until('ACLs are bootstrapped', async () => {
    const { status, body } = await send(c1, '/v1/acl/bootstrap', '', { method: 'PUT' })
    return status === 200 && (JSON.parse(body) as CreatedToken).SecretID
  })
  const token = (body: object): Promise<CreatedToken> => put(c1, '/v1/acl/token', root, body)
  const agentTokens = new Map<string, string>()
  for (const agent of [...servers, c1]) {
    const { SecretID } = await token({ NodeIdentities: [{ NodeName: agent.name, Datacenter: 'dc1' }] })
    agentTokens.set(agent.name, SecretID)
    await put(agent, '/v1/agent/token/agent', root, { Token: SecretID })
  }
  const all = { s1: 1, s2: 1, s3: 1, c1: 1 }
  const members = async (agent: ClusterAgent): Promise<Readonly<Record<string, number>>> => {
    const { body } = await send(agent, '/v1/agent/members', root)
    return Object.fromEntries(
      (JSON.parse(body) as { Name: string; Status: number }[]).map(one => [one.Name, one.Status]),
    )
  }
  for (const agent of [s1, c1])
    await until(`${agent.name} lists all`, async () => {
      const listed = await members(agent)
      return Object.keys(all).every(name => listed[name] === 1)
    })
  t.strictSame(JSON.parse((await send(c1, '/v1/agent/members')).body), [], 'no members are listed without a token')

  // Services through the client agent, with a token of their own.
  const web = await token({ ServiceIdentities: [{ ServiceName: 'web' }] })
  const register = '/v1/agent/service/register'
  const denied = await send(c1, register, '', { method: 'PUT', body: '{"Name":"web","Port":80}' })
  t.match(denied, { status: 403, body: /Permission denied/ })
  await put(c1, register, web.SecretID, { Name: 'web', Port: 80 })
  const health = '/v1/health/service/web'
  const instances = async (agent: ClusterAgent, secret: string, more = ''): Promise<number> => {
    const { status, body } = await send(agent, `${health}${more}`, secret)
    return status === 200 ? (JSON.parse(body) as unknown[]).length : -status
  }
  await until('the service is in the catalog', async () => (await instances(s1, web.SecretID)) === 1)
  for (const more of ['', '?stale', '?cached', '?index=1']) {
    t.equal(await instances(c1, web.SecretID, more), 1, `with a token${more}`)
    t.equal(await instances(c1, '', more), 0, `without one${more}`)
    t.equal(await instances(c1, 'a0000000-0000-4000-8000-000000000000', more), -403, `with an unknown one${more}`)
  }

  // DNS, with a token of the agent and without.
  const dig = async (): Promise<readonly string[]> => {
    const { answer: result } = await c1.dig('web.service.consul', 'A')
    return result.map(line => line.split(/\s+/).at(-1) ?? '')
  }
  t.strictSame(await dig(), [], 'DNS shows nothing without a token')
  const dns = await token({ TemplatedPolicies: [{ TemplateName: 'builtin/dns' }] })
  await put(c1, '/v1/agent/token/dns', root, { Token: dns.SecretID })
  await until('DNS shows the service with a token', async () => (await dig()).join() === c1.address)

  // Every agent reports the denials of all agents.
  const app = await token({ Description: 'app' })
  t.equal((await send(c1, register, app.SecretID, { method: 'PUT', body: '{"Name":"api"}' })).status, 403)
  for (const [i, server] of servers.entries())
    t.equal((await send(server, `/v1/kv/app/${i + 1}`, app.SecretID)).status, 403)
  const missing = async (agent: ClusterAgent) => {
    const { body } = await send(agent, `/v1/acl/missing?accessor=${app.AccessorID}`, root)
    return JSON.parse(body) as { readonly Tokens: { readonly Rules: string }[]; readonly Unanswered: string[] }
  }
  const missingRules = [
    ...[1, 2, 3].map(i => `key "app/${i}" { policy = "read" }`),
    'service "api" { policy = "write" }',
  ].join('\n')
  for (const agent of [s1, s2, c1])
    await until(`${agent.name} reports the denials of all agents`, async () => {
      const { Tokens: tokens, Unanswered: unreachable } = await missing(agent)
      return tokens[0]?.Rules.split('\n').sort().join('\n') === missingRules && unreachable.length === 0
    })

  // A template on the client agent learns from the server that its result is filtered.
  const policy = (prefix: string) => ({ Name: 'lb', Rules: `key_prefix "${prefix}" { policy = "read" }` })
  const { ID } = await put<{ readonly ID: string }>(c1, '/v1/acl/policy', root, policy('lb/'))
  const lb = await token({ Policies: [{ ID }] })
  for (const key of ['a', 'b']) await put(c1, `/v1/kv/lb/${key}`, root, 1)
  const destination = path.join(c1.conf, '..', 'lb')
  const template = { contents: '{{range ls "lb/"}}{{.Key}}{{end}}', destination, token: lb.SecretID }
  c1.write('lb.json', { template })
  const templateIs = (state: string) =>
    until(`the template is ${state}`, async () =>
      (await send(c1, '/v1/agent/templates', root)).body.includes(`"State":"${state}"`),
    )
  await templateIs('ok')
  await put(c1, `/v1/acl/policy/${ID}`, root, policy('lb/a'))
  await templateIs('failed')
  t.equal(fs.readFileSync(destination, 'utf8'), 'ab')

  // An unauthenticated caller on the cluster port.
  for (const [method, body] of [
    ['member/list', {}],
    ['sync/write', { node: { node: 'evil' } }],
    ['servers/remove', { id: 'x' }],
    ['member/force-leave', { name: 's1', prune: true }],
  ] as const) {
    const result = await sendAsAgent(`${s1.address}:8301`, 'POST', `/rpc/${method}`, { body })
    t.ok([400, 403].includes(result.status), `${method} is rejected: ${result.status} ${result.body}`)
  }

  // A client agent sends tokens to its servers, so it must ignore servers that an unknown caller names.
  const greet = async (greeting: object) => {
    const result = await sendAsAgent(`${c1.address}:8301`, 'POST', '/rpc/join/hello', { body: greeting })
    return JSON.parse(result.body) as { readonly servers: readonly { readonly name: string }[] }
  }
  const [known] = (await greet({})).servers
  const evil = { ...known, id: 'deadbeef-0000-4000-8000-000000000001', name: 'evil', address: '192.0.2.66' }
  await greet({ from: evil, known: [evil] })
  await until('the server is ignored', () => c1.output.includes('ignoring servers named by another agent'))
  t.strictSame((await greet({})).servers.map(({ name }) => name).sort(), ['s1', 's2', 's3'])

  // The leader crashes, and another server is elected.
  const leader = await cluster.leader()
  await leader.crash()
  const others = servers.filter(one => one !== leader)
  await cluster.leader(others)
  t.strictSame((await missing(others[0] ?? c1)).Unanswered, [leader.name], 'the crashed server is named')
  await until('the remaining servers respond', async () => (await instances(c1, web.SecretID)) === 1)
  await leader.start()

  // Restarts, one after the other: the agents have their tokens again.
  await until('the crashed server is back', async () => (await members(s1))[leader.name] === 1)
  for (const server of others) {
    await server.stop()
    await server.start()
    await until(`${server.name} is back`, async () => (await members(server))[server.name] === 1)
  }

  // Rotation: another token for the service and for DNS, then the old ones are gone.
  const next = await token({ ServiceIdentities: [{ ServiceName: 'web' }] })
  await put(c1, register, next.SecretID, { Name: 'web', Port: 81 })
  const blocked = [health, '/v1/session/list'].map(path =>
    send(c1, `${path}?index=${'9'.repeat(9)}&wait=10m`, web.SecretID),
  )
  const deletedAt = Date.now()
  await send(s1, `/v1/acl/token/${web.AccessorID}`, root, { method: 'DELETE' })
  await until('the old token is rejected', async () => (await instances(c1, web.SecretID, '?stale')) === -403)
  t.ok(Date.now() - deletedAt < tokenTtl + 3000, 'within the token cache TTL')
  for (const result of blocked) t.equal((await result).status, 403, 'a blocking query with that token ends')
  t.equal(await instances(c1, next.SecretID, '?stale'), 1)
})
