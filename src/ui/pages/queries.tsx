import { useState } from 'preact/hooks'
import type { PreparedQueryJson, QueryResultJson } from '../../model/api/data.js'
import { read, withQuery } from '../api.js'
import { endpointOf, instanceKey, linkToInstance } from '../instances.js'
import { datacenter } from '../route.js'
import { useLive } from '../live/live.js'
import { useOrigins } from '../live/origins.js'
import { useAction } from '../components/action.js'
import { LoadedList } from '../components/loaded-data.js'
import { ServerOrigin } from '../components/origin.js'
import { texts } from '../texts.js'

const { queries: words } = texts

/** Lists prepared queries and runs them on request. */
export function Queries() {
  const live = useLive<readonly PreparedQueryJson[]>(withQuery('/v1/query', { dc: datacenter.value }))
  const origins = useOrigins('query')
  return (
    <>
      <h1>{words.title}</h1>
      <LoadedList of={live} emptyTitle={words.none} emptyDetail={words.noneDetail}>
        {all => (
          <ul class="plain">
            {all.map(query => (
              <li key={query.ID}>
                <QueryItem query={query} origin={origins?.get(query.ID)} />
              </li>
            ))}
          </ul>
        )}
      </LoadedList>
    </>
  )
}

function QueryItem({ query, origin }: { readonly query: PreparedQueryJson; readonly origin: string | undefined }) {
  const { ID, Name, Template, Service } = query
  const { isBusy, failure, run } = useAction()
  const [result, setResult] = useState<QueryResultJson>()
  const failoverTargets =
    Service.Failover.Targets?.map(({ Datacenter }) => Datacenter) ?? Service.Failover.Datacenters ?? []
  const execute = async (): Promise<void> => {
    setResult(
      await read<QueryResultJson>(withQuery(`/v1/query/${encodeURIComponent(ID)}/execute`, { dc: datacenter.value })),
    )
  }
  return (
    <>
      <div class="check">
        <strong>{Name === '' ? ID : Name}</strong>
        <span>{words.service(Service.Service)}</span>
        {Template.Type !== '' && <span class="tag">{words.template}</span>}
        {Service.OnlyPassing && <span class="faint">{words.onlyPassing}</span>}
        {failoverTargets.length > 0 && <span class="faint">{words.failoverTargets(failoverTargets.join(', '))}</span>}
        {origin !== undefined && (
          <span class="faint">
            {words.declared} <ServerOrigin origin={origin} />
          </span>
        )}
        <button type="button" class="since" disabled={isBusy} onClick={() => run(execute)}>
          {words.run}
        </button>
      </div>
      {failure}
      {result !== undefined && (
        <div role="status">
          <p>
            {words.result(result.Nodes.length, result.Datacenter)}
            {result.Failovers > 0 && `, ${words.failovers(result.Failovers)}`}
          </p>
          <ul class="names-only">
            {result.Nodes.map(found => (
              <li key={instanceKey(found)}>
                <a href={linkToInstance(found, result.Failovers > 0 ? { dc: result.Datacenter } : {})}>
                  {found.Service.ID}
                </a>{' '}
                <code>{endpointOf(found)}</code>
              </li>
            ))}
          </ul>
        </div>
      )}
    </>
  )
}
