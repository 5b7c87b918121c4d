import type { TokenJson } from '../../model/api/acl.js'
import { agentIdentity } from '../api/agent-self.js'
import type { ApiClient } from '../api/client.js'
import { addedLine, createAgentToken, prepareAgentTokens, type AgentTokenSpec } from './agent-token-specs.js'
import { deleteObject, putObject } from './api.js'
import { aclCommandError } from './command-errors.js'
import { inheritance, previousTokens } from './previous-agent-tokens.js'

interface AgentTokensOptions {
  /** Create new tokens and delete the previous ones. */
  readonly replace: boolean
  /** Bind the tokens that are reused. Not the default, because other machines may have copies of them. */
  readonly bind: boolean
  /** Do not retain a limit to some services in the new tokens. */
  readonly allServices: boolean
}

/**
 * Returns a configuration file with the tokens of a node, and whether all its tokens are bound to it. It reuses the
 * tokens that the node already has, so that repeating a failed copy does not lock the agent out, and creates the
 * missing ones.
 * @param client has a management token
 */
export async function agentTokensFile(
  client: ApiClient,
  node: string,
  { replace, bind, allServices }: AgentTokensOptions,
): Promise<{ readonly file: string; readonly isBound: boolean; readonly notes: readonly string[] }> {
  const datacenter = client.datacenter || (await agentIdentity(client)).datacenter
  const binding = { BoundNode: node, BoundDatacenter: datacenter }
  const existing = await client.get<readonly TokenJson[]>('/v1/acl/tokens')
  const tokens: Partial<Record<AgentTokenSpec['kind'], string>> = {}
  const replaced: TokenJson[] = []
  const retained: TokenJson[] = []
  const reusesToken =
    !replace && previousTokens(existing, 'config_file_service_registration', { node, datacenter }).length > 0
  if (allServices && reusesToken) throw aclCommandError('-all-services applies only to new tokens', 'add -replace')
  const inherited = inheritance(existing, { node, datacenter }, allServices)
  const notes: string[] = []
  for (const spec of await prepareAgentTokens(client, node, datacenter, inherited)) {
    const previous = previousTokens(existing, spec.kind, { node, datacenter })
    if (replace) replaced.push(...previous)
    const [reused, ...clones] = replace ? [] : previous
    const token = reused ? await readToken(client, reused) : await createAgentToken(client, spec, binding)
    if (reused === undefined && spec.added.length > 0) notes.push(addedLine(spec))
    retained.push(token, ...clones)
    tokens[spec.kind] = token.SecretID
  }
  const unbound = retained.filter(token => token.BoundNode === undefined)
  if (bind)
    for (const token of unbound) await putObject(client, `/v1/acl/token/${token.AccessorID}`, { ...token, ...binding })
  for (const { AccessorID } of replaced) await deleteObject(client, `/v1/acl/token/${AccessorID}`)
  return {
    file: `${JSON.stringify({ acl: { tokens } }, undefined, 2)}\n`,
    isBound: bind || unbound.length === 0,
    notes,
  }
}

const readToken = (client: ApiClient, { AccessorID }: TokenJson): Promise<TokenJson> =>
  client.get<TokenJson>(`/v1/acl/token/${AccessorID}`)
