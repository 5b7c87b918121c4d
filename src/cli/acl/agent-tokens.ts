import { unexpected, warningOf } from '../../api-client/response.js'
import { errorMessage } from '../../lib/errors.js'
import { filesPolicy } from '../../model/acl/agent-token-names.js'
import type { TokenJson } from '../../model/api/acl.js'
import { agentIdentity } from '../api/agent-self.js'
import type { ApiClient } from '../api/client.js'
import { addedLine, createAgentToken, prepareAgentTokens, type AgentTokenSpec } from './agent-token-specs.js'
import { inheritance, previousTokens } from './previous-agent-tokens.js'

/** Output lines for each token, and whether the agent got all its tokens and the replaced ones were deleted. */
export interface ProvisionedTokens {
  readonly lines: readonly string[]
  readonly isComplete: boolean
}

/**
 * Creates the tokens that an agent needs under a default policy of deny, sets them on the agent, and deletes those
 * that its enrollment or an earlier run created.
 * @param client has a management token
 * @param allServices lifts a limit to some services, which is otherwise retained
 */
export async function provisionAgentTokens(client: ApiClient, allServices = false): Promise<ProvisionedTokens> {
  const agent = await agentIdentity(client)
  const { node, datacenter } = agent
  const existing = await client.get<readonly TokenJson[]>('/v1/acl/tokens')
  const lines = [`Tokens that the agent ${node} now uses itself, and retains across restarts:`]
  let isComplete = true
  const warnings = new Set<string>()
  const replaced: TokenJson[] = []
  const binding = { BoundNode: node, BoundDatacenter: datacenter }
  const previous = inheritance(existing, agent, allServices)
  for (const spec of await prepareAgentTokens(client, node, datacenter, previous)) {
    const token = await createAgentToken(client, spec, binding)
    const { line, isSet, warning } = await provisionToken(client, spec, token)
    lines.push(line)
    if (isSet && spec.added.length > 0) lines.push(`      ${addedLine(spec)}`)
    isComplete &&= isSet
    if (warning !== undefined) warnings.add(warning)
    if (isSet) replaced.push(...previousTokens(existing, spec.kind, agent))
  }
  for (const warning of warnings) lines.push(`   Warning: ${warning}`)
  for (const { AccessorID, Description } of replaced) {
    const response = await client.request('DELETE', `/v1/acl/token/${AccessorID}`)
    isComplete &&= response.status === 200
    lines.push(
      response.status === 200
        ? `   Deleted the replaced token ${AccessorID} (${Description})`
        : `   The replaced token ${AccessorID} is still valid: ${errorMessage(unexpected(response))}`,
    )
  }
  lines.push(
    '',
    previous.limit === undefined
      ? `To restrict what files may register:  muster acl policy update -name ${filesPolicy.Name} -rules ...`
      : 'To lift the limit on what its files may register, repeat this command with -all-services.',
  )
  return { lines, isComplete }
}

/** The outcome for one token: its output line and any warning from the agent. */
interface ProvisionResult {
  readonly line: string
  readonly isSet: boolean
  readonly warning?: string
}

/**
 * Sets and persists an agent token. An empty secret clears it.
 * @returns the agent's warning, if any; for example, token persistence may be disabled
 */
export async function setAgentToken(client: ApiClient, kind: string, secret: string): Promise<string | undefined> {
  return warningOf(await client.put(`/v1/agent/token/${kind}`, secret === '' ? {} : { keep: '' }, { Token: secret }))
}

async function provisionToken(client: ApiClient, spec: AgentTokenSpec, token: TokenJson): Promise<ProvisionResult> {
  const { kind, summary } = spec
  const line = `   ${kind.padEnd(33)} ${token.AccessorID}  ${summary}`
  try {
    const warning = await setAgentToken(client, kind, token.SecretID)
    return { line, isSet: true, ...(warning !== undefined && { warning }) }
  } catch (error) {
    // Delete the token, since its secret is never shown.
    await client.request('DELETE', `/v1/acl/token/${token.AccessorID}`)
    return { line: `   ${kind.padEnd(33)} not set, token deleted: ${errorMessage(error)}`, isSet: false }
  }
}
