import type { FleetStatus } from '../../model/fleet-status.js'
import { texts } from '../texts.js'
import type { HealthState } from '../types.js'

/** Something that the overview reports about a node, and that the node's checks do not show. */
export interface NodeProblem {
  readonly status: Extract<HealthState, 'critical' | 'warning'>
  readonly text: string
}

/** Returns the problems of each node that has some, critical ones first. */
export function problemsByNode({
  Servers,
  Agents,
  Problems,
}: FleetStatus): ReadonlyMap<string, readonly NodeProblem[]> {
  const byNode = new Map<string, NodeProblem[]>()
  const add = (nodes: readonly string[], problem: NodeProblem): void => {
    for (const node of nodes) byNode.set(node, [...(byNode.get(node) ?? []), problem])
  }
  for (const { Nodes, Severity, Message } of Problems)
    add(Nodes, { status: Severity === 'error' ? 'critical' : 'warning', text: Message })
  // A failed server is also listed as a failed agent.
  for (const { Node, Status } of Servers.Unhealthy.filter(server => server.Status !== 'failed'))
    add([Node], { status: 'critical', text: texts.nodes.unhealthyServer(Status.replace('-', ' ')) })
  // A permission that the token lacks is no problem of the node.
  for (const { Nodes, Code, Message } of Agents.Unknown.filter(group => group.Code !== 'denied'))
    add(Nodes, { status: Code === 'failed' ? 'critical' : 'warning', text: texts.nodes.agentStatus(Message) })
  for (const problems of byNode.values())
    problems.sort((a, b) => Number(b.status === 'critical') - Number(a.status === 'critical'))
  return byNode
}

/** Returns the nodes whose problems the token may not read. */
export const deniedNodes = ({ Agents }: FleetStatus): ReadonlySet<string> =>
  new Set(Agents.Unknown.flatMap(({ Code, Nodes }) => (Code === 'denied' ? Nodes : [])))
