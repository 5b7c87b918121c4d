import { useEffect, useMemo, useState } from 'preact/hooks'
import type { MemberJson } from '../../model/api/agent.js'
import type { InstanceJson, CheckJson, ServiceSummaryJson } from '../../model/api/catalog.js'
import { withQuery } from '../api.js'
import { Empty } from '../components/loaded-data.js'
import { Search } from '../components/search.js'
import { StatusFilter, withSelectedStatus } from '../components/status-filter.js'
import { healthStates, worst } from '../components/status.js'
import { useData } from '../components/use-data.js'
import { HistoryBar, HistoryLegend } from '../history/bar.js'
import { useHistory } from '../history/use-history.js'
import { instanceKey, matchesInstance } from '../instances.js'
import type { Live } from '../live/live.js'
import { visit } from '../navigation.js'
import { datacenter, linkTo, queryParam, setQueryParam } from '../route.js'
import { texts } from '../texts.js'
import type { HealthState } from '../types.js'
import { useReports } from './agent-report.js'
import { InstanceDetails } from './instance.js'

const { service: words } = texts

/** Number of instances that are expanded initially, unless the URL names one. */
const maxOpen = 3
/** Number of instances that are listed initially, and that "Show more" adds. */
const pageSize = 50

const filterNames = ['q', 'status', 'tag', 'node']

/** Sorts `web-2` before `web-10`. */
const natural = new Intl.Collator('en', { numeric: true })

interface InstanceListProps {
  readonly name: string
  readonly instances: readonly InstanceJson[]
  readonly members: Live<readonly MemberJson[]>
}

/** The instances of a service that match the URL's filters, worst first. */
export function InstanceList({ name, instances, members }: InstanceListProps) {
  const reports = useReports({ service: name })
  const history = useHistory(name, instances)
  const filterKey = JSON.stringify(filterNames.map(queryParam))
  // For each row that was clicked, the state of its maintenance at that time.
  const pinned = useMemo(() => new Map<string, boolean>(), [filterKey])
  const byId = useMemo(() => instances.toSorted((a, b) => natural.compare(a.Service.ID, b.Service.ID)), [instances])
  const found = withSelectedStatus(byId.filter(matchesFilters()), one => listedState(one, pinned.get(instanceKey(one))))
  const [limit, setLimit] = useState(pageSize)
  const { open, linked, toggle } = useOpenInstances(instances, found)
  const shown = found.filter((one, at) => at < limit || open.has(instanceKey(one)) || pinned.has(instanceKey(one)))
  return (
    <section aria-labelledby="instances">
      <h2 id="instances">
        <HealthSummary instances={instances} />
      </h2>
      {(instances.length > 1 || found.length === 0) && <Filters instances={instances} />}
      {found.length < instances.length && <p class="sum">{words.shown(found.length, instances.length)}</p>}
      {found.length === 0 ? (
        <Empty title={words.noMatch}>
          <a href={linkTo(['services', name])}>{texts.services.reset}</a>
        </Empty>
      ) : (
        <HistoryLegend notes={history.notes} />
      )}
      {shown.map(instance => {
        const key = instanceKey(instance)
        return (
          <InstanceDetails
            key={key}
            instance={instance}
            isOpen={open.has(key)}
            isLinked={key === linked}
            onToggle={() => toggle(key)}
            onClick={() => pinned.set(key, pinned.get(key) ?? instance.Checks.some(isServiceMaintenance))}
            agent={agentOf(instance, members)}
            reports={reports}
            history={<HistoryBar history={history.byInstance.get(key)} />}
          />
        )
      })}
      {shown.length < found.length && (
        <div class="buttons">
          <button type="button" onClick={() => setLimit(limit + pageSize)}>
            {words.more(found.length - shown.length)}
          </button>
        </div>
      )}
    </section>
  )
}

const isServiceMaintenance = ({ CheckID }: CheckJson): boolean => CheckID.startsWith('_service_maintenance:')

/** The state that decides where an instance is listed. A click that starts or ends its maintenance must not move it. */
function listedState({ Checks }: InstanceJson, wasInMaintenance: boolean | undefined): HealthState {
  if (wasInMaintenance === undefined) return worst(Checks)
  return wasInMaintenance ? 'maintenance' : worst(Checks.filter(check => !isServiceMaintenance(check)))
}

