import { isObject } from '../lib/data/plain-data.js'
import type { Cause } from '../model/changes.js'

/** Enough for a long path, and far less than a line of the change log may have. */
const maxLength = 500

const optionalText = (value: unknown): string | undefined =>
  typeof value === 'string' ? value.slice(0, maxLength) : undefined

/** Parses the cause of a change as another agent reports it. An invalid one must not fail the change. */
export function readCause(value: unknown): Cause | undefined {
  if (!isObject(value)) return undefined
  return {
    reason: optionalText(value.reason),
    request: optionalText(value.request),
    accessor: optionalText(value.accessor),
    hasLocalCredential: value.hasLocalCredential === true,
    address: optionalText(value.address),
    agent: optionalText(value.agent),
  }
}
