import { MusterError } from '../../lib/errors.js'
import { isPrintable, printable } from '../../lib/text/printable.js'
import { isUuid } from '../../lib/text/uuid.js'
import { readAgent } from '../server-messages.js'
import { invalidMessage, MessageReader } from '../rpc/index.js'
import type { RestartPlan } from '../types.js'
import { maxSelectedMembers, type Heartbeat, type MemberListRequest } from './types.js'

/*
 * Parsers for the membership RPCs that client agents send to servers: heartbeat, list, leave, force-leave and restart.
 */

/** Limits for the number and length of a member's tags, several times what an agent sends. */
const maxTags = 64
const maxTagLength = 512

/**
 * Parses a client agent's heartbeat.
 * @throws MusterError CLUSTER_MESSAGE; CLUSTER_DATACENTER for an agent in another datacenter
 */
export function readHeartbeat(body: unknown, datacenter: string): Heartbeat {
  const reader = new MessageReader(body, 'a heartbeat')
  const { info, tags } = body as { readonly info: unknown; readonly tags: unknown }
  const agent = readAgent(info)
  if (!isUuid(agent.id)) throw invalidMessage(`a heartbeat: ${JSON.stringify(agent.id)} is not a valid node ID`)
  if (agent.server) throw invalidMessage('a heartbeat: servers write their own')
  if (agent.datacenter !== datacenter) {
    throw new MusterError(
      'CLUSTER_DATACENTER',
      `Member '${agent.name}' part of wrong datacenter '${agent.datacenter}'`,
      {
        status: 400,
        hint: `this datacenter is ${datacenter}; use -wan to join other datacenters`,
      },
    )
  }
  return {
    info: agent,
    tags: reader.has('tags') ? asClient(readTags(tags)) : {},
    ...(reader.has('probeKey') && { probeKey: reader.text('probeKey') }),
    ...(reader.has('bootId') && { bootId: reader.text('bootId') }),
    ...(reader.has('isAddressLost') && { isAddressLost: reader.flag('isAddressLost') }),
    ...(reader.has('isClone') && { isClone: reader.flag('isClone') }),
  }
}

/**
 * Parses a `member/list` request.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readMemberListRequest(body: unknown): MemberListRequest {
  const reader = new MessageReader(body ?? {}, 'a request for members')
  return {
    ...(reader.has('since') && { since: reader.number('since') }),
    ...(reader.has('ids') && { ids: reader.list('ids', maxSelectedMembers, String) }),
    ...(reader.has('sample') && { sample: Math.min(reader.number('sample'), maxSelectedMembers) }),
  }
}

/**
 * Parses a message that names one member by ID.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readId(body: unknown): string {
  const id = new MessageReader(body, 'a message about a member').text('id')
  if (!isUuid(id)) throw invalidMessage(`${JSON.stringify(id)} is not a valid ID`)
  return id
}

/**
 * Parses a `member/force-leave` request.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readForceLeave(body: unknown): { readonly name: string; readonly prune: boolean } {
  const reader = new MessageReader(body, 'a message about a member')
  return { name: reader.text('name'), prune: reader.flag('prune') }
}

/**
 * Parses a `member/restart` request: how long the agent may be away, and whether it has left if it does not return.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readRestart(body: unknown): RestartPlan {
  const reader = new MessageReader(body, 'a restart announcement')
  return { grace: reader.number('grace'), leaves: reader.flag('leaves') }
}

/** Programs find the servers in the member list by the tag `role`, and send them their tokens. */
const asClient = (tags: Readonly<Record<string, string>>): Readonly<Record<string, string>> =>
  tags.role === undefined ? tags : { ...tags, role: 'node' }

function readTags(value: unknown): Readonly<Record<string, string>> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw invalidMessage('a heartbeat: tags must be an object')
  const tags = Object.entries(value)
  if (tags.length > maxTags) throw invalidMessage(`a heartbeat: ${tags.length} tags, at most ${maxTags} are allowed`)
  return Object.fromEntries(
    tags.map(([name, text]: [string, unknown]) => {
      if (typeof text !== 'string' || name.length + text.length > maxTagLength)
        throw invalidMessage(`a heartbeat: tag ${JSON.stringify(name.slice(0, 40))} is too long or not a string`)
      if (!isPrintable(name + text))
        throw invalidMessage(`a heartbeat: tag ${printable(JSON.stringify(name.slice(0, 40)))} has control characters`)
      return [name, text]
    }),
  )
}
