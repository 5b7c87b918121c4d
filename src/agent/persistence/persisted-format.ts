import { isKindOptions } from '../../checks/schema/index.js'
import type { CheckDefinition, ServiceDefinition } from '../../config/index.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import {
  accepts,
  boolean,
  guarded,
  ifValid,
  list,
  number,
  object,
  oneOf,
  optional,
  string,
  type Decoded,
  type DecodedObject,
} from '../../lib/json/decoders.js'
import { serviceFields } from '../../model/catalog/service-fields.js'

const status = oneOf('passing', 'warning', 'critical')

const checkShape = object({
  id: string,
  name: string,
  notes: string,
  serviceId: string,
  token: string,
  status,
  kind: guarded('the options of a kind of check', isKindOptions),
  successBeforePassing: number,
  failuresBeforeWarning: number,
  failuresBeforeCritical: number,
  outputMaxSize: number,
  deregisterCriticalServiceAfter: optional(number),
  advisory: optional(oneOf(true)),
  written: object({}),
})

/** What a definition has in addition to the fields of the catalog. */
const serviceShape = object({
  meta: object({}),
  token: string,
  tagChecks: optional(list(object({ tag: string, check: checkShape }))),
  checks: list(checkShape),
})

const isCheckDefinition = (value: unknown): value is CheckDefinition => accepts(checkShape, value)
const isServiceDefinition = (value: unknown): value is ServiceDefinition =>
  accepts(serviceShape, value) && serviceFields.findInvalid({ ...fieldsOf(value), node: '' }) === undefined

/** A persisted service. `Source` is informational. */
export type PersistedService = { readonly Source: 'remote'; readonly Service: ServiceDefinition }

/** What a check or a maintenance marker waits for while its service is absent. */
const ownerFields = {
  /** The ID of the container that has the service. */
  Container: ifValid(string),
  /** Set while the service is absent: when the wait ends, in Unix milliseconds. */
  Expires: ifValid(number),
}
export type CheckOwner = DecodedObject<typeof ownerFields>

/** A check registered through the API. */
const registeredCheck = object({
  Source: () => 'remote' as const,
  Check: guarded('a check', isCheckDefinition),
  ...ownerFields,
  /** The position of a declared check that an overridden service retains. */
  InheritedFrom: ifValid(string),
})

const maintenanceMarker = object({
  Source: oneOf('maintenance'),
  /** '' for the node. */
  ServiceID: string,
  Reason: string,
  /** In Unix milliseconds. `Warnings` has the checks that had a warning then. Both are missing in older data. */
  Since: ifValid(number),
  Warnings: ifValid(list(string)),
  ...ownerFields,
})
export type PersistedCheck = Decoded<typeof registeredCheck | typeof maintenanceMarker>

/** Recognizes a check after its file was edited. */
const checkIdentity = object({
  serviceId: string,
  type: string,
  /** Of everything that decides the result. */
  hash: string,
  /** The hash of a polled check without its times and thresholds. */
  target: ifValid(string),
  /** Like `target`, for a relative check. It stays the same when the service gets another address or port. */
  relativeTarget: ifValid(string),
})
export type CheckIdentity = Decoded<typeof checkIdentity>

/**
 * A check's persisted state. `expires` is the TTL deadline and `since` the last status change (missing in data from
 * older versions), both in Unix milliseconds.
 */
const persistedStatus = object({
  status,
  output: string,
  reported: boolean,
  expires: ifValid(number),
  since: ifValid(number),
  /** Both are missing in data from older versions. */
  identity: ifValid(checkIdentity),
  bootId: ifValid(string),
  /** The ID that a retained check was defined with. */
  originalId: ifValid(string),
})
export type PersistedStatus = Decoded<typeof persistedStatus>

/** Returns undefined if the value is not a valid service entry. */
export function parsePersistedService(value: unknown): ServiceDefinition | undefined {
  const { Service } = fieldsOf(value)
  return isServiceDefinition(Service) ? Service : undefined
}

/** Returns undefined if the value is not a valid check entry. */
export const parsePersistedCheck = ifValid(value =>
  fieldsOf(value).Source === 'maintenance' ? maintenanceMarker(value) : registeredCheck(value),
)

/** Returns undefined if the value is not a valid check state. */
export const parsePersistedStatus = ifValid(persistedStatus)
