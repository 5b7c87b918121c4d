import { queryParam, setQueryParam } from '../route.js'
import { texts } from '../texts.js'
import type { HealthState } from '../types.js'
import { healthStates, StatusMark } from './status.js'

/** Returns the items that the query parameter `status` selects, worst first, and otherwise in their given order. */
export function withSelectedStatus<Item>(
  items: readonly Item[],
  stateOf: (item: Item) => HealthState,
): readonly Item[] {
  const selected = queryParam('status')
  const byState = Map.groupBy(items, stateOf)
  return healthStates.filter(state => selected === '' || state === selected).flatMap(state => byState.get(state) ?? [])
}

/** Buttons that set the query parameter `status`. */
export function StatusFilter() {
  const selected = queryParam('status')
  return (
    <div class="choices" role="group" aria-label={texts.members.status}>
      {(['', ...healthStates] as const).map(status => (
        <button
          key={status}
          type="button"
          aria-pressed={selected === status}
          onClick={() => {
            setQueryParam('status', status)
          }}
        >
          {status === '' ? texts.services.all : <StatusMark status={status} />}
        </button>
      ))}
    </div>
  )
}
