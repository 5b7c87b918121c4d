import type { CheckJson } from '../../model/api/catalog.js'
import type { HealthState } from '../types.js'
import { texts } from '../texts.js'

const shapes: Readonly<Record<string, string>> = {
  passing: 'M8 1a7 7 0 1 1 0 14A7 7 0 0 1 8 1m3.200 4.300L7 9.500 4.900 7.400 3.800 8.500 7 11.700l5.300-5.300z',
  warning: 'M8 1.500 15.200 14.500H.800zM7.200 6v4.200h1.600V6zm0 5.200v1.600h1.600v-1.600z',
  critical: 'M1.500 1.500h13v13h-13zM5 3.900 3.900 5l3 3-3 3L5 12.100l3-3 3 3 1.100-1.100-3-3 3-3L11 3.900l-3 3z',
  maintenance: 'M8 1a7 7 0 1 1 0 14A7 7 0 0 1 8 1M5.400 5v6h1.800V5zm3.400 0v6h1.800V5z',
}

/** An external registration may give a check any status. Only the known ones have an icon and a label. */
const labels: Readonly<Record<string, string>> = texts.status

/** Shows a status as an icon, color and label. With `iconOnly`, only screen readers get the label. */
export function StatusMark({ status, iconOnly = false }: { readonly status: string; readonly iconOnly?: boolean }) {
  return (
    <span class={`status ${status}`}>
      <svg viewBox="0 0 16 16" width="14" height="14" aria-hidden="true">
        <path d={shapes[status]} fill-rule="evenodd" />
      </svg>
      <span class={iconOnly ? 'unseen' : ''}>{labels[status]}</span>
    </span>
  )
}

/** Worst first. */
export const healthStates = ['critical', 'warning', 'maintenance', 'passing'] as const

type CheckState = Pick<CheckJson, 'CheckID' | 'Status'>

export const stateOf = ({ CheckID, Status }: CheckState): string =>
  Status === 'critical' && /^_(node_maintenance$|service_maintenance:)/.test(CheckID) ? 'maintenance' : Status

/** Returns the state of an instance with these checks. Checks are expected to fail during maintenance. */
export const worst = (checks: readonly CheckState[]): HealthState =>
  (['maintenance', 'critical', 'warning'] as const).find(state => checks.some(one => stateOf(one) === state))
  ?? 'passing'

/** A bar of instances or checks by state. Segments differ in pattern as well as color. */
export function HealthBar({ noun, count }: { readonly noun: string; readonly count: (state: HealthState) => number }) {
  const states = healthStates.filter(state => count(state) > 0)
  if (states.length === 0) return <span class="faint">{texts.services.noChecks}</span>
  const label = states.map(state => `${texts.count(count(state), noun)}: ${texts.status[state]}`).join(', ')
  return (
    <span class="health" role="img" aria-label={label} title={label}>
      {states.map(state => (
        <i key={state} class={state} style={{ flexGrow: count(state) }} />
      ))}
    </span>
  )
}
