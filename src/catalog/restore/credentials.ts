// A restore replaces data, but changes neither who belongs to the cluster nor the operator's access.

import { sameName } from '../../lib/text/same-name.js'
import { hours } from '../../lib/time/duration.js'
import { anonymousAccessor } from '../../model/acl/access.js'
import {
  agentTokenDescription,
  agentTokenKinds,
  filesPolicy,
  nodeOfAgentToken,
} from '../../model/acl/agent-token-names.js'
import { decodePolicy, decodeRole, decodeToken } from '../acl/acl-codec.js'
import { decodeEnrollment, decodeJoinToken, encodeJoinToken, type Enrollment } from '../acl/enrollment-codec.js'
import { isManagementToken } from '../acl/management-token.js'
import { decodeInitialToken, decodeRevivedToken, encodeRevivedToken, hashOfSecret } from '../acl/restore-records.js'
import { managementPolicyId, type Token } from '../acl/types.js'
import {
  aclBootstrapKey,
  aclPolicyKey,
  aclRoleKey,
  aclTokenKey,
  enrollmentKey,
  initialTokenKey,
  joinTokenKey,
  revivedTokenKey,
} from '../keys.js'
import { decodeMember } from '../members/member-codec.js'
import type { MemberRecord } from '../members/types.js'
import type { AclScope } from '../saved-state.js'
import { copyAclObjects, copyReplicatedObjects, deleteToken } from './acl-objects.js'
import type { Entries } from './entries.js'

interface Situation extends AclScope {
  /** Whether this cluster saved the snapshot. */
  readonly isOwn: boolean
  /** Whether the live state is a server that was set up only to receive the snapshot, as after a total loss. */
  readonly isRebuilt: boolean
  /** Unix milliseconds. */
  readonly now: number
}

const revivedWarningMs = hours(24)

/** Whether both states descend from one set-up of ACLs, which creates the anonymous token. */
export function haveSameAcls(saved: Entries, live: Entries): boolean {
  const [a, b] = [saved, live].map(entries => entries.row(aclTokenKey(anonymousAccessor), decodeToken)?.createTime)
  return a !== undefined && a === b
}

/** Merges the credentials that a restore retains into `saved`. Returns notes for the operator. */
export function retainCredentials(saved: Entries, live: Entries, situation: Situation): readonly string[] {
  const { datacenter, isSecondary, isOwn, isRebuilt, caller } = situation
  const members = live.rows('member', decodeMember)
  const memberNames = new Set(members.map(({ info }) => info.name.toLowerCase()))
  const liveTokens = live.rows('acl-token', decodeToken)
  const machineOf = (token: Token): string => machineOfToken(token, datacenter)

  if (live.has(aclBootstrapKey)) saved.copy(live, aclBootstrapKey)
  if (isSecondary && live.has(aclPolicyKey(managementPolicyId))) copyReplicatedObjects(saved, live)

  // These machines have exactly their live tokens. Other members may still use the tokens of the snapshot.
  const settled = retainEnrollments(saved, live, members, isRebuilt)
  const replacesMachine = (name: string): boolean => {
    const enrolled = saved.row(enrollmentKey(name), decodeEnrollment)
    return enrolled !== undefined && !members.some(({ info }) => sameName(info.id, enrolled.nodeId))
  }
  for (const name of liveTokens.map(machineOf))
    if (memberNames.has(name) && (isRebuilt ? replacesMachine(name) : isOwn)) settled.add(name)
  for (const token of saved.rows('acl-token', decodeToken)) if (settled.has(machineOf(token))) deleteToken(saved, token)

  const isAgentToken = (token: Token): boolean =>
    settled.has(machineOf(token))
    || memberNames.has(machineOf(token))
    // The members of other datacenters are not known here.
    || (!isRebuilt && (token.boundDatacenter ?? datacenter) !== datacenter)
    || (token.login === undefined
      && token.nodeIdentities.some(one => one.datacenter === datacenter && memberNames.has(one.node.toLowerCase())))
  const isOperatorToken = operatorTokenTest(saved, live, members)
  const isCaller = ({ accessor }: Token): boolean => isOwn && accessor === caller && accessor !== anonymousAccessor
  const tokens = liveTokens.filter(token => isAgentToken(token) || isOperatorToken(token) || isCaller(token))
  // The local tokens of machines in secondary datacenters link to this policy.
  const shared = isRebuilt ? [] : live.rows('acl-policy', decodePolicy).filter(({ name }) => name === filesPolicy.Name)
  const notes = copyAclObjects(saved, live, { tokens, policies: shared.map(({ id }) => id), prefersSaved: isRebuilt })

  retainSpentUses(saved, live)
  markRevived(saved, live, liveTokens, situation)
  return notes
}

