import { datacenter, linkTo } from '../address.js'
import { StatusMark } from '../components/status.js'
import { Ago } from '../components/time.js'
import { texts } from '../texts.js'
import type { Check, Configuration, Member, Source, Status } from '../types.js'
import { nodeOf, type ServerHealth } from './members.js'

const { overview } = texts

export interface Problem {
  readonly status: Status
  readonly title: string
  readonly more: string
  readonly since?: string | undefined
  readonly link: string
}

/** The datacenter state loaded so far. */
export interface ProblemSources {
  readonly hasLeader: boolean
  readonly config: Configuration | undefined
  readonly sources: readonly Source[]
  readonly agents: readonly Member[]
  readonly servers: readonly ServerHealth[]
  readonly checks: readonly Check[]
  readonly agentChecks: readonly Check[]
}

/** Returns all problems, critical ones first and then by breadth of impact. */
export function problemsOf({
  hasLeader,
  config,
  sources,
  agents,
  servers,
  checks,
  agentChecks,
}: ProblemSources): readonly Problem[] {
  const all = [
    ...(hasLeader ? [] : [noLeader()]),
    ...(config === undefined ? [] : configProblems(config)),
    ...sources.flatMap(sourceProblems),
    ...agents.filter(({ Status }) => Status === 4).map(member => memberProblem(member, agentChecks)),
    ...agents.filter(({ Absence }) => Absence?.Reason === 'silent').map(silentProblem),
    ...servers.filter(({ Healthy, SerfStatus }) => !Healthy && SerfStatus === 'alive').map(serverProblem),
    ...checks.map(checkProblem),
  ]
  return all.toSorted((a, b) => Number(b.status === 'critical') - Number(a.status === 'critical'))
}

/** Each problem links to its details. */
export function Problems({ problems }: { readonly problems: readonly Problem[] }) {
  return (
    <ul class="problems">
      {problems.map(({ status, title, more, since, link }) => (
        <li key={link + title + more} class={status}>
          <a href={link} data-row>
            <StatusMark status={status} quiet />
            <strong>{title}</strong>
            <span class="more">{more}</span>
            {since !== undefined && (
              <span class="since">
                <Ago at={since} />
              </span>
            )}
          </a>
        </li>
      ))}
    </ul>
  )
}

const noLeader = (): Problem => ({
  status: 'critical',
  title: overview.noLeader,
  more: overview.noLeaderHint,
  link: linkTo(['nodes']),
})

/** The failure time comes from the node's agent check. */
function memberProblem(member: Member, agentChecks: readonly Check[]): Problem {
  const node = nodeOf(member, datacenter.value !== '')
  return {
    status: 'critical',
    title: overview.memberFailed(node),
    more: overview.memberHint,
    since: agentChecks.find(({ Node }) => Node === node)?.StatusSince,
    link: linkTo(['nodes', node]),
  }
}

const silentProblem = ({ Name, Absence }: Member): Problem => ({
  status: 'warning',
  title: overview.memberSilent(Name),
  more: overview.silentHint,
  since: Absence?.Since,
  link: linkTo(['nodes', Name]),
})

const serverProblem = ({ Name }: ServerHealth): Problem => ({
  status: 'warning',
  title: overview.unhealthyServer(Name),
  more: '',
  link: linkTo(['nodes', Name]),
})

function checkProblem({ Node, CheckID, Name, Status, Output, ServiceName, ServiceID, StatusSince }: Check): Problem {
  const output = Output.split('\n', 1)[0] ?? ''
  const isNamed = Name !== '' && Name !== `Service '${ServiceName}' check`
  return {
    status: Status,
    title: ServiceName === '' ? Node : `${ServiceID} ${texts.service.onNode(Node)}`,
    more: isNamed ? `${Name}: ${output}` : output,
    since: StatusSince,
    link:
      ServiceName === ''
        ? linkTo(['nodes', Node], { check: CheckID })
        : linkTo(['services', ServiceName], { check: `${Node}/${CheckID}` }),
  }
}

/** An unreachable container engine, and containers whose labels are invalid. */
function sourceProblems({ Endpoint, Reachable, Error: error = '', UnreachableSince, Diagnostics }: Source) {
  const unreachable: Problem = {
    status: 'critical',
    title: overview.engineUnreachable(Endpoint),
    more: `${error}. ${overview.engineHint}`,
    since: UnreachableSince,
    link: linkTo(['files', 'settings'], { q: 'sources.docker' }),
  }
  const containers = Diagnostics.map(({ Origin, Severity, Text }): Problem => ({
    status: Severity === 'error' ? 'critical' : 'warning',
    title: Origin,
    more: Text,
    link: linkTo(['services']),
  }))
  return Reachable ? containers : [unreachable, ...containers]
}

/** Config diagnostics, such as invalid files and expiring certificates, and settings that require a restart. */
function configProblems({ Files, LastReload }: Configuration): readonly Problem[] {
  // A diagnostic may refer to a directory, which has no lines.
  const hasLines = (file: string): boolean => Files.some(({ Path }) => Path === file)
  return [
    ...LastReload.Diagnostics.map(({ Severity, File: file, Line: line, Message, Hint, Since }): Problem => ({
      status: Severity === 'error' ? 'critical' : 'warning',
      title: file === undefined ? Message : `${file}${line === undefined || !hasLines(file) ? '' : `:${line}`}`,
      more: [...(file === undefined ? [] : [Message]), ...(Hint === undefined ? [] : [Hint])].join(' - '),
      since: Since,
      link: linkTo(['files'], { file, line: line?.toString() }),
    })),
    ...LastReload.NeedsRestart.map(({ Key, Running, Written, Since }): Problem => ({
      status: 'warning',
      title: overview.waiting(Key),
      more: overview.waitingValues(JSON.stringify(Running), JSON.stringify(Written)),
      since: Since,
      link: linkTo(['files', 'settings'], { q: Key }),
    })),
  ]
}
