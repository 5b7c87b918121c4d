import { count } from '../../lib/text/count.js'
import { printable } from '../../lib/text/printable.js'
import { shortAge } from '../../lib/time/short-age.js'
import type { AgentGroup, FleetProblem, FleetStatus, RevisionStatus, ServiceStatus } from '../../model/fleet-status.js'
import { painter, type Style } from '../output/style.js'
import { table } from '../output/table.js'
import { wrap } from '../output/wrap.js'
import { sectionStyles } from './section-styles.js'

const maxRows = 20
const maxNames = 2
const labelWidth = 10

/**
 * Formats the status as labelled sections. `width` is that of the terminal, if there is one. A narrowed status omits
 * the servers and the backups.
 */
export function statusLines(status: FleetStatus, width = Infinity, isNarrowed = false, paint = painter(false)): string {
  const { Summary, Agents, Revisions, Unmet, Unverified, Problems, Services, Time } = status
  const room = Math.max(30, width - labelWidth)
  const styles = sectionStyles(status)
  const sentence = (style: Style | undefined, text: string): readonly string[] =>
    wrap(printable(text), room).map(line => paint(style, line))
  const more = (all: number): readonly string[] =>
    all > maxRows ? [`and ${all - maxRows} more; see -format=json`] : []
  const rows = (groups: readonly AgentGroup[]): readonly string[] => {
    // Without this row, the count of the others would seem complete.
    const isTruncation = ({ Code }: AgentGroup): boolean => Code === 'report-truncated'
    const reported = groups.filter(one => !isTruncation(one))
    const cells = [...reported.slice(0, maxRows), ...groups.filter(isTruncation)].map(({ Nodes, Message, Since }) => [
      nodesText(Nodes),
      Since === undefined ? Message : `${Message}, since ${shortAge(Since, Time)}`,
    ])
    const lines = table(cells, { width: width === Infinity ? undefined : room - 2 })
      .split('\n')
      .slice(0, -1)
    return [...lines, ...more(reported.length)].map(line => `  ${line}`)
  }
  const left = Agents.Left.length === 0 ? [] : [{ Code: 'left', Nodes: Agents.Left, Message: 'left the cluster' }]
  const inFiles = Problems.filter(({ AffectsFiles }) => AffectsFiles)
  const others = Problems.filter(({ AffectsFiles }) => !AffectsFiles)
  const services = Services.Affected.slice(0, maxRows).flatMap(service =>
    sentence(service.State === 'down' ? 'red' : 'yellow', serviceText(service)),
  )
  const isBehind = ({ Code }: AgentGroup): boolean => Code === 'revision' && Summary.Revision !== undefined
  const behind = Unmet.filter(isBehind)
  const unmet = Unmet.filter(one => !isBehind(one))
  const revisions = behind.length > 0 || Revisions.length === 1 ? behind : Revisions.map(revisionGroup)
  const sections = {
    Revision:
      Summary.Revision === undefined ? [] : [...sentence(styles.Revision, Summary.Revision), ...rows(revisions)],
    Unmet: [...unmet.slice(0, maxRows).flatMap(group => sentence('red', groupText(group))), ...more(unmet.length)],
    Unverified:
      Unverified.length === 0
        ? []
        : [paint('yellow', 'a deployment may have broken these unnoticed:'), ...rows(Unverified)],
    Servers: isNarrowed ? [] : sentence(styles.Servers, Summary.Servers),
    Agents: [...sentence(styles.Agents, Summary.Agents), ...rows([...Agents.Unknown, ...left])],
    Files: [...sentence(styles.Files, Summary.Files + (inFiles.length > 0 ? ':' : '')), ...rows(inFiles)],
    Problems:
      others.length === 0 ? [] : [paint(styles.Problems, problemsText(others)), ...rows(others.map(withSeverity))],
    Services: [
      ...(services.length === 0 ? sentence(styles.Services, Summary.Services) : services),
      ...more(Services.Down + Services.Degraded + Services.Maintenance),
    ],
    Backups: isNarrowed ? [] : sentence(undefined, Summary.Backups),
  }
  return Object.entries(sections)
    .flatMap(([label, lines]) =>
      lines.map((line, at) => `${(at === 0 ? `${label} ` : '').padEnd(labelWidth)}${line}\n`),
    )
    .join('')
}

/** One line that says why a status is not ok. */
export function firstObstacle({ Summary, Agents, Unmet, Problems, Services, Servers }: FleetStatus): string {
  const problems = Problems.filter(({ AffectsFiles, Severity }) => AffectsFiles || Severity === 'error')
  const [first = 'the token may not read the agents or their services'] = [
    ...[...Unmet, ...Agents.Unknown, ...problems].map(groupText),
    ...Services.Affected.filter(({ State }) => State === 'down').map(serviceText),
    ...(Servers.Unhealthy.length > 0 ? [`of the servers, ${Summary.Servers}`] : []),
  ]
  return printable(
    Unmet[0]?.Code === 'revision' && Summary.Revision !== undefined ? `${first} (${Summary.Revision})` : first,
  )
}

/** The problems of files that no amount of waiting ends. */
const lastingCodes = [
  'config-error',
  'config-warning',
  'config-overridden',
  'restart-required',
  'sync-denied',
  'template-failed',
  'declared-rejected',
  'declared-unreadable',
  'acl-unapplied',
]

/** One line for each obstacle that needs a fix. */
export function lastingObstacles({ Unmet, Problems, Agents }: FleetStatus): readonly string[] {
  const hasUnmetWatch = Unmet.some(({ Code }) => Code === 'watch')
  const problems = Problems.filter(
    ({ AffectsFiles, Code }) =>
      (AffectsFiles && lastingCodes.includes(Code)) || (Code === 'watch-failed' && hasUnmetWatch),
  )
  const unknown = Agents.Unknown.filter(({ Code }) => ['denied', 'node-denied'].includes(Code))
  return [...problems, ...unknown].map(group => printable(groupText(group)))
}

export const groupText = ({ Nodes, Message }: AgentGroup): string =>
  Nodes.length === 0 ? Message : `${nodesText(Nodes)}: ${Message}`

const revisionGroup = ({ Revision, Directory, Nodes }: RevisionStatus): AgentGroup => ({
  Code: 'revision',
  Message: `${Revision} in ${Directory}`,
  Nodes,
})

function nodesText(nodes: readonly string[]): string {
  const names = nodes.slice(0, maxNames).join(', ')
  return nodes.length === 1 ? names : `${nodes.length} agents (${names}${nodes.length > maxNames ? ', ...' : ''})`
}

const problemsText = (problems: readonly FleetProblem[]): string =>
  `on ${count(new Set(problems.flatMap(({ Nodes }) => Nodes)).size, 'agent')}:`

const withSeverity = (problem: FleetProblem): AgentGroup => ({
  ...problem,
  Message: `${problem.Severity}: ${problem.Message}`,
})

const serviceText = ({ State, Message, Check }: ServiceStatus): string =>
  State === 'maintenance' && Check !== undefined ? `${Message}: ${Check.Output}` : Message
