import type { CheckJson, Status } from '../types.js'
import { texts } from '../texts.js'

const shapes: Readonly<Record<Status, string>> = {
  passing: 'M8 1a7 7 0 1 1 0 14A7 7 0 0 1 8 1m3.200 4.300L7 9.500 4.900 7.400 3.800 8.500 7 11.700l5.300-5.300z',
  warning: 'M8 1.500 15.200 14.500H.800zM7.200 6v4.200h1.600V6zm0 5.200v1.600h1.600v-1.600z',
  critical: 'M1.500 1.500h13v13h-13zM5 3.900 3.900 5l3 3-3 3L5 12.100l3-3 3 3 1.100-1.100-3-3 3-3L11 3.900l-3 3z',
}

/** Shows a status as an icon, color and label. With `iconOnly`, only screen readers get the label. */
export function StatusMark({ status, iconOnly = false }: { readonly status: Status; readonly iconOnly?: boolean }) {
  return (
    <span class={`status ${status}`}>
      <svg viewBox="0 0 16 16" width="14" height="14" aria-hidden="true">
        <path d={shapes[status]} fill-rule="evenodd" />
      </svg>
      <span class={iconOnly ? 'unseen' : ''}>{texts.status[status]}</span>
    </span>
  )
}

/** Returns the worst status of the checks; passing if there are none. */
export const worst = (checks: readonly Pick<CheckJson, 'Status'>[]): Status =>
  (['critical', 'warning'] as const).find(status => checks.some(one => one.Status === status)) ?? 'passing'

interface Counts {
  readonly passing: number
  readonly warning: number
  readonly critical: number
}

/** A bar of check counts by status. Segments differ in pattern as well as color. */
export function HealthBar({ passing, warning, critical }: Counts) {
  const all = passing + warning + critical
  if (all === 0) return <span class="faint">{texts.services.noChecks}</span>
  return (
    <span class="health" role="img" aria-label={texts.services.health(passing, warning, critical)}>
      {Object.entries({ critical, warning, passing }).map(
        ([status, number]) =>
          number > 0 && <i key={status} class={status} style={{ width: `${(100 * number) / all}%` }} />,
      )}
    </span>
  )
}
