import { createHash } from 'node:crypto'
import { unexpected } from '../../api-client/response.js'
import { agentTokenDescription, filesPolicy, type AgentTokenKind } from '../../model/acl/agent-token-names.js'
import { isIdentityName } from '../../model/acl/identity-names.js'
import type { LinksJson, PolicyJson, TokenJson } from '../../model/api/acl.js'
import type { ApiClient } from '../api/client.js'
import { withAddedLinks } from './added-links.js'
import { putObject } from './api.js'
import { meansNameTaken } from '../../model/api/error-texts.js'

/** One of the tokens that an agent needs under a default policy of deny. */
export interface AgentTokenSpec {
  readonly kind: AgentTokenKind
  /** Identifies the token in later runs. */
  readonly description: string
  readonly links: LinksJson
  /** Human-readable summary of its permissions. */
  readonly summary: string
  /** Describes the links that it takes over from the token that it replaces. */
  readonly added: readonly string[]
}

export interface PreviousTokens {
  /** The permissions of the token for the files, in place of the shared policy. */
  readonly limit: LinksJson | undefined
  readonly replaced: (kind: AgentTokenKind) => LinksJson | undefined
}

type PolicySpec = Pick<PolicyJson, 'Name' | 'Description' | 'Rules' | 'Datacenters'>

/** Returns the tokens that a node needs, after creating the policies that they link to. */
export async function prepareAgentTokens(
  client: ApiClient,
  node: string,
  datacenter: string,
  { limit, replaced }: Partial<PreviousTokens> = {},
): Promise<readonly AgentTokenSpec[]> {
  const nodePolicySpec = isIdentityName(node) ? undefined : nodePolicy(node, datacenter)
  await ensurePolicy(client, filesPolicy)
  if (nodePolicySpec) await ensurePolicy(client, nodePolicySpec)
  const describe = (kind: AgentTokenKind): string => agentTokenDescription(kind, node, datacenter, 'acl agent-tokens')
  const usual: readonly Omit<AgentTokenSpec, 'added'>[] = [
    {
      kind: 'agent',
      description: describe('agent'),
      links: nodePolicySpec
        ? { Policies: [{ Name: nodePolicySpec.Name }] }
        : { NodeIdentities: [{ NodeName: node, Datacenter: datacenter }] },
      summary: `registers the node ${node}, sees services`,
    },
    {
      kind: 'config_file_service_registration',
      description: describe('config_file_service_registration'),
      links: limit ?? { Policies: [{ Name: filesPolicy.Name }] },
      summary: `registers the services in its files, ${limit ? describeLimit(limit) : `by the policy ${filesPolicy.Name}`}`,
    },
    {
      kind: 'dns',
      description: describe('dns'),
      links: { TemplatedPolicies: [{ TemplateName: 'builtin/dns' }] },
      summary: 'sees all services, nodes and prepared queries',
    },
  ]
  return usual.map(spec => ({ ...spec, ...withAddedLinks(spec.links, replaced?.(spec.kind)) }))
}

export const addedLine = ({ kind, added }: AgentTokenSpec): string =>
  `The new ${kind} token retains what was added to the previous one: ${added.join(', ')}`

function describeLimit({ ServiceIdentities }: LinksJson): string {
  const names = (ServiceIdentities ?? []).map(({ ServiceName }) => ServiceName)
  return `limited as before${names.length === 0 ? '' : ` to ${names.join(', ')}`}`
}

/** The fields of a token that bind it to a node. */
export type ApiBinding = Required<Pick<TokenJson, 'BoundNode' | 'BoundDatacenter'>>

/** Creates a token that is bound to a node. */
export const createAgentToken = (
  client: ApiClient,
  { description, links }: AgentTokenSpec,
  binding: ApiBinding,
): Promise<TokenJson> => putObject(client, '/v1/acl/token', { Description: description, ...links, ...binding })

export const unboundWarning = (node: string): string =>
  `the tokens of ${node} are not bound to it, so they can change the services of other nodes. `
  + `To bind them, run: muster acl agent-tokens -node=${node} -bind`

/** Returns a policy equivalent to a node identity, for a name that identities reject, such as one with dots. */
function nodePolicy(node: string, datacenter: string): PolicySpec {
  // Policy names allow few characters, so the digest keeps those of similar nodes apart.
  const digest = createHash('sha256').update(`${datacenter}/${node}`).digest('hex').slice(0, 16)
  return {
    Name: `node-${node.replaceAll(/[^\w-]/g, '-').slice(0, 100)}-${digest}`,
    Description: `Lets the agent ${node} register its node`,
    Rules: `node ${JSON.stringify(node)} { policy = "write" }\nservice_prefix "" { policy = "read" }\n`,
    Datacenters: [datacenter],
  }
}

/** An existing policy keeps its rules. */
async function ensurePolicy(client: ApiClient, policy: PolicySpec): Promise<void> {
  if ((await client.request('GET', `/v1/acl/policy/name/${policy.Name}`)).status === 200) return
  const response = await client.request('PUT', '/v1/acl/policy', {}, Buffer.from(JSON.stringify(policy)))
  // A concurrent run for another agent may have created it.
  if (response.status !== 200 && !meansNameTaken(response.body)) throw unexpected(response)
}
