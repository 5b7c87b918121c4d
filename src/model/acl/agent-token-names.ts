/** The tokens that an agent needs under a default policy of deny, by their names under `acl.tokens`. */
export const agentTokenKinds = ['agent', 'config_file_service_registration', 'dns'] as const
export type AgentTokenKind = (typeof agentTokenKinds)[number]

const purposes: Readonly<Record<AgentTokenKind, string>> = {
  agent: 'agent',
  config_file_service_registration: 'services in the files of',
  dns: 'DNS of',
}

/** Later runs of the command recognize the token by this text, so it is a data format. */
export const agentTokenDescription = (
  kind: AgentTokenKind,
  node: string,
  datacenter: string,
  command: 'acl agent-tokens' | 'join',
): string => `${purposes[kind]} ${node} in ${datacenter} (muster ${command})`

/** The descriptions that the token of a node can have. */
export const agentTokenDescriptions = (kind: AgentTokenKind, node: string, datacenter: string): readonly string[] =>
  (['join', 'acl agent-tokens'] as const).map(command => agentTokenDescription(kind, node, datacenter, command))

const description = new RegExp(
  `^(?:${Object.values(purposes).join('|')}) (.+) in [\\w-]+ \\(muster acl agent-tokens\\)$`,
)

/** Returns the node that `acl agent-tokens` created a token for, given the token's description. */
export const nodeOfAgentToken = (text: string): string | undefined => description.exec(text)?.[1]

/** Shared by all agents, so that one edit restricts what files may register. */
export const filesPolicy = {
  Name: 'config-file-services',
  Description: 'Lets agents register the services in their configuration files',
  Rules: 'service_prefix "" { policy = "write" }\n',
} as const
