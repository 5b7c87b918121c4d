import { useMemo } from 'preact/hooks'
import { withQuery } from '../api.js'
import { queryParam, datacenter, linkTo } from '../route.js'
import { useLive, type Live } from '../live/live.js'
import { LoadedData, Empty, EmptyResult } from '../components/loaded-data.js'
import { Rows } from '../components/rows.js'
import { matches, Search } from '../components/search.js'
import { HealthBar, healthStates, stateOf, StatusMark, worst } from '../components/status.js'
import { texts } from '../texts.js'
import type { HealthState, MemberJson, NodeDetailsJson } from '../types.js'
import { Members } from './members.js'

const { nodes: words } = texts

/** All catalog nodes, failing ones first, and the servers of all datacenters. */
export function Nodes() {
  const live = useLive<readonly NodeDetailsJson[]>(withQuery('/v1/internal/ui/nodes', { dc: datacenter.value }))
  return (
    <>
      <h1>{words.title}</h1>
      <div class="filters">
        <Search label={words.search} />
      </div>
      <LoadedData of={live}>{all => <NodeList all={all} of={live} />}</LoadedData>
      <Datacenters />
    </>
  )
}

function NodeList({ all, of }: { readonly all: readonly NodeDetailsJson[]; readonly of: Live<unknown> }) {
  const search = queryParam('q')
  const sorted = useMemo(
    () =>
      all
        .map(node => ({ node, status: nodeState(node) }))
        .sort(
          (a, b) =>
            healthStates.indexOf(a.status) - healthStates.indexOf(b.status) || (a.node.Node < b.node.Node ? -1 : 1),
        ),
    [all],
  )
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
      </p>
      {found.length === 0 ? (
        <Empty title={words.noMatch} />
      ) : (
        <Rows items={found} label={words.title} idOf={({ node }) => node.Node}>
          {({ node, status }) => <Row node={node} status={status} />}
        </Rows>
      )}
    </>
  )
}

/** The maintenance of one service does not hide the failure of another. */
function nodeState({ Checks }: NodeDetailsJson): HealthState {
  const failing = Checks.filter(({ Status }) => Status !== 'passing')
  const states = failing.map(({ ServiceID }) => worst(failing.filter(one => ['', ServiceID].includes(one.ServiceID))))
  return healthStates.find(state => states.includes(state)) ?? 'passing'
}

function Row({
  node: { Node, Address, Services, Checks },
  status,
}: {
  readonly node: NodeDetailsJson
  readonly status: HealthState
}) {
  const count = (state: HealthState): number => Checks.filter(one => stateOf(one) === state).length
  return (
    <a class="row node" href={linkTo(['nodes', Node])} data-row>
      <StatusMark status={status} iconOnly />
      <strong>{Node}</strong>
      <HealthBar noun="check" count={count} />
      <span class="count">{words.services(Services.length)}</span>
      <code>{Address}</code>
    </a>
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
