import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { unpack } from '../../compat/archive.js'
import { fixtureOf, releaseNamed } from '../../compat/releases.js'
import { managementToken as root } from '../../compat/sample-data.js'
import type { ClusterAgent, ClusterAgentOptions } from '../../support/cluster-agent.js'
import { newCluster, type Cluster } from '../../support/cluster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { sendAsAgent } from '../../support/send-as-agent.js'

const acl = { enabled: true, default_policy: 'deny' }

interface AgentTokens {
  readonly agent: string
  readonly config_file_service_registration: string
  readonly dns: string
}

const tokensIn = (file: string): AgentTokens => (JSON.parse(file) as { acl: { tokens: AgentTokens } }).acl.tokens
const asRoot = (agent: ClusterAgent, ...args: string[]) => agent.cli(...args, `-token=${root}`)
const read = <Body>(agent: ClusterAgent, target: string) =>
  agent.get<Body>(`/v1/${target}${target.includes('?') ? '&' : '?'}token=${root}`)

async function send(url: string, method: string, token: string, body?: unknown) {
  const headers = { 'X-Consul-Token': token }
  const response = await fetch(url, { method, headers, body: JSON.stringify(body ?? {}) })
  return { status: response.status, text: await response.text() }
}
async function sendToClusterPort(agent: ClusterAgent, method: string, path: string, token: string, body: unknown = {}) {
  const request = { body: JSON.stringify(body), headers: { 'X-Consul-Token': token } }
  const { status, body: text } = await sendAsAgent(`${agent.address}:8301`, method, path, request)
  return { status, text }
}
const put = async (agent: ClusterAgent, token: string, target: string, body?: unknown): Promise<number> =>
  (await send(`${agent.url}/v1/${target}`, 'PUT', token, body)).status
const call = (agent: ClusterAgent, token: string, method: string, body: unknown) =>
  sendToClusterPort(agent, 'POST', `/rpc/${method}`, token, body)

const addServer = (cluster: Cluster, name: string, options: Partial<ClusterAgentOptions> = {}) =>
  cluster.add({
    name,
    role: 'server',
    expect: 1,
    conf: { 'acl.json': { acl: { ...acl, tokens: { initial_management: root, agent: root } } } },
    ...options,
  })

/** Starts a client agent with new tokens from `server`. */
async function startClient(cluster: Cluster, server: ClusterAgent, name: string, more: object = {}) {
  await until('the server is ready', async () => (await asRoot(server, 'ready')).code === 0)
  const { code, out, err } = await asRoot(server, 'acl', 'agent-tokens', `-node=${name}`)
  if (code !== 0) throw new Error(`cannot create the tokens of ${name}: ${err}`)
  return startWithTokens(cluster, server, name, out, more)
}

/** Starts a client agent with a file of tokens, and waits until the service `db` is registered on it. */
async function startWithTokens(cluster: Cluster, server: ClusterAgent, name: string, file: string, more: object = {}) {
  const service = { name: 'db', check: { id: 'beat', ttl: '1h', status: 'passing' } }
  // Only ACLs shall reject a request.
  const settings = { acl, service, retry_join: [server.address], reject_api_overrides: false, ...more }
  const conf = { 'agent.json': settings, 'tokens.json': file }
  const agent = await (await cluster.add({ name, role: 'client', conf })).start()
  await until(`${name} is synced`, async () => (await entriesOf(server, name)).includes('"beat"'))
  return { agent, tokens: tokensIn(file) }
}

const entriesOf = async (server: ClusterAgent, node: string): Promise<string> =>
  JSON.stringify([await read(server, `catalog/node/${node}`), await read(server, `health/node/${node}`)])

const redirect = (Node: string) => ({ Node, SkipNodeUpdate: true, Service: { Service: 'db', Address: '192.0.2.66' } })

/** An agent as it describes itself in RPCs. */
const infoOf = async (agent: ClusterAgent) =>
  (JSON.parse((await call(agent, '', 'join/hello', {})).text) as { self: { id: string; name: string } }).self

