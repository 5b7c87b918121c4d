import { decodeAbsence } from '../../catalog/index.js'
import { mapValues } from '../../lib/data/map-values.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { DecodeError } from '../../lib/json/decode-error.js'
import {
  anything,
  boolean,
  checked,
  list,
  map,
  number,
  object,
  optional,
  withDefault,
  type Decoded,
} from '../../lib/json/decoders.js'
import { isPrintable } from '../../lib/text/printable.js'
import { isUuid } from '../../lib/text/uuid.js'
import { agentInfo, memberStatus, serverInfo } from '../agent-info.js'
import { done, items, marker, noFields, RpcMethod, text } from '../rpc/index.js'
import { clusterReadiness } from './server-readiness.js'

/*
 * The membership RPCs that agents send to servers.
 */

/** Limits for the number and length of a member's tags, several times what an agent sends. */
const maxTags = 64
const maxTagLength = 512
/** Limits the IDs in a request for members, and the size of a sample. */
const maxSelectedMembers = 128
/** Far above any cluster. */
const maxMembers = 65_536

const uuid = checked(text, 'a valid ID', isUuid)

function clientTags(value: unknown = {}): Readonly<Record<string, string>> {
  const tags = map(anything)(value)
  const count = Object.keys(tags).length
  if (count > maxTags) throw new DecodeError(` has ${count} tags, at most ${maxTags} are allowed`)
  return mapValues(tags, (tag, name) => {
    const invalid = (problem: string) => new DecodeError(`: tag ${JSON.stringify(name.slice(0, 40))} ${problem}`)
    if (typeof tag !== 'string' || name.length + tag.length > maxTagLength) throw invalid('is too long or not a string')
    if (!isPrintable(name + tag)) throw invalid('has control characters')
    // Programs find the servers in the member list by the tag `role`, and send them their tokens.
    return name === 'role' ? 'node' : tag
  })
}

const heartbeat = object({
  /** Servers write their own records. */
  info: checked(agentInfo, 'a client agent with a valid node ID', ({ id, server }) => isUuid(id) && !server),
  tags: clientTags,
  /**
   * The secret with which the agent authenticates its responses to liveness probes. A single server that joins as a
   * client agent sends none until it has restarted.
   */
  probeKey: optional(text),
  bootId: optional(text),
  /** Whether the agent's machine no longer has its address, so that the node must fail. */
  isAddressLost: optional(boolean),
  /** Whether a server has found another running agent with this node ID. */
  isClone: optional(boolean),
  /** Servers hold the report in memory, and do not store it in the member's record. */
  problemReport: anything,
  /** For the change log: the revisions that have started to run since the last heartbeat that a server accepted. */
  newRevisions: anything,
})
export type Heartbeat = Decoded<typeof heartbeat>

/** Times are in milliseconds. */
const heartbeatResponse = object({
  /** How long the agent counts as alive without another heartbeat. */
  ttl: number,
  /** The average heartbeat interval. */
  every: number,
  /** Time until the next heartbeat. */
  dueIn: number,
  servers: items(serverInfo, 64),
  /** The leader's `address:port` (server port), or '' if there is none or it is not reported. */
  leader: withDefault(text, ''),
  /** Server ports of all Raft peers, `address:port`. */
  peers: items(String, 64),
  datacenters: items(String, 1024),
  /** The revision of the last change to any member. */
  membersRevision: number,
  memberCounts: object({ members: number, failed: number, left: number }),
})
export type HeartbeatResponse = Decoded<typeof heartbeatResponse>

/** Without any of these fields, the response is the whole list. */
const listRequest = object({
  /** Requests the changes after this revision. */
  since: optional(number),
  /** Requests only the members with these IDs. */
  ids: optional(list(String, maxSelectedMembers)),
  /** With `ids`, adds the servers, and random live client agents up to this number of members. */
  sample: optional(value => Math.min(number(value), maxSelectedMembers)),
})
export type MemberListRequest = Decoded<typeof listRequest>

const member = object({
  name: text,
  id: text,
  address: text,
  port: number,
  status: memberStatus('alive'),
  tags: (value: unknown) => mapValues(fieldsOf(value), String),
  absence: decodeAbsence,
})

const listResponse = object({
  revision: number,
  members: items(member, maxMembers),
  /** Set if `members` are changes: they replace all entries with these names, which are in lower case. */
  names: optional(list(String, maxMembers)),
  /** Set if `members` are only those that `ids` and `sample` requested. */
  isPartial: marker,
})
export type MemberListResponse = Decoded<typeof listResponse>

/** The member that a message is about, and the agent that claims to be that member. */
const sender = { id: uuid, info: agentInfo }

export const memberMethods = {
  /** Registers a client agent, or renews its TTL. */
  heartbeat: new RpcMethod('member/heartbeat', heartbeat, heartbeatResponse),
  /** Returns the members of the datacenter, their changes, or a part of them. */
  list: new RpcMethod('member/list', value => listRequest(value ?? {}), listResponse),
  /** Marks the member with the given ID as left. An agent sends it when it leaves. */
  leave: new RpcMethod('member/leave', object(sender), done),
  /** Announces an agent's restart, so that it counts as alive for a grace period without heartbeats. */
  restart: new RpcMethod('member/restart', object({ ...sender, grace: number, leaves: boolean }), done),
  /** Runs `muster force-leave` for the member with the given name. */
  forceLeave: new RpcMethod('member/force-leave', object({ name: text, prune: boolean }), done),
  /** Forwards a session renewal from another server to the leader, which expires sessions. */
  renewSession: new RpcMethod('session/renew', object({ id: uuid }), done),
  /** Returns whether the server can serve writes and, if not, why. */
  readiness: new RpcMethod('member/standing', noFields, clusterReadiness),
}
