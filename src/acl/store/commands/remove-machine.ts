import { sameName } from '../../../lib/text/same-name.js'
import { agentTokenDescription, agentTokenKinds } from '../../../model/acl/agent-token-names.js'
import { encodeEnrollment, namelessRemoval, type Enrollment } from '../../../catalog/acl/enrollment-codec.js'
import { declaredLocation } from '../../../catalog/acl/origins.js'
import type { Token } from '../../../catalog/acl/types.js'
import type { CatalogCommand, CatalogReads } from '../../../catalog/api.js'
import { drafted, type CatalogDraft } from '../../../catalog/commands/draft.js'
import type { KeyDraft } from '../../../catalog/commands/kv/key-draft.js'
import { enrollmentKey } from '../../../catalog/keys.js'
import { removeToken } from './token-writes.js'

export interface NodeInDatacenter {
  readonly node: string
  readonly datacenter: string
  readonly isSecondary: boolean
}

/** The removed machines that are remembered. The oldest is forgotten first. */
const maxRemovedMachines = 10_000
/** Each takes three keys, and an external etcd allows 128 operations. */
const maxTokensAtOnce = 30

/** The tokens that are bound to a node, and the unbound ones that `acl agent-tokens` of 0.3.0 created for it. */
export function tokensOfNode({ tokens }: CatalogReads, node: string, datacenter: string): readonly Token[] {
  const descriptions = agentTokenKinds.map(kind => agentTokenDescription(kind, node, datacenter, 'acl agent-tokens'))
  return tokens
    .ofNode(node)
    .filter(({ boundNode, boundDatacenter = datacenter, description }) =>
      boundNode === undefined
        ? descriptions.some(known => sameName(known, description))
        : boundDatacenter === datacenter,
    )
}

/** Deletes the tokens of a node that this datacenter can delete, and returns them with those that remain. */
export function deleteTokensOfNode(
  draft: KeyDraft,
  state: CatalogReads,
  { node, datacenter, isSecondary }: NodeInDatacenter,
): { readonly deleted: readonly Token[]; readonly remaining: readonly Token[] } {
  const all = tokensOfNode(state, node, datacenter)
  const deleted = all
    .filter(({ local, accessor }) => (local || !isSecondary) && !declaredLocation(state, 'token', accessor))
    .slice(0, maxTokensAtOnce)
  for (const token of deleted) removeToken(draft, token)
  return { deleted, remaining: all.filter(token => !deleted.includes(token)) }
}

/** Releases the ID that an enrollment has claimed. If a node has the ID, deleting that node releases it. */
function releaseUnusedId(draft: CatalogDraft, { nodeId }: Enrollment): void {
  if (draft.nodeWithId(nodeId) === undefined) draft.releaseNodeId(nodeId)
}

/**
 * Prepares to overwrite the record of a node name with one for `nodeId`. The removal of another machine moves to a name
 * under which nothing can enroll.
 */
export function vacateRecord(draft: CatalogDraft, record: Enrollment, nodeId: string): void {
  releaseUnusedId(draft, record)
  if (record.removeTime === undefined || record.nodeId === '' || sameName(record.nodeId, nodeId)) return
  const node = namelessRemoval(record.nodeId)
  draft.put(enrollmentKey(node), encodeEnrollment({ ...record, node }))
}

/**
 * Deletes a machine's tokens, and records its removal, so that no existing join token enrolls it again.
 * @param memberId '' if it is not a member
 */
export const revokeMachine = (
  machine: NodeInDatacenter,
  memberId: string,
  now: number,
): CatalogCommand<ReturnType<typeof deleteTokensOfNode>> =>
  drafted((draft, state) => {
    const { node } = machine
    const existing = state.enrollments.get(node)
    // The removal must count as later than the join tokens and the enrollment, even if a clock was ahead for those.
    const ownTokens = (existing?.tokens ?? []).flatMap(accessor => state.tokens.get(accessor) ?? [])
    const removeTime = [...state.joinTokens.all(), ...ownTokens].reduce(
      (time, { createTime }) => Math.max(time, createTime),
      now,
    )
    const removed = state.enrollments.all().filter(one => one.removeTime !== undefined && one !== existing)
    if (removed.length >= maxRemovedMachines) draft.delete(enrollmentKey(removed.reduce(earlier).node))
    // If a member has the enrolled ID under another name, only its previous name is being removed.
    const enrolledId = existing?.nodeId ?? ''
    const nodeId = memberId || (state.members.get(enrolledId) === undefined ? enrolledId : '')
    if (existing !== undefined) vacateRecord(draft, existing, nodeId)
    detachOtherEnrollments(draft, node, nodeId)
    draft.replace(
      enrollmentKey(node),
      existing?.modified,
      encodeEnrollment({
        node,
        nodeId,
        server: false,
        ephemeral: false,
        joinToken: existing?.joinToken ?? '',
        tokens: [],
        removeTime,
      }),
    )
    return deleteTokensOfNode(draft, state, machine)
  })

/** An enrollment under a previous name must not count as one that was made after the removal. */
function detachOtherEnrollments(draft: CatalogDraft, node: string, nodeId: string): void {
  for (const other of nodeId === '' ? [] : draft.state.enrollments.allNamed(nodeId)) {
    if (other.removeTime !== undefined || sameName(other.node, node)) continue
    draft.replace(enrollmentKey(other.node), other.modified, encodeEnrollment({ ...other, nodeId: '' }))
  }
}

const earlier = (a: Enrollment, b: Enrollment): Enrollment => ((a.removeTime ?? 0) <= (b.removeTime ?? 0) ? a : b)

/**
 * Deletes an enrollment with its tokens, which frees the name, and returns whether it did. Does nothing if the machine
 * has enrolled again or is a member.
 */
export const forgetEnrollment = (
  { node, modified }: Enrollment,
  where: Omit<NodeInDatacenter, 'node'>,
): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const enrollment = state.enrollments.get(node)
    if (enrollment?.modified !== modified || state.members.named(node).length > 0) return false
    draft.remove(enrollmentKey(node), modified)
    releaseUnusedId(draft, enrollment)
    deleteTokensOfNode(draft, state, { ...where, node })
    return true
  })
