import { errorMessage } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import { serfHealthCheckId } from '../../model/catalog/health.js'
import type { AgentGroup, FleetProblem, FleetStatus, RevisionStatus } from '../../model/fleet-status.js'
import type { ApiClient } from '../api/client.js'
import { requestStatus } from '../status/request.js'
import type { Facts, InstanceFacts } from './facts.js'

/** What an agent has reported to the servers. The cause of a problem stays on its machine. */
export interface AgentReport {
  readonly Revisions: readonly Omit<RevisionStatus, 'Nodes'>[]
  readonly Problems: readonly Pick<FleetProblem, 'Code' | 'Severity' | 'Message'>[]
  /** Why the agent may have other problems. */
  readonly Unknown?: string
}

/** The explanation must not wait for servers that are down. */
const timeoutMs = 2000
/** More names could exceed the limit for a URL, or for patterns. */
const maxNamedNodes = 32

/** An instance that only this agent knows has no check of its node. */
const hasAgent = ({ checks, service, declared }: InstanceFacts): boolean =>
  service === declared || checks.some(({ CheckID }) => CheckID === serfHealthCheckId)

/** Returns the reports of the instances' agents by node, with one request. Never throws. */
export async function readAgentReports(
  client: ApiClient,
  { instances, service, verdict }: Facts,
): Promise<ReadonlyMap<string, AgentReport>> {
  const nodes = [...new Set(instances.filter(hasAgent).map(({ node }) => node))].filter(node => node !== '')
  if (nodes.length === 0) return new Map()
  // Names are preferred, because `service` does not select an agent whose instance is not in the catalog.
  const selection = nodes.length <= maxNamedNodes ? { node: nodes } : { service }
  const query = { ...selection, dc: verdict.Datacenter || undefined }
  const timeout = AbortSignal.timeout(timeoutMs)
  try {
    const status = await requestStatus(client, query, timeout)
    return new Map(nodes.map(node => [node, reportOf(status, node)]))
  } catch (error) {
    const Unknown = timeout.aborted ? 'the servers did not respond in time' : errorMessage(error)
    return new Map(nodes.map(node => [node, { Revisions: [], Problems: [], Unknown }]))
  }
}

/** The message is either a status, such as `failed`, or starts with `unknown, because`. */
const reasonText = ({ Message }: AgentGroup): string =>
  /^unknown, because (.*)/.exec(Message)?.[1] ?? `agent status: ${Message}`

/** A response can cover other nodes too: a name with `*` or `?` is a pattern. */
function reportOf({ Agents, Problems, Revisions, Truncated }: FleetStatus, node: string): AgentReport {
  const isOfNode = ({ Nodes }: Pick<AgentGroup, 'Nodes'>): boolean => Nodes.some(name => sameName(name, node))
  const problems = Problems.filter(isOfNode).map(({ Code, Severity, Message }) => ({ Code, Severity, Message }))
  const [reason] = Agents.Unknown.filter(isOfNode).map(reasonText)
  const Unknown = reason ?? (Truncated && problems.length === 0 ? 'there are too many to list' : undefined)
  return {
    Revisions: Revisions.filter(isOfNode).map(({ Revision, Directory }) => ({ Revision, Directory })),
    Problems: problems,
    ...(Unknown !== undefined && { Unknown }),
  }
}
