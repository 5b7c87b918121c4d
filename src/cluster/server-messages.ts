import { fieldsOf } from '../lib/data/plain-data.js'
import {
  anything,
  boolean,
  number,
  object,
  optional,
  renamed,
  withDefault,
  type Decoded,
} from '../lib/json/decoders.js'
import { agentInfo, memberStatus, serverInfo } from './agent-info.js'
import { readCause } from './read-cause.js'
import { done, items, marker, noFields, RpcMethod, text } from './rpc/index.js'

/*
 * The RPCs with which agents find each other, and servers form and manage their Raft cluster. The `token` of a vote is
 * a random ID of one candidacy, and that of a join request is a random ID of one attempt. Neither is an ACL token.
 */

/** Maximum servers in a message or known to a server: about ten times a practical Raft cluster. */
export const maxServers = 64
/** Upper bound for a server's keys. It normally has two during a rotation. */
const maxKeys = 16

const hello = object({
  /** The caller; omitted if it wants to stay unknown. */
  from: optional(agentInfo),
  /** The etcd ID of its cluster, if it belongs to one. */
  cluster: optional(text),
  known: items(serverInfo, maxServers),
  /** Set by a server if the operator gave it the address. */
  isRequested: marker,
})
export type Hello = Decoded<typeof hello>

/** Describes the catalog that a server has from its time as a single server. Both numbers are 0 if it has none. */
const catalogSummary = object({
  /** The number of keys, sessions and other objects that would be lost if that catalog were discarded. */
  records: number,
  revision: number,
})
export type CatalogSummary = Decoded<typeof catalogSummary>

const helloResponse = object({
  self: agentInfo,
  datacenter: text,
  cluster: optional(text),
  /** The number of servers that it waits for before bootstrapping; 0 if it never bootstraps. */
  expect: withDefault(number, 0),
  /** Whether it has a catalog to seed the cluster with. */
  hasCatalog: renamed('carries', withDefault(boolean, false)),
  /** An agent that runs no Raft sends none. */
  catalog: optional(catalogSummary),
  /** The version of etcd that a server is trying to start. */
  pendingEtcd: optional(text),
  servers: items(serverInfo, maxServers),
})
export type HelloResponse = Decoded<typeof helloResponse>

const voteRequest = object({
  /** The candidate's node ID. */
  from: text,
  /** Whether the candidate has a catalog from its time as a single server to import into the cluster. */
  hasCatalog: renamed('carries', boolean),
  token: text,
  /** The candidate's etcd version. */
  etcd: text,
})

/** A server that already belongs to a cluster sends the cluster's ID instead of a vote. */
const voteResponse = object({ granted: renamed('promised', optional(boolean)), cluster: anything })

const joinRequest = object({ server: serverInfo, peerUrl: text, token: text, agentToken: optional(text), etcd: text })

/** The reason why the request must be retried shortly. */
const joinDelay = object({ wait: text })
const admission = object({
  cluster: text,
  members: items(object({ name: text, peerUrl: text }), maxServers),
  /** A new cluster serves no requests until it has this many voters. */
  minVoters: optional(number),
})
const joinResponse = (value: unknown) => (fieldsOf(value).wait === undefined ? admission(value) : joinDelay(value))
export type RaftJoinResponse = Decoded<typeof joinResponse>

/** A server's status as its own etcd sees it. `id` is its node ID; `cluster`, `member` and `leader` are etcd's IDs. */
const raftStatus = object({
  id: text,
  cluster: text,
  member: text,
  leader: text,
  learner: boolean,
  term: number,
  index: number,
  /** The time in ms since it last saw a Raft leader, or -1 if it never has. */
  lastContact: number,
})
export type ServerRaftStatus = Decoded<typeof raftStatus>

/** A server's autopilot health. */
const serverHealth = object({
  id: text,
  name: text,
  address: text,
  status: memberStatus('failed'),
  version: text,
  leader: boolean,
  voter: boolean,
  /** In ms; undefined means never. */
  lastContact: optional(number),
  lastTerm: number,
  lastIndex: number,
  healthy: boolean,
  /** In wall-clock ms. */
  stableSince: number,
})
export type ServerHealth = Decoded<typeof serverHealth>

const autopilotHealth = object({ healthy: boolean, failureTolerance: number, servers: items(serverHealth, maxServers) })
export type AutopilotHealth = Decoded<typeof autopilotHealth>

/** With `id`, the other server connects back to the caller. `isStuck`: the caller has no working cluster. */
const portCheck = object({ id: optional(text), isListening: optional(boolean), isStuck: optional(boolean) })
export type PortCheck = Decoded<typeof portCheck>

/** `isListening`: the server's etcd runs. `clusterPort`, `raftPort`: why it cannot reach that port of the caller. */
const portCheckResult = object({ isListening: boolean, clusterPort: optional(text), raftPort: optional(text) })
export type PortCheckResult = Decoded<typeof portCheckResult>

const committedEntry = object({ id: text, cluster: text, index: number, digest: text })
export type LogComparison = Decoded<typeof committedEntry>

const peerSecurity = object({
  encrypted: boolean,
  trustedKeys: renamed('trusts', items(String, maxKeys)),
  signingKey: renamed('proves', text),
})

export const methods = {
  /** Exchanges identities and lists of known servers with any agent. */
  hello: new RpcMethod('join/hello', value => hello(value ?? {}), helloResponse),
  /** Elects the one server that bootstraps the cluster; see bootstrap-votes.ts. */
  requestVote: new RpcMethod('servers/promise', voteRequest, voteResponse),
  /** A voter checks whether the candidacy that it voted for is still running. */
  verifyVote: new RpcMethod('servers/meant', object({ token: text }), object({ isValid: renamed('meant', boolean) })),
  /** Requests Raft membership. */
  joinRaft: new RpcMethod('servers/enter', joinRequest, joinResponse),
  /** The cluster calls back to check that a server's attempt to join is still running. */
  joinStatus: new RpcMethod('servers/entering', object({ token: text }), object({ entering: boolean })),
  status: new RpcMethod('servers/status', noFields, raftStatus),
  /** Returns the IDs of the Raft members, as a quorum has confirmed them. */
  members: new RpcMethod('servers/members', noFields, object({ cluster: text, members: items(String, maxServers) })),
  /** Changes a Raft member's peer URL. */
  updateAddress: new RpcMethod('servers/readdress', object({ id: text, peerUrl: text }), done),
  remove: new RpcMethod('servers/remove', object({ id: text, cause: readCause }), done),
  /** The sender has left the cluster. */
  left: new RpcMethod('servers/gone', object({ id: text }), done),
  moveLeader: new RpcMethod('servers/move-leader', object({ to: text }), done),
  /** Returns the leader's autopilot health. */
  health: new RpcMethod('servers/health', noFields, autopilotHealth),
  /** Returns the end of a server's Raft log, which the survivors compare in a recovery from `raft/peers.json`. */
  recovery: new RpcMethod('servers/recovery', noFields, object({ id: text, term: number, index: number })),
  checkPorts: new RpcMethod('servers/check-ports', portCheck, portCheckResult),
  /** Compares a server's Raft log with the leader's. */
  compareLog: new RpcMethod('servers/compare-log', committedEntry, object({ hasDiverged: boolean })),
  /** The leader reads and sets the TLS settings of a server's etcd peer connections, such as for a key rotation. */
  security: new RpcMethod(
    'servers/security',
    noFields,
    object({ current: renamed('now', peerSecurity), target: renamed('wanted', peerSecurity) }),
  ),
  setSecurity: new RpcMethod('servers/secure', peerSecurity, done),
}
