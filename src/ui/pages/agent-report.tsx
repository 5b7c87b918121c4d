import type { CheckJson } from '../../model/api/catalog.js'
import type { FleetStatus, AgentGroup } from '../../model/fleet-status.js'
import { withQuery } from '../api.js'
import { datacenter } from '../route.js'
import type { Live } from '../live/live.js'
import { Copyable } from '../components/copy.js'
import { StatusMark } from '../components/status.js'
import { StateAge } from '../components/time.js'
import { useData } from '../components/use-data.js'
import { texts } from '../texts.js'

const { agentReport: words } = texts

const refreshMs = 5000

/** Polls the reports of one agent, of the agents that have an instance of a service, or by default of all agents. */
export const useReports = (selection?: { readonly node: string } | { readonly service: string }): Live<FleetStatus> =>
  useData<FleetStatus>(withQuery('/v1/status/fleet', { ...selection, dc: datacenter.value }), '', refreshMs)

/** False for an external or a mirrored node. */
export const hasAgent = ({ Origin }: { readonly Origin?: string | undefined }, checks: readonly CheckJson[]): boolean =>
  Origin === undefined && checks.some(({ CheckID }) => CheckID === 'serfHealth')

/** A response can cover other nodes too: a name with `*` or `?` is a pattern. */
const ofNode = <Group extends Pick<AgentGroup, 'Nodes'>>(groups: readonly Group[], node: string): Group[] =>
  groups.filter(({ Nodes }) => Nodes.includes(node))

interface ReportProps {
  readonly reports: Live<FleetStatus>
  readonly node: string
}

/** Marks a collapsed instance whose agent reports problems. */
export function ProblemCount({ reports, node }: ReportProps) {
  const { length } = reports.state === 'ready' ? ofNode(reports.data.Problems, node) : []
  return length === 0 ? null : <span class="tag warning">{words.problemCount(length)}</span>
}

/** The revisions and problems that a node's agent reports, as rows of a description list. */
export function AgentReport({ reports, node }: ReportProps) {
  if (reports.state === 'loading') return null
  const revisions = reports.state === 'ready' ? ofNode(reports.data.Revisions, node) : []
  return (
    <>
      {revisions.map(({ Revision, Directory }) => (
        <>
          <dt>{words.revision}</dt>
          <dd>
            <code>{Revision}</code> <span class="faint">{words.inDirectory(Directory)}</span>
          </dd>
        </>
      ))}
      <dt>{words.problems}</dt>
      <dd class="reported">
        {reports.state === 'ready' ? (
          <ReportedProblems fleet={reports.data} node={node} />
        ) : (
          <p>{words.unavailable(reports.message)}</p>
        )}
      </dd>
    </>
  )
}

function ReportedProblems({ fleet, node }: { readonly fleet: FleetStatus; readonly node: string }) {
  const problems = ofNode(fleet.Problems, node)
  const [unknown] = ofNode(fleet.Agents.Unknown, node)
  if (problems.length === 0 && unknown === undefined)
    return <p>{fleet.Truncated ? words.truncated : fleet.Filtered ? words.noneReadable : words.none}</p>
  return (
    <>
      {unknown !== undefined && <p>{words.unknown(unknown.Message)}</p>}
      {problems.map(({ Severity, Message, Nodes, Since }) => (
        <p key={Message}>
          <StatusMark status={Severity === 'error' ? 'critical' : 'warning'} iconOnly /> <strong>{Message}</strong>{' '}
          {/* The time of a problem that several nodes have is the earliest among them. */}
          {Nodes.length === 1 && <StateAge since={Since} />}
        </p>
      ))}
      <p>
        {words.command(node)} <Copyable text="muster doctor" />
      </p>
    </>
  )
}
