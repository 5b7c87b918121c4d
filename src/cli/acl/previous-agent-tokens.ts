import { sameName } from '../../lib/text/same-name.js'
import { agentTokenDescription, filesPolicy, type AgentTokenKind } from '../../model/acl/agent-token-names.js'
import type { ApiToken, Links } from './objects.js'

interface AgentNode {
  readonly node: string
  readonly datacenter: string
}

/** The tokens of one kind that an enrollment or an earlier run of `acl agent-tokens` has created for a node. */
export function previousTokens(
  all: readonly ApiToken[],
  kind: AgentTokenKind,
  { node, datacenter }: AgentNode,
): readonly ApiToken[] {
  const descriptions = (['join', 'acl agent-tokens'] as const).map(by =>
    agentTokenDescription(kind, node, datacenter, by),
  )
  return all.filter(({ Description }) => descriptions.some(one => sameName(one, Description)))
}

/** The permissions of a node's token for its files if they are limited to some services, as by a join token. */
export function serviceLimit(all: readonly ApiToken[], agent: AgentNode): Links | undefined {
  const limited = previousTokens(all, 'config_file_service_registration', agent).find(
    ({ Policies }) => Policies?.some(({ Name }) => Name === filesPolicy.Name) !== true,
  )
  if (limited === undefined) return undefined
  const { Policies = null, Roles = null, ServiceIdentities = null, TemplatedPolicies } = limited
  return { Policies, Roles, ServiceIdentities, ...(TemplatedPolicies && { TemplatedPolicies }) }
}