/** Returns the lowercase name of the node in this datacenter that a token was made for, or ''. */
function machineOfToken({ boundNode, boundDatacenter, description }: Token, datacenter: string): string {
  if (boundNode !== undefined) return (boundDatacenter ?? datacenter) === datacenter ? boundNode.toLowerCase() : ''
  const node = nodeOfAgentToken(description) ?? ''
  const isLocal = agentTokenKinds.some(
    kind => agentTokenDescription(kind, node, datacenter, 'acl agent-tokens') === description,
  )
  return isLocal ? node.toLowerCase() : ''
}

/** Retains enrollments and removals. Returns the lowercase names of their machines, including previous names. */
function retainEnrollments(
  saved: Entries,
  live: Entries,
  members: readonly MemberRecord[],
  isRebuilt: boolean,
): Set<string> {
  const memberIds = new Set(members.map(({ info }) => info.id.toLowerCase()))
  const enrolledAt = (node: string): number => {
    const [accessor = ''] = saved.row(enrollmentKey(node), decodeEnrollment)?.tokens ?? []
    return saved.row(aclTokenKey(accessor), decodeToken)?.createTime ?? 0
  }
  // The rows of a rebuilt server may be from an older snapshot that the operator tried first.
  const isCurrent = ({ node, nodeId, removeTime }: Enrollment): boolean =>
    !isRebuilt || (removeTime === undefined ? memberIds.has(nodeId.toLowerCase()) : removeTime >= enrolledAt(node))
  const retained = live.rows('acl-enrollment', decodeEnrollment).filter(isCurrent)
  const ids = new Set(retained.map(({ nodeId }) => nodeId.toLowerCase()).filter(id => id !== ''))
  const superseded = saved
    .rows('acl-enrollment', decodeEnrollment)
    .filter(({ nodeId }) => ids.has(nodeId.toLowerCase()))
  for (const { node } of superseded) saved.delete(enrollmentKey(node))
  for (const { node } of retained) saved.copy(live, enrollmentKey(node))
  return new Set([...retained, ...superseded].map(({ node }) => node.toLowerCase()))
}

/**
 * Selects the tokens that the servers' files name. It selects all management tokens if a server runs a release that
 * does not publish its setting, or if the operator would otherwise have none.
 */
function operatorTokenTest(saved: Entries, live: Entries, members: readonly MemberRecord[]): (token: Token) => boolean {
  const hashes = members
    .filter(({ info, state }) => info.server && (state !== 'left' || live.has(initialTokenKey(info.id))))
    .map(({ info }) => live.row(initialTokenKey(info.id), decodeInitialToken)?.hash)
  const isNamed = ({ secret }: Token): boolean => hashes.includes(hashOfSecret(secret))
  const hasAccess =
    saved.rows('acl-token', decodeToken).some(token => token.expirationTime === undefined && isManagement(saved, token))
    || live.rows('acl-token', decodeToken).some(isNamed)
  const needsAll = hashes.includes(undefined) || !hasAccess
  return token => isNamed(token) || (needsAll && isManagement(live, token))
}

const isManagement = (entries: Entries, token: Token): boolean =>
  isManagementToken(token, id => entries.row(aclRoleKey(id), decodeRole))

/** The machines that have used a join token stay enrolled, so their uses stay spent. */
function retainSpentUses(saved: Entries, live: Entries): void {
  for (const { id, hash, used } of live.rows('acl-join-token', decodeJoinToken)) {
    const token = saved.row(joinTokenKey(id), decodeJoinToken)
    if (token?.hash === hash && token.used < used) saved.put(joinTokenKey(id), encodeJoinToken({ ...token, used }))
  }
}

function markRevived(saved: Entries, live: Entries, liveTokens: readonly Token[], { isOwn, now }: Situation): void {
  for (const { key } of live.ofTable('acl-revived')) saved.copy(live, key)
  for (const { id, until } of saved.rows('acl-revived', decodeRevivedToken))
    if (until <= now) saved.delete(revivedTokenKey(id))
  // Only the cluster that saved the snapshot can have deleted its tokens.
  if (!isOwn) return
  const secrets = new Set(liveTokens.map(({ secret }) => secret))
  const hashes = new Set(live.rows('acl-join-token', decodeJoinToken).map(({ hash }) => hash))
  const revived = [
    ...saved
      .rows('acl-token', decodeToken)
      .flatMap(({ accessor, secret }) => (secrets.has(secret) ? [] : { id: accessor, hash: hashOfSecret(secret) })),
    ...saved.rows('acl-join-token', decodeJoinToken).filter(({ hash }) => !hashes.has(hash)),
  ]
  for (const { id, hash } of revived)
    saved.put(revivedTokenKey(id), encodeRevivedToken({ id, hash, until: now + revivedWarningMs }))
}
