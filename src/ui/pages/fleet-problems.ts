import type { FleetStatus, UnhealthyServer, AgentGroup, FleetProblem, ServiceStatus } from '../../model/fleet-status.js'
import { linkTo } from '../route.js'
import { texts } from '../texts.js'
import type { ProblemItem } from './problems.js'

const { overview } = texts

/**
 * Returns the rows of the overview for the status of the fleet.
 * @param shownInFull the node whose own problems the page lists with their causes
 */
export function fleetProblems(
  { Servers, Agents, Problems, Services }: FleetStatus,
  shownInFull: string | undefined,
): readonly ProblemItem[] {
  const failed = new Set(Agents.Unknown.flatMap(({ Code, Nodes }) => (Code === 'failed' ? Nodes : [])))
  return [
    ...Servers.Unhealthy.filter(({ Node }) => !failed.has(Node)).map(serverProblem),
    ...Agents.Unknown.map(unknownAgents),
    ...Problems.filter(({ Nodes }) => Nodes.some(node => node !== shownInFull)).map(reportedProblem),
    ...Services.Affected.map(serviceProblem),
  ]
}

const linkToNodes = (nodes: readonly string[]): string => linkTo(['nodes', ...(nodes.length === 1 ? nodes : [])])

const serverProblem = ({ Node, Status }: UnhealthyServer): ProblemItem => ({
  status: 'critical',
  title: overview.unhealthyServer,
  detail: `${Node}: ${Status.replace('-', ' ')}`,
  link: linkTo(['nodes']),
})

const unknownAgents = ({ Code, Message, Nodes, Since }: AgentGroup): ProblemItem => ({
  status: Code === 'failed' ? 'critical' : 'warning',
  title:
    Code === 'failed'
      ? overview.failed(Nodes)
      : overview.agents(Nodes) + (Code === 'silent' ? overview.silent(Nodes.length) : ''),
  detail: Code === 'failed' ? overview.failedHint : Code === 'silent' ? overview.silentHint : Message,
  since: Since,
  link: linkToNodes(Nodes),
})

const reportedProblem = ({ Severity, Message, Nodes, Since }: FleetProblem): ProblemItem => ({
  status: Severity === 'error' ? 'critical' : 'warning',
  title: Message,
  detail: overview.reportedBy(overview.agents(Nodes)),
  since: Since,
  // The list of nodes shows only the worst problem of each, so the link opens one node that has this problem.
  link: linkToNodes(Nodes.slice(0, 1)),
})

const serviceStates = { down: 'critical', degraded: 'warning', maintenance: 'maintenance' } as const

const serviceProblem = ({ Name, State, Message, Check }: ServiceStatus): ProblemItem => ({
  status: serviceStates[State],
  title: Message,
  detail: Check === undefined ? '' : `${texts.service.onNode(Check.Node)}: ${Check.Output || Check.CheckID}`,
  since: Check?.Since,
  link: linkTo(['services', Name], { check: Check && `${Check.Node}/${Check.CheckID}` }),
})
