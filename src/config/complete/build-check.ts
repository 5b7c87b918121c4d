import { kindNamed, apiKeys, type ApiKey, type KindName } from '../../checks/schema/index.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { durationOf, normalDuration } from '../../lib/time/read-duration.js'
import type { WrittenCheck } from '../../generated/types.js'
import type { CheckDefinition } from '../types.js'
import type { DefinitionLimits } from './problem.js'
import { fieldsOf } from '../../lib/data/plain-data.js'

const byName = (keys: readonly ApiKey[]): ReadonlyMap<string, ApiKey> => new Map(keys.map(key => [key.name, key]))
const checkKeys = byName(apiKeys)

/** Converts a check's settings to the API's format: CamelCase keys and Go duration strings. */
function apiSpelling(written: object, keys = checkKeys): Readonly<Record<string, unknown>> {
  const result: Record<string, unknown> = {}
  for (const [name, value] of Object.entries(fieldsOf(written))) {
    const key = keys.get(name)
    if (key === undefined || value === '') continue
    if (key.value === 'object') result[key.spellings[0]] = apiSpelling(fieldsOf(value), byName(key.fields))
    else
      result[key.spellings[0]] = typeof value === 'string' && key.value === 'duration' ? normalDuration(value) : value
  }
  return result
}

/** Minimum `deregister_critical_service_after`, in milliseconds. */
export const minDeregister = 60_000

/** A check's resolved identity. */
export interface CheckIdentity {
  readonly id: string
  readonly name: string
  readonly serviceId: string
  readonly token: string
  readonly isTopLevel: boolean
}

/**
 * What Consul reports for a top-level check without an interval or timeout. For a check inside a service it reports
 * nothing.
 */
const defaultTimes = { Interval: '0s', Timeout: '0s' }

export function buildCheck(
  written: WrittenCheck,
  kind: KindName,
  identity: CheckIdentity,
  limits: DefinitionLimits,
): CheckDefinition {
  const {
    output_max_size: size = 0,
    failures_before_critical: critical = 0,
    failures_before_warning: warning = 0,
  } = written
  const isAdvisory = written.advisory === true
  const deregister = isAdvisory ? 0 : (durationOf(written.deregister_critical_service_after) ?? 0)
  return {
    id: identity.id,
    name: identity.name,
    notes: written.notes ?? '',
    serviceId: identity.serviceId,
    token: identity.token,
    status: isNonEmpty(written.status) ? (written.status as CheckDefinition['status']) : 'critical',
    kind: kindNamed(kind).options(written),
    successBeforePassing: Math.max(written.success_before_passing ?? 0, 0),
    failuresBeforeWarning: Math.max(warning > 0 ? warning : critical, 0),
    failuresBeforeCritical: Math.max(critical, 0),
    outputMaxSize: size > 0 ? Math.min(size, limits.checkOutputMaxSize) : limits.checkOutputMaxSize,
    ...(deregister > 0 ? { deregisterCriticalServiceAfter: Math.max(deregister, minDeregister) } : {}),
    ...(isAdvisory && { advisory: true }),
    written: { ...(identity.isTopLevel && defaultTimes), ...apiSpelling(written) },
  }
}

/**
 * Returns the identity of check `position` (0-based) of `count` in a service, with default ID and name. Uses `join` to
 * get flat strings, because they are retained.
 */
export function serviceCheckIdentity(
  written: WrittenCheck,
  position: number,
  count: number,
  service: { id: string; name: string; token: string },
): CheckIdentity {
  return {
    id: isNonEmpty(written.id)
      ? written.id
      : (count > 1 ? ['service', service.id, position + 1] : ['service', service.id]).join(':'),
    name: isNonEmpty(written.name) ? written.name : ["Service '", service.name, "' check"].join(''),
    serviceId: service.id,
    token: isNonEmpty(written.token) ? written.token : service.token,
    isTopLevel: false,
  }
}
