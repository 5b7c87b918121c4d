import { randomBytes, randomUUID } from 'node:crypto'
import type { Test } from 'tap'
import { newCluster } from '../../support/cluster.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { until } from '../../support/until.js'

export const management = randomUUID()
export const address = (agent: ClusterAgent): string => `${agent.address}:8500`

export async function call<Body>(
  agent: ClusterAgent,
  path: string,
  body?: unknown,
  token: string = management,
): Promise<Body> {
  const response = await agent.api(path, {
    headers: { 'X-Consul-Token': token },
    ...(body !== undefined && { method: 'PUT', body: typeof body === 'string' ? body : JSON.stringify(body) }),
  })
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`)
  return (await response.json()) as Body
}

/** Starts three servers and a client agent with ACLs and encryption, and returns the client agent. */
export async function securedClient(t: Test, version: string): Promise<ClusterAgent> {
  const tokens = { initial_management: management, agent: management, config_file_service_registration: management }
  const acl = { enabled: true, default_policy: 'deny', tokens }
  const conf = { 'agent.json': { consul_version: version, encrypt: randomBytes(32).toString('base64'), acl } }
  const cluster = newCluster(t)
  for (const name of ['s1', 's2', 's3']) await cluster.add({ name, role: 'server', expect: 3, conf })
  const client = await cluster.add({ name: 'c1', role: 'client', conf })
  for (const agent of cluster.agents)
    agent.flags = [...cluster.servers.map(({ address }) => `-retry-join=${address}`), '-retry-interval=1s']
  await Promise.all(cluster.agents.map(agent => agent.start()))
  await until('all nodes are registered', async () => (await call<unknown[]>(client, '/v1/catalog/nodes')).length === 4)
  return client
}