/** Returns the test for the URL's text, tag and node. */
function matchesFilters(): (instance: InstanceJson) => boolean {
  const search = queryParam('q')
  const tag = queryParam('tag')
  const node = queryParam('node')
  return instance =>
    (tag === '' || instance.Service.Tags?.includes(tag) === true)
    && (node === '' || instance.Node.Node === node)
    && matchesInstance(search, instance)
}

/** Returns the key of the instance that the URL names, directly or by one of its checks. */
function instanceInUrl(instances: readonly InstanceJson[]): string | undefined {
  const check = queryParam('check')
  const withCheck = instances.find(({ Node, Checks }) =>
    Checks.some(({ CheckID }) => check === `${Node.Node}/${CheckID}`),
  )
  return queryParam('instance') || (withCheck && instanceKey(withCheck))
}

interface OpenInstances {
  readonly open: ReadonlySet<string>
  /** The instance that the last navigation led to. */
  readonly linked: string | undefined
  readonly toggle: (key: string) => void
}

/** Tracks the expanded instances. The URL holds the one that was opened last. */
function useOpenInstances(instances: readonly InstanceJson[], sorted: readonly InstanceJson[]): OpenInstances {
  const linked = useMemo(() => instanceInUrl(instances), [visit.value])
  const initial = (): ReadonlySet<string> =>
    new Set(linked === undefined ? sorted.slice(0, maxOpen).map(instanceKey) : [linked])
  const [open, setOpen] = useState(initial)
  useEffect(() => {
    setOpen(initial)
  }, [visit.value])
  const toggle = (key: string): void => {
    const next = new Set(open)
    if (!next.delete(key)) next.add(key)
    setOpen(next)
    if (!next.has(key) && key !== instanceInUrl(instances)) return
    setQueryParam('check', '')
    setQueryParam('instance', next.has(key) ? key : '')
  }
  return { open, linked, toggle }
}

/** Whether an instance's agent is available for queries. */
function agentOf({ Node }: InstanceJson, members: Live<readonly MemberJson[]>): 'reachable' | 'lost' | 'none' {
  if (members.state !== 'ready') return 'reachable'
  const member = members.data.find(({ Name }) => Name === Node.Node)
  return member === undefined ? 'none' : member.Status === 1 ? 'reachable' : 'lost'
}

/** Counts the healthy instances as the list of services does, and the others by state. */
function HealthSummary({ instances }: Pick<InstanceListProps, 'instances'>) {
  const states = instances.map(({ Checks }) => worst(Checks))
  const count = (state: HealthState): number => states.filter(one => one === state).length
  // The servers' settings decide whether an instance with a warning is healthy.
  const filter = `Service.Service == ${JSON.stringify(instances[0]?.Service.Service)}`
  const summary = useData<readonly ServiceSummaryJson[]>(
    count('warning') > 0 ? withQuery('/v1/internal/ui/services', { filter, dc: datacenter.value }) : undefined,
    healthStates.map(count).join(),
  )
  if (count('passing') === states.length) return <>{words.allPassing(states.length)}</>
  const ofServers = summary.state === 'ready' ? summary.data[0]?.Instances.Healthy : undefined
  const others = healthStates.filter(state => state !== 'passing').filter(state => count(state) > 0)
  return (
    <>
      {words.health(
        states.length,
        count('warning') > 0 ? ofServers : count('passing'),
        others.map(state => words.inState[state](count(state))),
      )}
    </>
  )
}

function Filters({ instances }: Pick<InstanceListProps, 'instances'>) {
  return (
    <div class="filters">
      <Search label={words.search} />
      <StatusFilter />
      <Choice name="tag" labels={words.tagFilter} values={instances.flatMap(({ Service }) => Service.Tags ?? [])} />
      <Choice name="node" labels={words.nodeFilter} values={instances.map(({ Node }) => Node.Node)} />
    </div>
  )
}

interface ChoiceProps {
  /** The query parameter. */
  readonly name: string
  readonly labels: { readonly label: string; readonly all: string }
  readonly values: readonly string[]
}

function Choice({ name, labels, values }: ChoiceProps) {
  const selected = queryParam(name)
  const options = [...new Set([...values, selected])].filter(value => value !== '').sort()
  if (options.length === 0) return null
  return (
    <select
      aria-label={labels.label}
      value={selected}
      onChange={event => setQueryParam(name, event.currentTarget.value)}
    >
      <option value="">{labels.all}</option>
      {options.map(value => (
        <option key={value} value={value}>
          {value}
        </option>
      ))}
    </select>
  )
}
