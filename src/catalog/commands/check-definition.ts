import { impliedType } from '../../checks/schema/index.js'
import { formatDuration, milliseconds, parseDuration } from '../../lib/time/duration.js'

type Definition = Readonly<Record<string, unknown>>

/** Duration fields. Each may also appear as `<key>Duration`, its name in the Go client. */
const durations = ['Interval', 'Timeout', 'DeregisterCriticalServiceAfter'] as const

const nanoseconds = 1e6

/**
 * Normalizes a check definition for storage. Durations become Go duration strings (`1h0m0s`; numbers are nanoseconds).
 * Empty values (empty strings, lists and maps, zero, false, null) are dropped. Other keys are unchanged.
 */
export function normalizeDefinition(given: Definition): Definition {
  const definition: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(given)) {
    const known = durations.find(name => key === name || key === `${name}Duration`)
    const kept = known === undefined ? value : durationText(value)
    if (!isEmpty(kept)) definition[known ?? key] = kept
  }
  return definition
}

/** Returns the check type that a definition implies, or '' if there is none. */
export const checkType = (definition: Definition): string => impliedType(name => !isEmpty(definition[name]))

function durationText(value: unknown): unknown {
  if (typeof value === 'number') return value === 0 ? '' : formatDuration(milliseconds(value / nanoseconds))
  if (typeof value !== 'string') return value
  const parsed = parseDuration(value)
  if (parsed === undefined) return value
  return parsed === 0 ? '' : formatDuration(parsed)
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === '' || value === 0 || value === false) return true
  return typeof value === 'object' && Object.keys(value).length === 0
}
