import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import type { AgentHost } from '../../support/agent-host.js'
import type { ClusterAgent, ClusterAgentOptions } from '../../support/cluster-agent.js'
import { newCluster, type Cluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import type { RunResult } from '../../support/run.js'
import { until } from '../../support/until.js'

const managementToken = '11111111-2222-4333-8444-555555555555'
const headers = { 'x-consul-token': managementToken }

export const quick = { retry_interval: '1s', performance: { leave_drain_time: '0s' } }
export const secured = {
  encrypt: testKeys.one,
  acl: {
    enabled: true,
    default_policy: 'deny',
    tokens: { initial_management: managementToken, agent: managementToken, dns: managementToken },
  },
}

/** Runs a command with the management token. `words` has the command's name, and `rest` its flags and arguments. */
export const asOperator = (agent: ClusterAgent, words: string, ...rest: readonly string[]): Promise<RunResult> =>
  agent.cli(...words.split(' '), `-token=${managementToken}`, ...rest)

export async function read<T>(agent: ClusterAgent, target: string): Promise<T> {
  const response = await agent.api(target, { headers })
  if (!response.ok) throw new Error(`GET ${target} of ${agent.name}: ${response.status} ${await response.text()}`)
  return (await response.json()) as T
}

export async function createJoinToken(server: ClusterAgent, ...flags: readonly string[]): Promise<string> {
  const { code, out, err } = await asOperator(server, 'join-token create', ...flags)
  if (code !== 0) throw new Error(err)
  return out.trim()
}

/** The nodes that have a passing instance, sorted. */
export const instances = async (server: ClusterAgent, service = 'web'): Promise<readonly string[]> =>
  (await read<{ Node: { Node: string } }[]>(server, `/v1/health/service/${service}?passing`))
    .map(({ Node }) => Node.Node)
    .sort()

export const waitForInstances = (server: ClusterAgent, ...nodes: readonly string[]): Promise<boolean> =>
  until(`web runs on ${nodes.join()}`, async () => (await instances(server)).join() === nodes.toSorted().join())

export const tokensOf = async (server: ClusterAgent, node: string): Promise<readonly string[]> =>
  (await read<{ AccessorID: string; BoundNode?: string }[]>(server, '/v1/acl/tokens')).flatMap(token =>
    token.BoundNode === node ? token.AccessorID : [],
  )

/** Waits until `muster ready`, without a token, gives this reason, and returns its output. */
export const waitForReason = (agent: ClusterAgent, reason: RegExp): Promise<string> =>
  until(`${agent.name} reports ${reason.source}`, async () => {
    const { out, err } = await agent.cli('ready')
    if (!reason.test(out + err)) throw new Error(out + err)
    return out + err
  })

/** Starts a single server with encryption and ACLs. */
export async function startFirstServer(t: Test, settings: object = {}, host?: AgentHost) {
  const cluster = newCluster(t)
  const conf = { 'agent.json': { ...quick, ...secured, ...settings } }
  const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1, conf, host })).start()
  await until('the management token works', () => read(server, '/v1/acl/tokens'))
  return { cluster, server }
}

interface MachineOptions extends Pick<ClusterAgentOptions, 'command'> {
  readonly host?: AgentHost | undefined
  readonly token?: string
  readonly settings?: object
}

/** Adds a machine as the package leaves it, with the service `web`. With a token, it has a `join_token_file`. */
export async function addMachine(
  cluster: Cluster,
  name: string,
  { token, settings, ...options }: MachineOptions = {},
): Promise<ClusterAgent> {
  const conf = { 'web.json': { service: { name: 'web', port: 80 } } }
  const agent = await cluster.add({ name, role: 'unconfigured', conf, ...options })
  const file = path.join(agent.conf, 'join.token')
  if (token !== undefined) fs.writeFileSync(file, `${token}\n`)
  agent.write('agent.json', { ...quick, ...(token !== undefined && { join_token_file: file }), ...settings })
  return agent
}

/** Adds a server with `muster join`, and waits until it votes. */
export async function addServer(cluster: Cluster, name: string, through: ClusterAgent): Promise<ClusterAgent> {
  const agent = await (await cluster.add({ name, role: 'unconfigured', conf: { 'agent.json': quick } })).start()
  const token = await until('a token is created', () => createJoinToken(through, '-server'))
  const { code, err } = await agent.cli('join', '-wait=2m', token)
  if (code !== 0) throw new Error(err)
  await until(`${name} votes`, async () =>
    (await through.get<string[]>('/v1/status/peers')).join().includes(agent.address),
  )
  return agent
}
