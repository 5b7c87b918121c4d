import { useMemo } from 'preact/hooks'
import type { ServiceSummaryJson } from '../../model/api/catalog.js'
import { withQuery } from '../api.js'
import { setQueryParam, queryParam, datacenter, linkTo } from '../route.js'
import { useLive, type Live } from '../live/live.js'
import { LoadedData, Empty, EmptyResult } from '../components/loaded-data.js'
import { Rows } from '../components/rows.js'
import { matches, Search } from '../components/search.js'
import { StatusFilter } from '../components/status-filter.js'
import { HealthBar, healthStates, StatusMark } from '../components/status.js'
import { texts } from '../texts.js'
import type { HealthState } from '../types.js'
import { InstanceResults, useInstanceSearch } from './instance-results.js'
import { Overrides, useOwnOverrides } from './overrides.js'
import { SyncDenials, useSyncDenials } from './sync-denials.js'

const { services: words } = texts

const fields = { critical: 'Critical', warning: 'Warning', maintenance: 'Maintenance', passing: 'Passing' } as const

/** Whether a service has an instance in this state, or for `passing`, only such instances. */
function hasState({ Instances: counts }: ServiceSummaryJson, state: HealthState): boolean {
  return state === 'passing' ? counts.Critical + counts.Warning + counts.Maintenance === 0 : counts[fields[state]] > 0
}

const statusOf = (service: ServiceSummaryJson): HealthState =>
  healthStates.find(state => hasState(service, state)) ?? 'passing'

/** All services, failing ones first. */
export function Services() {
  const live = useLive<readonly ServiceSummaryJson[]>(
    withQuery('/v1/internal/ui/services', { dc: datacenter.value, filter: queryParam('filter') }),
  )
  const denials = useSyncDenials()
  const overrides = useOwnOverrides()
  return (
    <>
      <h1>{words.title}</h1>
      <SyncDenials denials={denials} />
      <Overrides overrides={overrides} />
      <div class="filters">
        <Search label={words.search} />
        <StatusFilter />
        <Expression />
      </div>
      <LoadedData of={live}>{all => <ServiceList all={all} of={live} />}</LoadedData>
    </>
  )
}

/** An input for the API's filter language. It applies on Enter, since a partial expression is an error. */
function Expression() {
  return (
    <input
      type="text"
      class="expression"
      aria-label={words.expression}
      placeholder={words.expression}
      title={words.expressionHint}
      autocomplete="off"
      spellcheck={false}
      value={queryParam('filter')}
      onChange={event => {
        setQueryParam('filter', event.currentTarget.value.trim())
      }}
    />
  )
}

function ServiceList({ all, of }: { readonly all: readonly ServiceSummaryJson[]; readonly of: Live<unknown> }) {
  const search = queryParam('q')
  const status = queryParam('status')
  const sorted = useMemo(() => all.toSorted(bySeverity), [all])
  const found = useMemo(
    () =>
      sorted.filter(
        one =>
          (status === '' || healthStates.some(state => state === status && hasState(one, state)))
          && matchesService(search, one),
      ),
    [sorted, search, status],
  )
  // A service that matches stands for all of its instances.
  const instances = useInstanceSearch(new Set(all.filter(one => !matchesService(search, one)).map(({ Name }) => Name)))
  // The servers register as the `consul` service; if there is no other, nothing has been declared yet.
  if (all.every(({ Name }) => Name === 'consul') && search === '' && status === '' && queryParam('filter') === '')
    return <FirstService of={of} />
  return (
    <>
      <p class="sum" role="status">
        {words.shown(found.length, all.length)}
      </p>
      {found.length > 0 && (
        <Rows items={found} label={words.title} idOf={one => one.Name} nameOf={one => one.Name} besideNamePx={224}>
          {one => <Row service={one} />}
        </Rows>
      )}
      <LoadedData of={instances}>
        {matching =>
          matching.length > 0 ? (
            <InstanceResults instances={matching} />
          ) : (
            found.length === 0 && (
              <Empty title={words.noMatch}>
                <a href={linkTo(['services'])}>{words.reset}</a>
              </Empty>
            )
          )
        }
      </LoadedData>
    </>
  )
}

const matchesService = (search: string, { Name, Tags, ExternalSources }: ServiceSummaryJson): boolean =>
  matches(search, Name, ...Tags, ...ExternalSources)

const bySeverity = (a: ServiceSummaryJson, b: ServiceSummaryJson): number =>
  healthStates.indexOf(statusOf(a)) - healthStates.indexOf(statusOf(b))
  || Number(b.Instances.Healthy === 0) - Number(a.Instances.Healthy === 0)
  || (a.Name < b.Name ? -1 : 1)

/** Maximum tags per row; the service page shows all of them. */
const maxTags = 6

function Row({ service }: { readonly service: ServiceSummaryJson }) {
  const { Name, Tags, ExternalSources, InstanceCount, Instances } = service
  return (
    <a class="row service" href={linkTo(['services', Name])} data-row>
      <StatusMark status={statusOf(service)} iconOnly />
      <strong class="wraps">{Name}</strong>
      {Instances ? <HealthBar noun="instance" count={state => Instances[fields[state]]} /> : <span />}
      <span class="count">
        {Instances ? words.healthy(Instances.Healthy, InstanceCount) : words.instances(InstanceCount)}
      </span>
      <span class="tags">
        {Instances && Instances.Warning > 0 && (
          <span class="tag warning">{texts.service.inState.warning(Instances.Warning)}</span>
        )}
        {Instances && Instances.Maintenance > 0 && (
          <span class="tag strong">{texts.service.inState.maintenance(Instances.Maintenance)}</span>
        )}
        {ExternalSources.map(source => (
          <span key={source} class="tag strong">
            {source}
          </span>
        ))}
        {Tags.slice(0, maxTags).map(tag => (
          <span key={tag} class="tag">
            {tag}
          </span>
        ))}
        {Tags.length > maxTags && <span class="faint">+{Tags.length - maxTags}</span>}
      </span>
    </a>
  )
}

const example = `{
  service: {
    name: "web",
    port: 8080,
    check: { http: "http://127.0.0.1:8080/", interval: "10s" },
  },
}`

function FirstService({ of }: { readonly of: Live<unknown> }) {
  return (
    <EmptyResult of={of} title={words.none}>
      <p>{words.noneDetail}</p>
      <pre tabIndex={0}>{example}</pre>
    </EmptyResult>
  )
}
