import { apiKeys, apiNames } from '../../checks/schema/index.js'
import { normalDuration } from '../../lib/time/read-duration.js'
import type { WrittenCheck } from '../../generated/types.js'

const durations: ReadonlySet<string> = new Set(apiKeys.filter(key => key.value === 'duration').map(key => key.name))

/** Converts a check's settings to the API's format: CamelCase keys and Go duration strings. */
export function apiSpelling(written: WrittenCheck): Readonly<Record<string, unknown>> {
  const result: Record<string, unknown> = {}
  for (const key in written) {
    const name = apiNames.get(key)
    const value: unknown = written[key as keyof WrittenCheck]
    if (name !== undefined && value !== '')
      result[name] = typeof value === 'string' && durations.has(key) ? normalDuration(value) : value
  }
  return result
}
