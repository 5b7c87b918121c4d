import { useMemo } from 'preact/hooks'
import type { NodeDetailsJson, InstanceJson } from '../../model/api/catalog.js'
import { withQuery } from '../api.js'
import { Rows } from '../components/rows.js'
import { withSelectedStatus } from '../components/status-filter.js'
import { StatusMark, worst } from '../components/status.js'
import { endpointOf, instanceKey, linkToInstance, matchesInstance } from '../instances.js'
import { useLive, type Live } from '../live/live.js'
import { datacenter, queryParam } from '../route.js'
import { texts } from '../texts.js'

const instancesOf = (node: NodeDetailsJson): readonly InstanceJson[] => {
  const checksOf = Map.groupBy(node.Checks, ({ ServiceID }) => ServiceID)
  return node.Services.map(Service => ({
    Node: node,
    Service,
    Checks: [...(checksOf.get('') ?? []), ...(checksOf.get(Service.ID) ?? [])],
  }))
}

/** Finds the instances of these services that match the search and the status in the URL, worst first. */
export function useInstanceSearch(services: ReadonlySet<string>): Live<readonly InstanceJson[]> {
  const search = queryParam('q').trim()
  const nodes = useLive<readonly NodeDetailsJson[]>(
    search === '' ? undefined : withQuery('/v1/internal/ui/nodes', { dc: datacenter.value }),
  )
  const all = useMemo(() => (nodes.state === 'ready' ? nodes.data.flatMap(instancesOf) : []), [nodes])
  if (search === '') return { state: 'ready', data: [], hint: '' }
  if (nodes.state !== 'ready') return nodes
  const found = all.filter(one => services.has(one.Service.Service) && matchesInstance(search, one))
  return { ...nodes, data: withSelectedStatus(found, ({ Checks }) => worst(Checks)) }
}

export function InstanceResults({ instances }: { readonly instances: readonly InstanceJson[] }) {
  return (
    <section aria-labelledby="found">
      <h2 id="found">{texts.services.foundInstances(instances.length)}</h2>
      <Rows
        items={instances}
        label={texts.services.instancesLabel}
        idOf={instanceKey}
        nameOf={({ Service }) => Service.ID}
        besideNamePx={90}
        heights={[44, 88]}
      >
        {instance => (
          <a class="row found-instance" href={linkToInstance(instance)} data-row>
            <StatusMark status={worst(instance.Checks)} iconOnly />
            <strong class="wraps">{instance.Service.ID}</strong>
            <code>{endpointOf(instance)}</code>
            <span>
              {instance.Service.Service} {texts.service.onNode(instance.Node.Node)}
            </span>
          </a>
        )}
      </Rows>
    </section>
  )
}
