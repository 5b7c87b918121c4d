import type { OverrideJson } from '../../model/api/agent.js'
import { useLive } from '../live/live.js'
import { clockText } from '../components/time.js'
import { datacenter } from '../route.js'
import { texts } from '../texts.js'

const maxListed = 3

/** The page of the service shows such an override, because the instance is about to disappear or has done so. */
export const removesService = ({ Kind, Action }: OverrideJson): boolean =>
  Kind === 'service' && Action === 'deregistered'

/** The overrides on the agent that serves the page. */
export function useOwnOverrides(): readonly OverrideJson[] {
  const live = useLive<readonly OverrideJson[]>(datacenter.value === '' ? '/v1/agent/overrides' : undefined)
  return live.state === 'ready' ? live.data : []
}

/** A notice for each service or check that differs from its file. */
export function Overrides({ overrides }: { readonly overrides: readonly OverrideJson[] }) {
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
