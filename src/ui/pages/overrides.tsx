import { withQuery } from '../api.js'
import { useLive } from '../live/live.js'
import { clockText } from '../components/time.js'
import { texts } from '../texts.js'
import type { OverrideJson } from '../types.js'

const maxListed = 10

/** A notice for each entry that differs from its file: those of this agent, or those of one instance on any node. */
export function Overrides({ node = '', serviceId }: { readonly node?: string; readonly serviceId?: string }) {
  const live = useLive<readonly OverrideJson[]>(withQuery('/v1/agent/overrides', { node }))
  const all = live.state === 'ready' ? live.data : []
  const overrides = all.filter(({ ServiceID }) => serviceId === undefined || ServiceID === serviceId)
  return (
    <>
      {overrides.slice(0, maxListed).map(({ Kind, ID, Origin, Action, Since }) => (
        <div key={`${Kind} ${ID}`} class="notice" role="alert">
          <strong>{texts.overrides.title(Kind, ID)}</strong>
          <p>{texts.overrides.detail(Origin, Action, clockText(Date.parse(Since)))}</p>
        </div>
      ))}
      {overrides.length > maxListed && <p>{texts.sync.more(overrides.length - maxListed)}</p>}
    </>
  )
}
