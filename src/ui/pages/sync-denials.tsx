import type { SyncStateJson } from '../../model/api/agent.js'
import { datacenter } from '../route.js'
import { useLive } from '../live/live.js'
import { Copyable } from '../components/copy.js'
import { texts } from '../texts.js'

const maxListed = 10

/** The entries that this agent may not write to the catalog. */
export function useSyncDenials(): SyncStateJson['Denied'] {
  const live = useLive<SyncStateJson>(datacenter.value === '' ? '/v1/agent/sync' : undefined)
  return live.state === 'ready' ? live.data.Denied : []
}

/** A notice for each denied entry, since pages that read the catalog cannot show them. */
export function SyncDenials({ denials }: { readonly denials: SyncStateJson['Denied'] }) {
  const services = new Set(denials.filter(({ Kind }) => Kind === 'service').map(({ Service }) => Service))
  const distinct = denials.filter(({ Kind, Service }) => Kind !== 'check' || !services.has(Service))
  return (
    <>
      {distinct.slice(0, maxListed).map(({ Kind, ID, Permission, Reason, Fix }) => (
        <div key={`${Kind} ${ID}`} class="notice" role="alert">
          <strong>{texts.sync.denied(Kind, ID, Permission)}</strong>
          <p>{Reason}</p>
          <p>
            {texts.sync.fix} <Copyable text={Fix} />
          </p>
        </div>
      ))}
      {distinct.length > maxListed && <p>{texts.sync.more(distinct.length - maxListed)}</p>}
    </>
  )
}
