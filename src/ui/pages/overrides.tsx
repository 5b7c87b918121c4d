import { withQuery } from '../api.js'
import { useLive } from '../live/live.js'
import { clockText } from '../components/time.js'
import { texts } from '../texts.js'
import type { OverrideJson } from '../types.js'

const maxListed = 3

/** The page of the service shows such an override, because the instance is about to disappear or has done so. */
export const removesService = ({ Kind, Action }: OverrideJson): boolean =>
  Kind === 'service' && Action === 'deregistered'

interface OverridesProps {
  /** By default, the agent that serves the page. */
  readonly node?: string
  readonly isShown?: (override: OverrideJson) => boolean
}

/** A notice for each service or check of a node that differs from its file. */
export function Overrides({ node = '', isShown = () => true }: OverridesProps) {
  const live = useLive<readonly OverrideJson[]>(withQuery('/v1/agent/overrides', { node }))
  const all = live.state === 'ready' ? live.data : []
  const overrides = all.filter(isShown)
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
