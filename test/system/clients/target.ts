import type { Test } from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { populate, type Cluster } from '../../support/cluster.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'

/** The agent that a client talks to, and its cluster. */
export interface Target {
  readonly host: string
  readonly port: number
  /** Name of the agent's node. */
  readonly node: string
  readonly server: boolean
  /** Names of all nodes, sorted. */
  readonly nodes: readonly string[]
  /** Raft addresses of all servers, sorted. */
  readonly peers: readonly string[]
  readonly api: (path: string, init?: RequestInit) => Promise<Response>
  /** Kills the agent. */
  readonly stop: () => Promise<unknown>
  /** Restarts the agent. */
  readonly start: () => Promise<unknown>
}

/** Provides an empty agent: no keys, sessions, queries, services or checks. */
export type Open = (t: Test) => Promise<Target>

/** Test cases for a client, by title. */
export type Cases = Readonly<Record<string, (t: Test, open: Open) => Promise<void>>>

/** Runs the cases in sequence. */
export async function runCases(t: Test, open: Open, cases: Cases): Promise<void> {
  for (const [name, run] of Object.entries(cases)) await t.test(name, t => run(t, open))
}

/** Starts a single server for the test. */
export const singleServer: Open = async t => {
  const agent = await startAgent(t)
  return {
    host: '127.0.0.1',
    port: agent.http,
    node: 'n1',
    server: true,
    nodes: ['n1'],
    peers: ['127.0.0.1:8300'],
    api: (path, init) => agent.api(path, init),
    stop: () => agent.stop('SIGKILL'),
    start: () => agent.restart(),
  }
}

/** Starts three servers and a client agent in an empty cluster. Tests share them, one at a time. */
export async function inCluster(cluster: Cluster): Promise<{ readonly follower: Open; readonly client: Open }> {
  await populate(cluster, { servers: 3, clients: 1 })
  const [client] = cluster.clients
  if (client === undefined) throw new Error('there is no client agent')
  const open = async (agent: ClusterAgent): Promise<Target> => {
    const target = targetOf(cluster, agent)
    await empty(target)
    return target
  }
  return {
    follower: async () => {
      const leader = await cluster.leader()
      return open(cluster.servers.find(server => server !== leader) ?? leader)
    },
    client: () => open(client),
  }
}

function targetOf(cluster: Cluster, agent: ClusterAgent): Target {
  return {
    host: agent.address,
    port: 8500,
    node: agent.name,
    server: cluster.servers.includes(agent),
    nodes: cluster.agents.map(({ name }) => name).sort(),
    peers: cluster.servers.map(({ address }) => `${address}:8300`).sort(),
    api: (path, init) => agent.api(path, init),
    stop: () => agent.crash(),
    start: () => agent.start(),
  }
}

/** Removes the data of earlier tests. */
async function empty(target: Target): Promise<void> {
  const request = async (path: string, method: string): Promise<unknown> => {
    const response = await target.api(path, { method })
    const text = await response.text()
    if (response.status !== 200) throw new Error(`${method} ${path}: ${response.status} ${text}`)
    return text === '' ? undefined : JSON.parse(text)
  }
  const each = async (path: string, id: string, method: string, remove: string): Promise<void> => {
    const found = (await request(path, 'GET')) as
      | Readonly<Record<string, Readonly<Record<string, string>>>>
      | readonly Readonly<Record<string, string>>[]
    for (const item of Object.values(found)) await request(`${remove}/${encodeURIComponent(item[id] ?? '')}`, method)
  }
  await each('/v1/agent/services', 'ID', 'PUT', '/v1/agent/service/deregister')
  await each('/v1/agent/checks', 'CheckID', 'PUT', '/v1/agent/check/deregister')
  await each('/v1/session/list', 'ID', 'PUT', '/v1/session/destroy')
  await each('/v1/query', 'ID', 'DELETE', '/v1/query')
  await request('/v1/kv/?recurse', 'DELETE')
}