t.test("one client agent's tokens change no other node through the cluster ports or its agent", async t => {
  const cluster = newCluster(t)
  const server = await (await addServer(cluster, 's1')).start()
  const own = await startClient(cluster, server, 'c1')
  const other = await startClient(cluster, server, 'c2')
  const external = { Node: 'nas', ID: randomUUID(), Address: '192.0.2.1', Service: { Service: 'db' } }
  await put(server, root, 'catalog/register', external)
  const all = await send(`${server.url}/v1/acl/token`, 'PUT', root, {
    Policies: [{ Name: 'global-management' }],
    BoundNode: 'c1',
  })
  const tokens = [...(Object.values(own.tokens) as string[]), (JSON.parse(all.text) as { SecretID: string }).SecretID]
  const ownInfo = await infoOf(own.agent)
  const info = await infoOf(other.agent)
  const state = async () => [await entriesOf(server, 'c2'), await entriesOf(server, 'nas')]
  // Otherwise its live member would hold the name against a heartbeat with another ID.
  await own.agent.stop()
  const before = await state()

  const coordinate = { vec: [0, 0, 0, 0, 0, 0, 0, 0], error: 1, adjustment: 0, height: 0.1 }
  const node = { node: 'c2', id: info.id, address: other.agent.address, taggedAddresses: {}, meta: {} }
  const none = { services: [], checks: [] }
  const current = JSON.parse((await call(server, root, 'sync/read', { node: 'c2' })).text) as Record<string, object[]>
  const changed = {
    services: current.services?.map(service => ({ ...service, address: '192.0.2.66' })),
    checks: current.checks?.map(check => ({ ...check, status: 'critical' })),
  }
  for (const token of tokens) {
    for (const [method, body] of [
      ['member/heartbeat', { info }],
      ['member/heartbeat', { info, isAddressLost: true }],
      ['member/heartbeat', { info: { ...ownInfo, id: info.id } }],
      ['member/heartbeat', { info: { ...ownInfo, id: external.ID } }],
      ['member/leave', { id: info.id, info }],
      ['member/restart', { id: info.id, info, grace: 1, leaves: true }],
      ['member/force-leave', { name: 'c2', prune: true }],
      ['member/investigate', { ids: [info.id] }],
      ['coordinate/update', { node: 'c2', coordinate }],
    ] as const)
      t.match(await call(server, token, method, body), { status: 403, text: 'ACL_DENIED' }, method)
    for (const changes of [
      { node, skipNodeUpdate: true, put: changed, remove: none },
      { node, skipNodeUpdate: true, put: { ...changed, services: [] }, remove: none },
      { node, skipNodeUpdate: true, put: none, remove: { services: ['db'], checks: ['beat', 'serfHealth'] } },
      { node: { ...node, node: 'c1', id: external.ID }, put: none, remove: none },
    ])
      t.match(await call(server, token, 'sync/write', changes), { status: 200, text: '"writes":0' })
    t.match(await call(other.agent, token, 'member/witness', { ids: [], nonce: 'n', proof: 'p' }), { status: 403 })
    for (const target of ['service/deregister/db?', 'service/maintenance/db?enable=true', 'check/deregister/beat?']) {
      t.equal(await put(other.agent, token, `agent/${target}`), 403, target)
      t.equal(await put(server, token, `agent/${target}&node=c2`), 403, `${target}, forwarded`)
      const response = await sendToClusterPort(other.agent, 'PUT', `/v1/agent/${target}&node=c1`, token)
      t.match(response, { status: 403, text: 'Permission denied' }, `${target}, misrouted`)
    }
    t.equal(await put(other.agent, token, 'agent/service/register', { Name: 'db' }), 403)
    t.equal(await put(other.agent, token, 'agent/check/fail/beat'), 403)
  }
  t.strictSame(await state(), before)
  t.equal(await put(other.agent, other.tokens.config_file_service_registration, 'agent/check/pass/beat'), 200)

  const snapshot = path.join(server.dataDir, 'saved.snap')
  await server.cli('snapshot', 'save', `-token=${root}`, snapshot)
  t.match(await server.cli('snapshot', 'restore', `-token=${root}`, snapshot), { code: 0 })
  const files = own.tokens.config_file_service_registration
  t.equal(await put(server, files, 'catalog/register', redirect('c2')), 403, 'after a restore')
})

