import { sameName } from '../../lib/text/same-name.js'
import { agentTokenDescription, filesPolicy, type AgentTokenKind } from '../../model/acl/agent-token-names.js'
import { aclCommandError } from './command-errors.js'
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
  isSame = (a: string, b: string): boolean => a === b,
): readonly ApiToken[] {
  const descriptions = (['join', 'acl agent-tokens'] as const).map(by =>
    agentTokenDescription(kind, node, datacenter, by),
  )
  return all.filter(({ Description }) => descriptions.some(one => isSame(one, Description)))
}

/**
 * The permissions of a node's token for its files if they are limited to some services, as by a join token.
 * @throws MusterError if the node has enrolled, but that token is gone
 */
export function serviceLimit(all: readonly ApiToken[], agent: AgentNode): Links | undefined {
  // Another spelling needs tokens of its own, but is the same node.
  const previous = previousTokens(all, 'config_file_service_registration', agent, sameName)
  const ofEnrollment = agentTokenDescription('agent', agent.node, agent.datacenter, 'join')
  if (previous.length === 0 && all.some(({ Description }) => sameName(Description, ofEnrollment)))
    throw aclCommandError(
      `The token for the files of ${agent.node} is gone, so it is unknown whether its join token limited it to some services`,
      `to allow every service, add -all-services; to limit it, run "muster remove ${agent.node}", and join it again with a token from "muster join-token create -service=NAME"`,
    )
  const limited = previous.find(({ Policies }) => Policies?.some(({ Name }) => Name === filesPolicy.Name) !== true)
  if (limited === undefined) return undefined
  const { Policies = null, Roles = null, ServiceIdentities = null, TemplatedPolicies } = limited
  return { Policies, Roles, ServiceIdentities, ...(TemplatedPolicies && { TemplatedPolicies }) }
}
