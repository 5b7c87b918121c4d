import { randomUUID } from 'node:crypto'
import { MusterError } from '../../../lib/errors.js'
import { sameName } from '../../../lib/text/same-name.js'
import {
  agentTokenDescription,
  agentTokenKinds,
  filesPolicy,
  type AgentTokenKind,
} from '../../../model/acl/agent-token-names.js'
import { encodeEnrollment, namelessRemoval, type JoinToken } from '../../../catalog/acl/enrollment-codec.js'
import type { Grants } from '../../../catalog/acl/types.js'
import type { CatalogCommand, CatalogReads } from '../../../catalog/api.js'
import { drafted, type CatalogDraft } from '../../../catalog/commands/draft.js'
import { enrollmentKey } from '../../../catalog/keys.js'
import {
  assertAdmitted,
  assertUsable,
  rotatedJoinToken,
  unknownJoinToken,
  type EnrollingMachine,
} from './enroll-admission.js'
import { replacedToken, withInheritedGrants } from './inherited-grants.js'
import { writeJoinToken } from './join-token.js'
import { policyWrites } from './policy.js'
import { deleteTokensOfNode, vacateRecord } from './remove-machine.js'
import { assertFreeId, putToken } from './token-writes.js'

const maxEnrollments = 100_000

export interface EnrollRequest extends EnrollingMachine {
  /** The hash of the join token's secret. */
  readonly hash: string
  /** The role that the machine expects. */
  readonly server: boolean
  /** Distinct secrets that the machine has chosen and persisted. */
  readonly secrets: Readonly<Record<AgentTokenKind, string>>
}

export interface EnrollContext {
  /** The public key of the servers' current CA. */
  readonly ca: string
  /** A secondary datacenter can write only local tokens, and no policy. */
  readonly isSecondary: boolean
  /** Unix milliseconds. */
  readonly now: number
}

/**
 * Spends a use of a join token and creates the machine's tokens, in one transaction. A repeated request succeeds with
 * `isNew` false and changes nothing, since its response may have been lost. Rejects with status 403 and the cause.
 */
export const enroll = (
  request: EnrollRequest,
  context: EnrollContext,
): CatalogCommand<{ token: JoinToken; isNew: boolean }> =>
  drafted((draft, state) => {
    const { node, nodeId, server, hash, datacenter } = request
    const token = state.joinTokens.named(hash)
    if (token?.server !== server) throw unknownJoinToken()
    if (token.ca !== context.ca) throw rotatedJoinToken(token)
    const existing = state.enrollments.get(node)
    if (isEnrolled(state, request)) {
      if (existing?.joinToken !== hash) assertUsable(token, context.now)
      return { token, isNew: false }
    }
    assertAdmitted(state, token, request, context.now)
    if (existing === undefined && state.enrollments.count >= maxEnrollments)
      throw new MusterError('ENROLL_LIMIT', `${maxEnrollments} machines are enrolled already`, {
        status: 403,
        hint: 'delete the machines that no longer exist with "muster remove"',
      })
    deleteTokensOfNode(draft, state, { node, datacenter, isSecondary: context.isSecondary })
    const tokens = agentTokenKinds.map(kind => createToken(draft, state, kind, { request, token, context }))
    const { ephemeral } = token
    if (existing !== undefined) vacateRecord(draft, existing, nodeId)
    const removal = state.enrollments.get(namelessRemoval(nodeId))
    if (removal !== undefined) draft.delete(enrollmentKey(removal.node))
    draft.claimNodeId(nodeId)
    draft.replace(
      enrollmentKey(node),
      existing?.modified,
      encodeEnrollment({ node, nodeId, server, ephemeral, joinToken: hash, tokens }),
    )
    writeJoinToken(draft, { ...token, used: token.used + 1 }, token)
    return { token, isNew: true }
  })

function isEnrolled({ enrollments, tokens }: CatalogReads, { node, nodeId, server, secrets }: EnrollRequest): boolean {
  const enrollment = enrollments.get(node)
  if (enrollment?.server !== server || !sameName(enrollment.nodeId, nodeId)) return false
  return agentTokenKinds.every(kind => enrollment.tokens.includes(tokens.withSecret(secrets[kind])?.accessor ?? ''))
}

interface TokenInput {
  readonly request: EnrollRequest
  readonly token: JoinToken
  readonly context: EnrollContext
}

/** Returns the accessor ID. */
function createToken(draft: CatalogDraft, state: CatalogReads, kind: AgentTokenKind, input: TokenInput): string {
  const { node, datacenter, secrets } = input.request
  const replaced = replacedToken(state, input.token, input.request, kind)
  const accessor = randomUUID()
  assertFreeId(state, 'SecretID', secrets[kind])
  putToken(draft, {
    accessor,
    secret: secrets[kind],
    description: agentTokenDescription(kind, node, datacenter, 'join'),
    ...withInheritedGrants(state, kind, grantsOf(draft, state, kind, input), replaced),
    boundNode: node,
    boundDatacenter: datacenter,
    local: input.context.isSecondary,
    createTime: input.context.now,
    type: '',
    rules: '',
  })
  return accessor
}

function grantsOf(draft: CatalogDraft, state: CatalogReads, kind: AgentTokenKind, input: TokenInput): Partial<Grants> {
  const { request, token, context } = input
  if (kind === 'agent') return { nodeIdentities: [{ node: request.node, datacenter: request.datacenter }] }
  if (kind === 'dns') return { templatedPolicies: [{ template: 'builtin/dns', name: '', datacenters: [] }] }
  if (token.services.length === 0) return { policies: [filesPolicyId(draft, state, context)] }
  return { serviceIdentities: [...new Set(token.services)].map(service => ({ service, datacenters: [] })) }
}

/** Creates the policy if it is missing. An existing one retains its rules. */
function filesPolicyId(draft: CatalogDraft, state: CatalogReads, { isSecondary }: EnrollContext): string {
  const { Name: name, Description: description, Rules: rules } = filesPolicy
  const existing = state.policies.named(name)
  if (existing !== undefined) return existing.id
  if (isSecondary)
    throw new MusterError('ENROLL_NO_POLICY', `the policy ${name} does not exist`, {
      status: 403,
      hint: 'enroll a machine in the primary datacenter first, or use a join token with -service',
    })
  const id = randomUUID()
  policyWrites.put(draft, { id, name, description, rules, datacenters: [] }, undefined)
  return id
}