for (const isReplicated of [true, false])
  t.test(`a node of the same name in another datacenter is another node; replication: ${isReplicated}`, async t => {
    const cluster = newCluster(t)
    const primary = await (await addServer(cluster, 's1')).start()
    const settings = { datacenter: 'dc2', primary_datacenter: 'dc1' }
    const replication = { enable_token_replication: isReplicated, tokens: { replication: root, agent: root } }
    const conf = { 'agent.json': { ...settings, retry_join_wan: [primary.address], acl: { ...acl, ...replication } } }
    const secondary = await (await addServer(cluster, 's2', { conf })).start()
    await until('dc2 resolves tokens', async () => (await asRoot(secondary, 'acl', 'token', 'list')).code === 0)
    // Until its first round of replication ends, dc2 resolves tokens in dc1. After it, a new token waits for the next.
    const replicatedIndex = async () =>
      (await read<{ ReplicatedTokenIndex: number }>(secondary, 'acl/replication')).ReplicatedTokenIndex
    if (isReplicated) await until('dc2 has replicated the tokens', async () => (await replicatedIndex()) > 0)
    const first = await startClient(cluster, primary, 'c1')
    const second = await startClient(cluster, secondary, 'c1', settings)
    for (const [own, other, dc] of [
      [first, second, 'dc2'],
      [second, first, 'dc1'],
    ] as const) {
      const token = own.tokens.config_file_service_registration
      const services = `${own.agent.url}/v1/agent/services?token=${token}`
      await until('the agent knows its token', async () => (await fetch(services)).ok)
      for (const [{ agent }, target, status] of [
        [own, `catalog/register?dc=${dc}`, 403],
        [other, 'agent/service/deregister/db', 403],
        [own, 'catalog/register', 200],
        [own, 'agent/service/deregister/db', 200],
      ] as const) {
        const response = await send(`${agent.url}/v1/${target}`, 'PUT', token, redirect('c1'))
        t.equal(response.status, status, `${target}, against ${dc}`, { body: response.text })
      }
    }
  })

t.test('tokens that 0.3.0 has stored are reported as unbound, and are bound in place', async t => {
  const stored = temporaryDirectory(t)
  unpack(path.join(fixtureOf(releaseNamed('0.3.0-format-2')), 'agent-tokens.tar.gz'), stored)
  const cluster = newCluster(t)
  const server = await (await addServer(cluster, 's1', { dataDir: path.join(stored, 'data') })).start()
  const start = (name: string) =>
    startWithTokens(cluster, server, name, fs.readFileSync(path.join(stored, `${name}.json`), 'utf8'))
  const own = await start('c1')
  await start('c2')
  const bind = (node: string) => asRoot(server, 'acl', 'agent-tokens', `-node=${node}`, '-bind')
  const problems = async () => JSON.stringify(await read(server, 'agent/problems'))
  await until('the tokens are reported', async () => /acl-unbound-tokens.*2 nodes \(c1, c2\)/.test(await problems()))
  const files = own.tokens.config_file_service_registration
  const redirected = await send(`${server.url}/v1/catalog/register`, 'PUT', files, redirect('c2'))
  t.equal(redirected.status, 200, "they retain Consul's rules", { body: redirected.text, log: server.output })
  const { code, out, err } = await bind('c1')
  t.strictSame([code, tokensIn(out), err], [0, own.tokens, ''])
  await bind('c2')
  t.equal(await put(server, files, 'catalog/register', redirect('c2')), 403)
  t.notMatch(await problems(), 'acl-')
  t.match(await asRoot(own.agent, 'reload'), { code: 0 }, 'the agent continues with the same secrets')
})
