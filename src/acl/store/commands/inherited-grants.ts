// Decides which permissions a machine retains when it enrolls again.
import type { Grants, Token } from '../../../catalog/acl/types.js'
import type { CatalogReads } from '../../../catalog/api.js'
import { sameData } from '../../../lib/data/plain-data.js'
import { sameName } from '../../../lib/text/same-name.js'
import { agentTokenDescriptions, filesPolicy, type AgentTokenKind } from '../../../model/acl/agent-token-names.js'
import type { JoinToken } from '../../../catalog/acl/enrollment-codec.js'
import type { EnrollingMachine } from './enroll-admission.js'
import { tokensOfNode } from './remove-machine.js'

type TokenGrants = Grants & Pick<Token, 'roles'>

/**
 * Returns the token that an admitted machine replaces. There is none if the machine only reuses a name: that of a
 * removed node, or of an ephemeral one.
 */
export function replacedToken(
  state: CatalogReads,
  joinToken: JoinToken,
  { node, nodeId, datacenter }: EnrollingMachine,
  kind: AgentTokenKind,
): Token | undefined {
  const isReplaced = state.members.named(node).some(({ info }) => joinToken.node !== '' || sameName(info.id, nodeId))
  if (!isReplaced || state.enrollments.get(node)?.removeTime !== undefined) return undefined
  const descriptions = agentTokenDescriptions(kind, node, datacenter)
  // A clone has the same description, and may have other permissions.
  return tokensOfNode(state, node, datacenter)
    .filter(({ description }) => descriptions.some(known => sameName(known, description)))
    .toSorted((a, b) => a.created - b.created)[0]
}

/** The new join token alone decides which services the files may register. */
export function withInheritedGrants(
  state: CatalogReads,
  kind: AgentTokenKind,
  usual: Partial<Grants>,
  replaced: Token | undefined,
): TokenGrants {
  const shared = state.policies.named(filesPolicy.Name)?.id
  const policies = replaced?.policies.filter(id => id !== shared)
  const services = kind === 'config_file_service_registration' ? [] : replaced?.serviceIdentities
  return {
    policies: union(usual.policies, policies),
    roles: replaced?.roles ?? [],
    serviceIdentities: union(usual.serviceIdentities, services),
    nodeIdentities: union(usual.nodeIdentities, replaced?.nodeIdentities),
    templatedPolicies: union(usual.templatedPolicies, replaced?.templatedPolicies),
  }
}

const union = <Item>(first: readonly Item[] = [], second: readonly Item[] = []): readonly Item[] => [
  ...first,
  ...second.filter(item => !first.some(other => sameData(other, item))),
]
