import { isIP } from 'node:net'
import { nodeNameError } from '../model/catalog/name-limits.js'
import type { AgentInfo, ServerInfo } from './types.js'
import { invalidMessage, MessageReader } from './rpc/index.js'
import { renameKeys } from '../lib/data/plain-data.js'

/*
 * The names, types and parsers of the RPCs for joining a cluster and for managing its Raft members.
 */

/** Maximum servers in a message or known to a server: about ten times a practical Raft cluster. */
export const maxServers = 64

/**
 * The RPCs with which agents find each other and servers form and manage their Raft cluster.
 *
 * - `hello`: exchange identities and lists of known servers.
 * - `requestVote`, `verifyVote`: elect the one server that bootstraps the cluster, and check that a vote still applies.
 * - `joinRaft`, `joinStatus`: request Raft membership, and check that a server's attempt to join is still running.
 * - `status`, `members`, `health`: read a server's Raft status, the Raft member IDs, and the leader's autopilot health.
 * - `updateAddress`, `remove`, `moveLeader`: change a Raft member's peer URL, remove a member, and transfer leadership.
 * - `left`: the sender has left the cluster.
 * - `recovery`: compare log positions during a recovery from `raft/peers.json`.
 * - `checkPorts`, `compareLog`: check the ports between two servers, and compare a server's Raft log with the leader's.
 * - `security`, `setSecurity`: read and change the TLS keys of a server's etcd peer port.
 */
export const methods = {
  hello: 'join/hello',
  requestVote: 'servers/promise',
  verifyVote: 'servers/meant',
  joinRaft: 'servers/enter',
  joinStatus: 'servers/entering',
  status: 'servers/status',
  members: 'servers/members',
  updateAddress: 'servers/readdress',
  remove: 'servers/remove',
  left: 'servers/gone',
  moveLeader: 'servers/move-leader',
  health: 'servers/health',
  recovery: 'servers/recovery',
  checkPorts: 'servers/check-ports',
  compareLog: 'servers/compare-log',
  security: 'servers/security',
  setSecurity: 'servers/secure',
} as const

/**
 * The `join/hello` request: the caller (omitted if it wants to stay unknown), the servers it knows, and the etcd ID of
 * its `cluster` if it belongs to one. A server sets `isRequested` if the operator gave it the address.
 */
export interface Hello {
  readonly from?: AgentInfo
  readonly cluster?: string
  readonly known: readonly ServerInfo[]
  readonly isRequested?: true
}

/** Describes the catalog that a server has from its time as a single server. Both numbers are 0 if it has none. */
export interface CatalogSummary {
  /** The number of keys, sessions and other objects that would be lost if that catalog were discarded. */
  readonly records: number
  readonly revision: number
}

/**
 * Any agent's response to `join/hello`. `expect` is the number of servers it waits for before bootstrapping (0: it
 * never bootstraps). `hasCatalog` (`carries` on the wire) means that it has a catalog to seed the cluster with. An
 * agent that runs no Raft sends no `catalog`. `pendingEtcd` is the version of etcd that a server is trying to start.
 */
export interface HelloResponse {
  readonly self: AgentInfo
  readonly datacenter: string
  readonly cluster?: string
  readonly expect: number
  readonly hasCatalog: boolean
  readonly catalog?: CatalogSummary
  readonly pendingEtcd?: string
  readonly servers: readonly ServerInfo[]
}

/**
 * The response to `methods.joinRaft`, with which a server requests to become a Raft member. `wait` is the reason why
 * the request must be retried shortly. A new cluster serves no requests until it has `minVoters` voters.
 */
export type RaftJoinResponse =
  | { readonly wait: string }
  | {
      readonly cluster: string
      readonly members: readonly { readonly name: string; readonly peerUrl: string }[]
      readonly minVoters?: number
    }

/**
 * A server's status according to its own etcd. `id` is its node ID; `cluster`, `member` and `leader` are etcd's IDs.
 * `lastContact` is the time in ms since it last saw a Raft leader, or -1 if it never has.
 */
export interface ServerRaftStatus {
  readonly id: string
  readonly cluster: string
  readonly member: string
  readonly leader: string
  readonly learner: boolean
  readonly term: number
  readonly index: number
  readonly lastContact: number
}

