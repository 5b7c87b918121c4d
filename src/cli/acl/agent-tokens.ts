import { errorMessage } from '../../lib/errors.js'
import { unmarkedAgentTokens } from '../../compat/unmarked-agent-tokens.js'
import { unexpected, type Client } from '../api/client.js'
import type { Links, Token } from './objects.js'

/** The part of `/v1/agent/self` that is used here. */
interface Self {
  readonly Config: { readonly NodeName: string; readonly Datacenter: string }
}

/** Shared by all agents, so that one edit restricts what files may register. */
const filesPolicy = {
  Name: 'config-file-services',
  Description: 'Lets agents register the services in their configuration files',
  Rules: 'service_prefix "" { policy = "write" }\n',
}

interface AgentTokenSpec {
  /** The token's name in the agent API. */
  readonly kind: 'agent' | 'config_file_service_registration' | 'dns'
  readonly description: string
  readonly rights: Links
  /** Human-readable summary of its permissions. */
  readonly may: string
}

/** Output lines for each token, and whether the agent received all the tokens it needs. */
export interface ProvisionedTokens {
  readonly lines: readonly string[]
  readonly isComplete: boolean
}

/**
 * Creates the tokens that an agent needs under a default policy of deny, sets them on the agent, and deletes those
 * that an earlier run created for it.
 * @param client has a management token
 */
export async function provisionAgentTokens(client: Client): Promise<ProvisionedTokens> {
  const { NodeName: node, Datacenter: datacenter } = (await client.get<Self>('/v1/agent/self')).Config
  const existing = await client.get<readonly Token[]>('/v1/acl/tokens')
  const unmarked = await unmarkedAgentTokens(existing, node, () => client.get('/v1/catalog/datacenters'))
  await createFilesPolicy(client)
  const lines = [`Tokens that the agent ${node} now uses itself, after a restart too:`]
  let isComplete = true
  const warnings = new Set<string>()
  const replaced: Token[] = []
  for (const one of agentTokenSpecs(node, datacenter)) {
    const { line, isGiven, warning } = await provisionToken(client, one)
    lines.push(line)
    isComplete &&= isGiven
    if (warning !== undefined) warnings.add(warning)
    if (isGiven)
      replaced.push(...existing.filter(token => token.Description === one.description), ...unmarked[one.kind])
  }
  for (const warning of warnings) lines.push(`   Warning: ${warning}`)
  for (const token of replaced) lines.push(await deleteReplaced(client, token))
  lines.push('', `To restrict what files may register:  muster acl policy update -name ${filesPolicy.Name} -rules ...`)
  return { lines, isComplete }
}

/** An existing policy keeps its rules. */
async function createFilesPolicy(client: Client): Promise<void> {
  if ((await client.request('GET', `/v1/acl/policy/name/${filesPolicy.Name}`)).status === 200) return
  const response = await client.request('PUT', '/v1/acl/policy', {}, Buffer.from(JSON.stringify(filesPolicy)))
  // A concurrent run for another agent may have created it.
  if (response.status !== 200 && !response.body.includes('already exists')) throw unexpected(response)
}

async function deleteReplaced(client: Client, { AccessorID, Description }: Token): Promise<string> {
  const response = await client.request('DELETE', `/v1/acl/token/${AccessorID}`)
  return response.status === 200
    ? `   Deleted the replaced token ${AccessorID} (${Description})`
    : `   Warning: the replaced token ${AccessorID} is still valid: ${errorMessage(unexpected(response))}`
}

function agentTokenSpecs(node: string, datacenter: string): readonly AgentTokenSpec[] {
  // A later run finds the tokens to delete by this description.
  const describe = (purpose: string): string => `${purpose} ${node} in ${datacenter} (muster acl agent-tokens)`
  return [
    {
      kind: 'agent',
      description: describe('agent'),
      rights: { NodeIdentities: [{ NodeName: node, Datacenter: datacenter }] },
      may: `registers the node ${node}, sees services`,
    },
    {
      kind: 'config_file_service_registration',
      description: describe('services in the files of'),
      rights: { Policies: [{ Name: filesPolicy.Name }] },
      may: `registers the services in its files, by the policy ${filesPolicy.Name}`,
    },
    {
      kind: 'dns',
      description: describe('DNS of'),
      rights: { TemplatedPolicies: [{ TemplateName: 'builtin/dns' }] },
      may: 'sees all services, nodes and prepared queries',
    },
  ]
}

/** The outcome for one token: its output line and any warning from the agent. */
interface ProvisionResult {
  readonly line: string
  readonly isGiven: boolean
  readonly warning?: string
}

/**
 * Sets and persists an agent token. An empty secret clears it.
 * @returns the agent's warning, if any; for example, token persistence may be disabled
 */
export async function setAgentToken(client: Client, kind: string, secret: string): Promise<string | undefined> {
  const { headers } = await client.put(`/v1/agent/token/${kind}`, secret === '' ? {} : { keep: '' }, { Token: secret })
  const warning = headers['x-muster-warning']
  return typeof warning === 'string' ? warning : undefined
}

async function provisionToken(
  client: Client,
  { kind, description, rights, may }: AgentTokenSpec,
): Promise<ProvisionResult> {
  const response = await client.put('/v1/acl/token', {}, { Description: description, ...rights })
  const token = JSON.parse(response.body) as Token
  const line = `   ${kind.padEnd(33)} ${token.AccessorID}  ${may}`
  try {
    const warning = await setAgentToken(client, kind, token.SecretID)
    return { line, isGiven: true, ...(warning !== undefined && { warning }) }
  } catch (error) {
    // Delete the token, since its secret is never shown.
    await client.request('DELETE', `/v1/acl/token/${token.AccessorID}`)
    return { line: `   ${kind.padEnd(33)} not set, token deleted: ${errorMessage(error)}`, isGiven: false }
  }
}
