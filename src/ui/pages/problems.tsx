import type { AgentProblemJson } from '../../model/api/agent.js'
import type { CheckJson } from '../../model/api/catalog.js'
import { linkTo } from '../route.js'
import { healthStates, stateOf, StatusMark } from '../components/status.js'
import { StateAge } from '../components/time.js'
import { texts } from '../texts.js'

const { overview } = texts

export interface ProblemItem {
  readonly status: string
  readonly title: string
  readonly detail: string
  /** A problem that has one is shown in full. */
  readonly remedy?: string
  readonly since?: string | undefined
  readonly link: string
}

/** The datacenter state loaded so far. */
export interface ProblemSources {
  readonly hasLeader: boolean
  readonly ofAgent: readonly AgentProblemJson[]
  readonly ofFleet: readonly ProblemItem[]
  readonly checks: readonly CheckJson[]
}

/** Returns all problems, critical ones first and then by breadth of impact. */
export function problemsOf({ hasLeader, ofAgent, ofFleet, checks }: ProblemSources): readonly ProblemItem[] {
  const all = [
    ...(hasLeader || ofAgent.some(({ Code }) => ['no-leader', 'no-servers'].includes(Code)) ? [] : [noLeader()]),
    // Denied syncs have a notice of their own, with a command to copy.
    ...ofAgent.filter(({ Code }) => !/^sync-.*denied$/.test(Code)).map(agentProblem),
    ...ofFleet,
    ...checks.map(checkProblem),
  ]
  const rank = ({ status }: ProblemItem): number => healthStates.findIndex(state => state === status)
  return all.toSorted((a, b) => rank(a) - rank(b))
}

/** Each problem links to its details. */
export function Problems({ problems }: { readonly problems: readonly ProblemItem[] }) {
  return (
    <ul class="problems">
      {problems.map(({ status, title, detail, remedy, since, link }) => (
        <li key={link + title + detail} class={status}>
          <a href={link} class={remedy === undefined ? undefined : 'in-full'} data-row>
            <StatusMark status={status} iconOnly />
            <strong>{title}</strong>
            <span class="more">
              {detail}
              {remedy !== undefined && <span class="remedy">{remedy}</span>}
            </span>
            <StateAge since={since} />
          </a>
        </li>
      ))}
    </ul>
  )
}

const noLeader = (): ProblemItem => ({
  status: 'critical',
  title: overview.noLeader,
  detail: overview.noLeaderHint,
  link: linkTo(['nodes']),
})

function checkProblem({
  Node,
  CheckID,
  Name,
  Status,
  Output,
  Notes,
  ServiceName,
  ServiceID,
  StatusSince,
}: CheckJson): ProblemItem {
  const status = stateOf({ CheckID, Status })
  const output = (status === 'maintenance' ? Notes : Output).split('\n', 1)[0] ?? ''
  const isNamed = Name !== '' && Name !== `Service '${ServiceName}' check`
  return {
    status,
    title: ServiceName === '' ? Node : `${ServiceID} ${texts.service.onNode(Node)}`,
    detail: isNamed ? `${Name}: ${output}` : output,
    since: StatusSince,
    link:
      ServiceName === ''
        ? linkTo(['nodes', Node], { check: CheckID })
        : linkTo(['services', ServiceName], { instance: `${Node}/${ServiceID}`, check: `${Node}/${CheckID}` }),
  }
}

function agentProblem(problem: AgentProblemJson): ProblemItem {
  const { Code, Severity, Subject, Cause, Remedy, Since } = problem
  return {
    status: Severity === 'error' ? 'critical' : 'warning',
    title: overview.problemTitles[Code]?.(Subject) ?? Subject,
    detail: Cause,
    remedy: Remedy,
    since: Since,
    link: detailsOf(problem),
  }
}

function detailsOf({ Code, Subject, File: file, Line: line }: AgentProblemJson): string {
  if (Code === 'dns-serving-critical')
    return linkTo(Subject.includes('.service.') ? ['services'] : ['services', Subject])
  if (/^(config|declared)-/.test(Code)) return linkTo(['files'], { file, line: line?.toString() })
  if (Code.startsWith('template-')) return linkTo(['templates'])
  if (Code.startsWith('certificate-')) return linkTo(['files', 'settings'], { q: Subject })
  if (Code === 'restart-required') return linkTo(['files', 'settings'], { q: Subject })
  if (Code === 'source-unreachable') return linkTo(['files', 'settings'], { q: 'sources.docker' })
  return linkTo([Code.startsWith('source-') ? 'services' : 'nodes'])
}
