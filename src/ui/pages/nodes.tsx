import { useMemo } from 'preact/hooks'
import type { MemberJson } from '../../model/api/agent.js'
import type { NodeDetailsJson } from '../../model/api/catalog.js'
import type { FleetStatus } from '../../model/fleet-status.js'
import { withQuery } from '../api.js'
import { queryParam, datacenter, linkTo } from '../route.js'
import { useLive, type Live } from '../live/live.js'
import { LoadedData, Empty, EmptyResult } from '../components/loaded-data.js'
import { Rows } from '../components/rows.js'
import { matches, Search } from '../components/search.js'
import { HealthBar, healthStates, stateOf, StatusMark, worst } from '../components/status.js'
import { texts } from '../texts.js'
import type { HealthState } from '../types.js'
import { useReports } from './agent-report.js'
import { Members } from './members.js'
import { deniedNodes, problemsByNode, type NodeProblem } from './node-problems.js'

const { nodes: words } = texts

interface NodeRow {
  readonly node: NodeDetailsJson
  /** The worst among its checks and problems. */
  readonly status: HealthState
  readonly problems: readonly NodeProblem[]
  /** Whether the token may not read its problems. */
  readonly isDenied: boolean
}

/** All catalog nodes, those with failing checks or problems first, and the servers of all datacenters. */
export function Nodes() {
  const live = useLive<readonly NodeDetailsJson[]>(withQuery('/v1/internal/ui/nodes', { dc: datacenter.value }))
  const reports = useReports()
  return (
    <>
      <h1>{words.title}</h1>
      <div class="filters">
        <Search label={words.search} />
      </div>
      <LoadedData of={live}>{all => <NodeList all={all} of={live} reports={reports} />}</LoadedData>
      <Datacenters />
    </>
  )
}

interface NodeListProps {
  readonly all: readonly NodeDetailsJson[]
  readonly of: Live<unknown>
  readonly reports: Live<FleetStatus>
}

function NodeList({ all, of, reports }: NodeListProps) {
  const search = queryParam('q')
  const fleet = reports.state === 'ready' ? reports.data : undefined
  const sorted = useMemo(() => sortedRows(all, fleet), [all, fleet])
  const caveat = caveatOf(reports)
  const found = sorted.filter(({ node }) => matches(search, node.Node, node.Address))
  if (all.length === 0) {
    return (
      <EmptyResult of={of} title={words.none}>
        <p>{words.noneDetail}</p>
      </EmptyResult>
    )
  }
  return (
    <>
      <p class="sum" role="status">
        {words.shown(found.length, all.length)}
        {caveat !== undefined && `; ${caveat}`}
      </p>
      {found.length === 0 ? (
        <Empty title={words.noMatch} />
      ) : (
        <Rows
          items={found}
          label={words.title}
          idOf={({ node }) => node.Node}
          nameOf={({ node }) => node.Node}
          besideNamePx={224}
        >
          {row => <Row {...row} />}
        </Rows>
      )}
    </>
  )
}

/** Returns why a node may have problems that its row does not show. */
function caveatOf(reports: Live<FleetStatus>): string | undefined {
  if (reports.state === 'loading') return words.problemsLoading
  if (reports.state === 'refused') return words.problemsUnavailable(reports.message)
  if (deniedNodes(reports.data).size > 0) return words.someProblemsDenied
  return reports.data.Truncated ? words.problemsTruncated : undefined
}

function sortedRows(nodes: readonly NodeDetailsJson[], fleet: FleetStatus | undefined): readonly NodeRow[] {
  const byNode = fleet && problemsByNode(fleet)
  const denied = fleet && deniedNodes(fleet)
  const rows = nodes.map(node => {
    const problems = byNode?.get(node.Node) ?? []
    return { node, status: nodeState(node, problems), problems, isDenied: denied?.has(node.Node) === true }
  })
  return rows.sort(
    (a, b) => healthStates.indexOf(a.status) - healthStates.indexOf(b.status) || (a.node.Node < b.node.Node ? -1 : 1),
  )
}

/** The maintenance of one service does not hide the failure of another. */
function nodeState({ Checks }: NodeDetailsJson, problems: readonly NodeProblem[]): HealthState {
  const failing = Checks.filter(({ Status }) => Status !== 'passing')
  const states = failing.map(({ ServiceID }) => worst(failing.filter(one => ['', ServiceID].includes(one.ServiceID))))
  return (
    healthStates.find(state => states.includes(state) || problems.some(({ status }) => status === state)) ?? 'passing'
  )
}

function Row({ node: { Node, Address, Services, Checks }, status, problems, isDenied }: NodeRow) {
  const count = (state: HealthState): number => Checks.filter(one => stateOf(one) === state).length
  return (
    <a class="row node" href={linkTo(['nodes', Node])} data-row>
      <StatusMark status={status} iconOnly />
      <strong class="wraps">{Node}</strong>
      <HealthBar noun="check" count={count} />
      <span class="count">{words.services(Services.length)}</span>
      <code>{Address}</code>
      <FirstProblem problems={problems} />
      {problems.length === 0 && isDenied && <span class="problem faint">{words.problemsDenied}</span>}
    </a>
  )
}

/** In a narrow window, the directory of a file would leave no room for what is wrong with it. */
const withoutDirectory = (text: string): string => text.replace(/^\/\S*\//, '')

function FirstProblem({ problems }: Pick<NodeRow, 'problems'>) {
  const [first] = problems
  if (first === undefined) return null
  return (
    <span class="problem" title={problems.map(({ text }) => text).join('\n')}>
      <span class={`tag ${first.status}`}>{words.problems(problems.length)}</span> {withoutDirectory(first.text)}
    </span>
  )
}

/** Renders nothing if there is only one datacenter. */
function Datacenters() {
  const members = useLive<readonly MemberJson[]>('/v1/agent/members?wan=1')
  if (members.state !== 'ready' || new Set(members.data.map(({ Tags }) => Tags.dc)).size < 2) return null
  return (
    <section aria-labelledby="wan">
      <h2 id="wan">{words.wanMembers}</h2>
      <Members members={members.data} leader="" servers={[]} isWan />
    </section>
  )
}
