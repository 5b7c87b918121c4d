import { sameName } from '../../lib/text/same-name.js'
import {
  agentTokenDescription,
  agentTokenDescriptions,
  filesPolicy,
  type AgentTokenKind,
} from '../../model/acl/agent-token-names.js'
import type { TokenJson, LinksJson } from '../../model/api/acl.js'
import type { PreviousTokens } from './agent-token-specs.js'
import { aclCommandError } from './command-errors.js'

interface AgentNode {
  readonly node: string
  readonly datacenter: string
}

/** The tokens of one kind that an enrollment or an earlier run of `acl agent-tokens` has created for a node. */
export function previousTokens(
  all: readonly TokenJson[],
  kind: AgentTokenKind,
  { node, datacenter }: AgentNode,
  isSame = (a: string, b: string): boolean => a === b,
): readonly TokenJson[] {
  const descriptions = agentTokenDescriptions(kind, node, datacenter)
  return all.filter(({ Description }) => descriptions.some(one => isSame(one, Description)))
}

/**
 * Returns what the new tokens of a node take over.
 * @param allServices lifts a limit to some services
 */
export function inheritance(all: readonly TokenJson[], agent: AgentNode, allServices: boolean): PreviousTokens {
  const replaced = (kind: AgentTokenKind): LinksJson | undefined => {
    const token = originalToken(previousTokens(all, kind, agent, sameName))
    return allServices && kind === 'config_file_service_registration' ? { ...token, ServiceIdentities: null } : token
  }
  return { limit: allServices ? undefined : serviceLimit(all, agent), replaced }
}

/** Returns the token that an agent uses. The others are clones of it, which may have other permissions. */
const originalToken = (previous: readonly TokenJson[]): TokenJson | undefined =>
  previous.toSorted((a, b) => a.CreateIndex - b.CreateIndex)[0]

/**
 * The service identities of a node's token for its files if it lacks the shared policy, as after a limited join token.
 * @throws MusterError if the node has enrolled, but that token is gone
 */
function serviceLimit(all: readonly TokenJson[], agent: AgentNode): LinksJson | undefined {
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
  return { ServiceIdentities: limited.ServiceIdentities ?? null }
}