/**
 * Parses an agent's description. The name, datacenter and addresses must be valid configuration values.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readAgent(value: unknown): AgentInfo {
  const agent = new MessageReader(value, 'an agent')
  const ports = agent.object('ports')
  const info: AgentInfo = {
    id: agent.text('id'),
    name: agent.text('name'),
    datacenter: agent.text('datacenter'),
    address: agent.text('address'),
    wanAddress: agent.text('wanAddress'),
    ports: { raft: ports.number('raft'), lan: ports.number('lan'), wan: ports.number('wan') },
    build: agent.text('build'),
    server: agent.flag('server'),
    ...(agent.has('acls') && agent.flag('acls') && { acls: true }),
  }
  const problem = agentError(info)
  if (problem !== undefined) throw invalidMessage(`an agent: ${problem}`)
  return info
}

/** Validates an agent by the same rules as the configuration. Returns the problem, if any. */
function agentError({ name, datacenter, address, wanAddress, ports }: AgentInfo): string | undefined {
  if (!/^[a-z0-9_-]+$/i.test(datacenter)) return `${JSON.stringify(datacenter)} is not a valid datacenter name`
  for (const one of [address, wanAddress]) if (isIP(one) === 0) return `${JSON.stringify(one)} is not an IP address`
  if (Object.values(ports).some(port => !Number.isInteger(port) || port < -1 || port > 65535))
    return 'a port is invalid'
  return nodeNameError(name)
}

/** @throws MusterError CLUSTER_MESSAGE */
export const readServer = (value: unknown): ServerInfo => ({ ...readAgent(value), server: true })

/** @throws MusterError CLUSTER_MESSAGE */
export function readHello(body: unknown): Hello {
  const hello = new MessageReader(body ?? {}, 'a hello')
  const cluster = hello.optionalText('cluster')
  const from = hello.has('from') ? { from: readAgent((body as { readonly from: unknown }).from) } : {}
  return {
    ...from,
    ...(cluster !== undefined && { cluster }),
    known: hello.list('known', maxServers, readServer),
    ...(hello.has('isRequested') && { isRequested: true }),
  }
}

export const encodeHelloResponse = (response: HelloResponse): object => renameKeys(response, { hasCatalog: 'carries' })

/** @throws MusterError CLUSTER_MESSAGE */
export function readHelloResponse(body: unknown): HelloResponse {
  const response = new MessageReader(body, 'a handshake response')
  const cluster = response.optionalText('cluster')
  const pendingEtcd = response.optionalText('pendingEtcd')
  const catalog = response.has('catalog') ? response.object('catalog') : undefined
  return {
    self: readAgent((body as { readonly self: unknown }).self),
    datacenter: response.text('datacenter'),
    ...(cluster !== undefined && { cluster }),
    expect: response.has('expect') ? response.number('expect') : 0,
    hasCatalog: response.has('carries') && response.flag('carries'),
    ...(catalog && { catalog: { records: catalog.number('records'), revision: catalog.number('revision') } }),
    ...(pendingEtcd !== undefined && { pendingEtcd }),
    servers: response.list('servers', maxServers, readServer),
  }
}

/** @throws MusterError CLUSTER_MESSAGE */
export function readRaftJoinResponse(body: unknown): RaftJoinResponse {
  const response = new MessageReader(body, 'a Raft join response')
  if (response.has('wait')) return { wait: response.text('wait') }
  const member = (item: unknown): { readonly name: string; readonly peerUrl: string } => {
    const reader = new MessageReader(item, 'a member')
    return { name: reader.text('name'), peerUrl: reader.text('peerUrl') }
  }
  return {
    cluster: response.text('cluster'),
    members: response.list('members', maxServers, member),
    ...(response.has('minVoters') && { minVoters: response.number('minVoters') }),
  }
}

/** @throws MusterError CLUSTER_MESSAGE */
export function readServerRaftStatus(body: unknown): ServerRaftStatus {
  const reader = new MessageReader(body, 'a server status')
  return {
    id: reader.text('id'),
    cluster: reader.text('cluster'),
    member: reader.text('member'),
    leader: reader.text('leader'),
    learner: reader.flag('learner'),
    term: reader.number('term'),
    index: reader.number('index'),
    lastContact: reader.number('lastContact'),
  }
}
