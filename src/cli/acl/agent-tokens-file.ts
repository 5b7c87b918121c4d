import { unexpected, type ApiClient } from '../api/client.js'
import { agentIdentity, createAgentToken, prepareAgentTokens, type AgentTokenSpec } from './agent-token-specs.js'
import type { ApiToken } from './objects.js'

/**
 * Returns a configuration file with the tokens of a node. It reuses the tokens that the node already has, so that
 * repeating a failed copy does not lock the agent out, and creates the missing ones.
 * @param client has a management token
 * @param replace whether to create new tokens and delete the previous ones
 */
export async function agentTokensFile(client: ApiClient, node: string, replace: boolean): Promise<string> {
  const datacenter = client.datacenter || (await agentIdentity(client)).datacenter
  const existing = await client.get<readonly ApiToken[]>('/v1/acl/tokens')
  const tokens: Partial<Record<AgentTokenSpec['kind'], string>> = {}
  const replaced: ApiToken[] = []
  for (const spec of await prepareAgentTokens(client, node, datacenter)) {
    const previous = existing.filter(token => token.Description === spec.description)
    if (replace) replaced.push(...previous)
    const reused = replace ? undefined : previous[0]
    const token = reused
      ? await client.get<ApiToken>(`/v1/acl/token/${reused.AccessorID}`)
      : await createAgentToken(client, spec)
    tokens[spec.kind] = token.SecretID
  }
  for (const { AccessorID } of replaced) {
    const response = await client.request('DELETE', `/v1/acl/token/${AccessorID}`)
    if (response.status !== 200) throw unexpected(response)
  }
  return `${JSON.stringify({ acl: { tokens } }, undefined, 2)}\n`
}
