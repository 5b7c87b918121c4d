import { isKindOptions } from '../../checks/schema/index.js'
import { hasAll, isNumber, isString, type FieldChecks } from '../../lib/data/type-checks.js'
import { isCheckStatus } from '../../model/catalog/health.js'
import { isObject } from '../../lib/data/plain-data.js'
import type { CheckDefinition, ServiceDefinition } from '../../config/index.js'
import { serviceFields } from '../../model/catalog/service-fields.js'

/** A persisted service. `Source` is informational. */
export type PersistedService = { readonly Source: 'remote'; readonly Service: ServiceDefinition }

/** What a check or a maintenance marker waits for while its service is absent. */
export interface CheckOwner {
  /** The ID of the container that has the service. */
  readonly Container?: string | undefined
  /** Set while the service is absent: when the wait ends, in Unix milliseconds. */
  readonly Expires?: number | undefined
}

/**
 * A check registered through the API, or a maintenance marker. `ServiceID` is '' for the node. `Since` is in Unix
 * milliseconds. `Warnings` has the checks that had a warning then. Both are missing in data from older versions.
 * `InheritedFrom` is the position of a declared check that an overridden service retains.
 */
export type PersistedCheck =
  | (CheckOwner & {
      readonly Source: 'remote'
      readonly Check: CheckDefinition
      readonly InheritedFrom?: string | undefined
    })
  | (CheckOwner & {
      readonly Source: 'maintenance'
      readonly ServiceID: string
      readonly Reason: string
      readonly Since?: number
      readonly Warnings?: readonly string[]
    })

/** Recognizes a check after its file was edited. */
export interface CheckIdentity {
  readonly serviceId: string
  readonly type: string
  /** Of everything that decides the result. */
  readonly hash: string
  /** The hash of a polled check without its times and thresholds. */
  readonly target?: string
  /** Like `target`, for a relative check. It stays the same when the service gets another address or port. */
  readonly relativeTarget?: string
}

/**
 * A check's persisted state. `expires` is the TTL deadline and `since` the last status change (missing in data from
 * older versions), both in Unix milliseconds.
 */
export interface PersistedStatus {
  readonly status: 'passing' | 'warning' | 'critical'
  readonly output: string
  readonly reported: boolean
  readonly expires?: number
  readonly since?: number
  /** Both are missing in data from older versions. */
  readonly identity?: CheckIdentity
  readonly bootId?: string
  /** The ID that a retained check was defined with. */
  readonly originalId?: string
}

const checkShape: FieldChecks = {
  id: isString,
  name: isString,
  notes: isString,
  serviceId: isString,
  token: isString,
  status: value => isString(value) && isCheckStatus(value),
  kind: isKindOptions,
  successBeforePassing: isNumber,
  failuresBeforeWarning: isNumber,
  failuresBeforeCritical: isNumber,
  outputMaxSize: isNumber,
  deregisterCriticalServiceAfter: value => value === undefined || isNumber(value),
  advisory: value => value === undefined || value === true,
  written: isObject,
}

/** What a definition has in addition to the fields of the catalog. */
const serviceShape: FieldChecks = {
  meta: isObject,
  token: isString,
  tagChecks: value =>
    value === undefined
    || (Array.isArray(value)
      && value.every(one => isObject(one) && hasAll(one, { tag: isString, check: isCheckDefinition }))),
  checks: value => Array.isArray(value) && value.every(isCheckDefinition),
}

const isIdentity = (value: unknown): value is CheckIdentity =>
  isObject(value) && hasAll(value, { serviceId: isString, type: isString, hash: isString })
const isCheckDefinition = (value: unknown): value is CheckDefinition => isObject(value) && hasAll(value, checkShape)
const isServiceDefinition = (value: unknown): value is ServiceDefinition =>
  isObject(value) && serviceFields.findInvalid({ ...value, node: '' }) === undefined && hasAll(value, serviceShape)

/** Returns undefined if the value is not a valid service entry. */
export function parsePersistedService(value: unknown): ServiceDefinition | undefined {
  return isObject(value) && isServiceDefinition(value.Service) ? value.Service : undefined
}

/** Returns undefined if the value is not a valid check entry. */
export function parsePersistedCheck(value: unknown): PersistedCheck | undefined {
  if (!isObject(value)) return undefined
  const { Source, ServiceID, Reason, Since, Warnings, Container, Expires, Check, InheritedFrom } = value
  const owner = { ...(isString(Container) && { Container }), ...(isNumber(Expires) && { Expires }) }
  if (Source === 'maintenance')
    return isString(ServiceID) && isString(Reason)
      ? {
          Source,
          ServiceID,
          Reason,
          ...(isNumber(Since) && { Since }),
          ...(Array.isArray(Warnings) && Warnings.every(isString) && { Warnings }),
          ...owner,
        }
      : undefined
  return isCheckDefinition(Check)
    ? { Source: 'remote', Check, ...owner, ...(isString(InheritedFrom) && { InheritedFrom }) }
    : undefined
}

/** Returns undefined if the value is not a valid check state. */
export function parsePersistedStatus(value: unknown): PersistedStatus | undefined {
  if (!isObject(value)) return undefined
  const { status, output, reported, expires, since, identity, bootId, originalId } = value
  if (!isString(status) || !isCheckStatus(status) || !isString(output) || typeof reported !== 'boolean')
    return undefined
  return {
    status,
    output,
    reported,
    ...(isNumber(expires) && { expires }),
    ...(isNumber(since) && { since }),
    ...(isIdentity(identity) && { identity }),
    ...(isString(bootId) && { bootId }),
    ...(isString(originalId) && { originalId }),
  }
}
