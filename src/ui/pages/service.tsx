import type { MemberJson } from '../../model/api/agent.js'
import type { InstanceJson } from '../../model/api/catalog.js'
import { withQuery } from '../api.js'
import { datacenter } from '../route.js'
import { useLive } from '../live/live.js'
import { LoadedList } from '../components/loaded-data.js'
import { texts } from '../texts.js'
import { Changes } from './changes.js'
import { DnsNames } from './dns-names.js'
import { InstanceList } from './instance-list.js'
import { Overrides, removesService, useOwnOverrides } from './overrides.js'

const { service: words } = texts

/** One service with its DNS names, instances and their checks. */
export function ServicePage({ name }: { readonly name: string }) {
  const live = useLive<readonly InstanceJson[]>(
    withQuery(`/v1/health/service/${encodeURIComponent(name)}`, { dc: datacenter.value }),
  )
  const members = useLive<readonly MemberJson[]>('/v1/agent/members')
  const overrides = useOwnOverrides()
  return (
    <>
      <h1>{name}</h1>
      <Overrides overrides={overrides.filter(one => one.Service === name && removesService(one))} />
      <LoadedList of={live} emptyTitle={words.gone(name)} emptyDetail={words.goneDetail}>
        {instances => (
          <div class="with-names">
            {members.state === 'loading' ? (
              <section />
            ) : (
              <InstanceList name={name} instances={instances} members={members} />
            )}
            <DnsNames name={name} instances={instances} />
          </div>
        )}
      </LoadedList>
      <Changes kind="service" name={name} subject={live} />
    </>
  )
}
