import { followService } from '../../checks/schema/index.js'
import type { CheckDefinition, ServiceDefinition } from '../../config/index.js'
import { apiOrigin } from '../sources/api/kind.js'
import type { Entry } from '../sources/source.js'
import { originalIdOf, substituteId, type ApiRecords, type CheckRecord, type Marker } from './api-records.js'
import type { DeclaredIndex } from './declared-index.js'

/** Everything that the desired state depends on. */
export interface DesiredInputs {
  /** The last valid version of the files with their held removals, and the containers. */
  readonly declared: DeclaredIndex
  readonly records: ApiRecords
}

/** The same, with the address that DNS serves for a service that has none of its own. */
export interface NodeInputs extends DesiredInputs {
  readonly nodeAddress: string
}

/** A service with all its checks, or the checks of the node. */
export interface DesiredService {
  readonly service: Entry<ServiceDefinition> | undefined
  readonly checks: readonly Entry<CheckDefinition>[]
  readonly marker: Marker | undefined
}

const absent: DesiredService = { service: undefined, checks: [], marker: undefined }

/**
 * Returns what should run for a service ID, or for the node if the ID is ''. Pure. A service has the checks of all
 * sources, whichever source it comes from, and no check runs without its service.
 */
export function desiredState(inputs: NodeInputs, serviceId: string): DesiredService {
  const { declared, records } = inputs
  const service = desiredService(inputs, serviceId)
  if (service === undefined && serviceId !== '') return absent
  const checks: Entry<CheckDefinition>[] = []
  let marker: Marker | undefined
  for (const check of declared.checksOf(serviceId)) {
    const { id } = check.definition
    if (records.removedChecks.has(id)) continue
    const record = records.checks.get(id)
    if (record?.overrides === undefined || record.waitsUntil !== undefined) checks.push(check)
    else checks.push(...afterLosingId(inputs, check, record.serviceId))
  }
  for (const record of records.checksOf(serviceId)) {
    marker ??= record.marker
    checks.push(...registeredCheck(inputs, record))
  }
  if (service === undefined) return { service, checks, marker }
  return { service, checks: checks.map(check => located(check, service.definition, inputs.nodeAddress)), marker }
}

/** The comparison is fast only if an unchanged check is the same object. */
const locatedChecks = new WeakMap<
  CheckDefinition,
  { readonly service: ServiceDefinition; readonly nodeAddress: string; readonly definition: CheckDefinition }
>()

function located(
  check: Entry<CheckDefinition>,
  service: ServiceDefinition,
  nodeAddress: string,
): Entry<CheckDefinition> {
  const known = locatedChecks.get(check.definition)
  if (known?.service === service && known.nodeAddress === nodeAddress) return { ...check, definition: known.definition }
  const definition = followService(check.definition, service, nodeAddress)
  if (definition === check.definition) return check
  locatedChecks.set(check.definition, { service, nodeAddress, definition })
  return { ...check, definition }
}

function desiredService({ declared, records }: DesiredInputs, id: string): Entry<ServiceDefinition> | undefined {
  const registered = records.services.get(id)
  if (registered !== undefined) return { definition: registered.definition, origin: apiOrigin }
  const service = records.removedServices.has(id) ? undefined : declared.service(id)
  const retagged = records.retagged.get(id)
  return service && retagged ? { ...service, definition: retagged.definition } : service
}

function registeredCheck(inputs: DesiredInputs, record: CheckRecord): readonly Entry<CheckDefinition>[] {
  const { definition, overrides, inheritedFrom } = record
  if (definition === undefined) return []
  // A copy runs only once the declaration of its service is gone.
  if (inheritedFrom !== undefined && inputs.declared.service(record.serviceId) !== undefined) return []
  const origin =
    inheritedFrom === undefined ? apiOrigin : { ...apiOrigin, inheritedFrom, originalId: originalIdOf(record) }
  const check = { definition, origin }
  const winner = overrides === undefined ? inputs.declared.check(definition.id) : undefined
  return winner === undefined ? [check] : afterLosingId(inputs, check, winner.definition.serviceId)
}

/**
 * A check with the same ID replaces a check only within one service. If another service takes the ID, the check runs
 * under a new ID, since its service would otherwise count as healthy.
 */
function afterLosingId(
  { declared, records }: DesiredInputs,
  { definition, origin }: Entry<CheckDefinition>,
  winningService: string,
): readonly Entry<CheckDefinition>[] {
  const { id: originalId, serviceId } = definition
  if (serviceId === winningService || serviceId === '') return []
  const isTaken = (id: string): boolean => {
    const record = records.checks.get(id)
    const isOwnCopy = record?.inheritedFrom !== undefined && record.serviceId === serviceId
    return (record !== undefined && !isOwnCopy) || declared.check(id) !== undefined
  }
  let id = substituteId(definition)
  while (isTaken(id)) id += '@'
  return [{ definition: { ...definition, id }, origin: { ...origin, originalId } }]
}
