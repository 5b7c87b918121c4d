// Decides whether a join token lets a machine have the name and node ID that it requests.

import { MusterError } from '../../../lib/errors.js'
import { sameName } from '../../../lib/text/same-name.js'
import type { Enrollment, JoinToken } from '../../../catalog/acl/enrollment-codec.js'
import { otherHolderOfId } from '../../../catalog/acl/node-id-holders.js'
import { hashOfSecret } from '../../../catalog/acl/restore-records.js'
import { canonicalAddress } from '../../../catalog/address.js'
import type { CatalogReads } from '../../../catalog/api.js'
import { isDeclaredNode } from '../../../catalog/commands/declared/origin.js'
import type { MemberRecord } from '../../../catalog/members/types.js'
import { nodeNamed } from '../../../catalog/named-node.js'
import { joinTokenStatus } from './join-token.js'
import { tokensOfNode } from './remove-machine.js'

export interface EnrollingMachine {
  readonly node: string
  readonly nodeId: string
  readonly datacenter: string
  /** Proves that it is the machine of the member with its node ID. */
  readonly probeKey: string
  /** The IP address from which it has connected. */
  readonly address: string
}

const newTokenHint = 'create another with "muster join-token create", with the same -server or -service flags'

const denied = (code: string, message: string, hint: string): MusterError =>
  new MusterError(code, message, { status: 403, hint })

export const unknownJoinToken = (): MusterError =>
  denied(
    'JOIN_TOKEN_UNKNOWN',
    'the servers do not know this join token: it was revoked, is newer than a restored snapshot, or was never declared',
    newTokenHint,
  )

export const rotatedJoinToken = ({ id }: JoinToken): MusterError =>
  denied('JOIN_TOKEN_ROTATED', `the join token ${id} is for an encryption key that is no longer in use`, newTokenHint)

/** @throws MusterError JOIN_TOKEN_EXPIRED, JOIN_TOKEN_USED */
export function assertUsable(token: JoinToken, now: number): void {
  const { id, uses, expirationTime = 0 } = token
  const status = joinTokenStatus(token, token.ca, now)
  if (status === 'expired') {
    const time = new Date(expirationTime).toISOString()
    throw denied('JOIN_TOKEN_EXPIRED', `the join token ${id} expired at ${time}`, newTokenHint)
  }
  if (status === 'used-up')
    throw denied(
      'JOIN_TOKEN_USED',
      `the join token ${id} is used up: it was for ${uses === 1 ? 'one machine' : `${uses} machines`}`,
      newTokenHint,
    )
}

/** @throws MusterError with the cause and the remedy. Its status is 403, or 503 if the request may soon succeed. */
export function assertAdmitted(state: CatalogReads, token: JoinToken, machine: EnrollingMachine, now: number): void {
  const { node, nodeId } = machine
  const byName = state.enrollments.get(node)
  if (isBarredBy(byName, token))
    throw denied(
      'ENROLL_REMOVED',
      `the node ${node} was removed from the cluster, and the join token ${token.id} was created before the removal`,
      `to add it again, ${newTokenHint}`,
    )
  assertUsable(token, now)
  assertInScope(token, node)
  // The ID of a removed machine may be in an image, so an agent that has it enrolls with a new one.
  const wasRemoved = state.enrollments.allNamed(nodeId).some(record => isBarredBy(record, token))
  if (wasRemoved || otherHolderOfId(state, nodeId, node) !== undefined)
    throw denied(
      'ENROLL_ID_IN_USE',
      `the node ID ${nodeId} belongs to another node${wasRemoved ? ', which was removed' : ''}`,
      'give each machine its own node_id, or omit that setting',
    )
  assertNameIsFree(state, token, machine, byName?.removeTime === undefined ? byName : undefined)
}

function assertInScope({ id, node: only, nodePrefix }: JoinToken, node: string): void {
  if (only === '' ? node.toLowerCase().startsWith(nodePrefix.toLowerCase()) : sameName(only, node)) return
  const scope = only === '' ? `nodes whose name starts with "${nodePrefix}"` : `the node ${only}`
  const message = `the join token ${id} is for ${scope}, but this node is ${node}`
  throw denied('JOIN_TOKEN_SCOPE', message, `set node_name, or ${newTokenHint}`)
}

/** A declared token is created again when it moves between files, so its hash counts too. */
const isBarredBy = (record: Enrollment | undefined, { createTime, hash }: JoinToken): boolean =>
  record?.removeTime !== undefined && (createTime <= record.removeTime || hash === record.joinToken)

function assertNameIsFree(
  state: CatalogReads,
  token: JoinToken,
  machine: EnrollingMachine,
  enrollment: Enrollment | undefined,
): void {
  const { node, datacenter } = machine
  const inUse = (reason: string, hint: string): MusterError =>
    denied('ENROLL_NAME_IN_USE', `the node name ${node} ${reason}`, `set another node_name, or ${hint}`)
  if (isDeclaredNode(state, node)) throw inUse("is declared in the servers' files", 'remove that declaration')
  // A lookup by ID, as in DNS, finds a node with that name first.
  if (otherHolderOfId(state, node, node) !== undefined)
    throw denied('ENROLL_NAME_IN_USE', `the node name ${node} is the ID of another node`, 'set another node_name')
  const members = state.members.named(node)
  const others = members.filter(member => !isSameMachine(member, machine))
  const isServer = enrollment?.server === true || members.some(({ info }) => info.server)
  if (isServer && !token.server) throw inUse("is a server's", `run "muster remove ${node}" first`)
  if (others.some(other => other.state === 'alive'))
    throw new MusterError('ENROLL_NAME_IN_USE', `the node name ${node} belongs to a node that counts as running`, {
      // A token for this name is meant to replace that machine, whose lease may not have expired yet.
      status: token.node === '' ? 403 : 503,
      hint: 'set another node_name, or stop the other machine and wait until "muster members" no longer lists it as alive',
    })
  if (token.node !== '') return
  const isOwn = members.length > 0 && others.length === 0
  const exists = members.length > 0 || nodeNamed(state, node) !== undefined
  if (enrollment === undefined && (isOwn || (!exists && tokensOfNode(state, node, datacenter).length === 0))) return
  if (enrollment?.ephemeral === true && members.length > 0) {
    // Clouds reuse addresses, and the host names that are made from them.
    if (enrollment.joinToken === token.hash && members.every(member => hasVacated(member, machine.address))) return
    throw inUse('is enrolled already', `if that machine or its data is gone, run "muster force-leave -prune ${node}"`)
  }
  throw inUse(
    enrollment === undefined ? 'is in use' : 'is enrolled already',
    `to replace that machine, use a token from "muster join-token create${token.server ? ' -server' : ''} -node=${node}"`,
  )
}

const hasVacated = ({ state, info }: MemberRecord, address: string): boolean =>
  (state === 'left' || state === 'failed') && canonicalAddress(info.address) === canonicalAddress(address)

/** A node ID is no secret, so a stored member without a probe key matches no machine. */
function isSameMachine({ info, probeKey }: MemberRecord, machine: EnrollingMachine): boolean {
  if (!sameName(info.id, machine.nodeId) || probeKey === undefined) return false
  return hashOfSecret(probeKey) === hashOfSecret(machine.probeKey)
}
