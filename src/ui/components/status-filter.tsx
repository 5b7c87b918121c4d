import { queryParam, setQueryParam } from '../route.js'
import { texts } from '../texts.js'
import { healthStates, StatusMark } from './status.js'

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
