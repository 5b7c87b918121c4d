import type { CheckDefinition, ServiceDefinition } from '../../config/index.js'
import { sameData } from '../../lib/data/plain-data.js'
import { maintenanceCheckId } from '../checks/maintenance.js'
import type { LocalState } from '../local-state.js'
import type { Entry, EntryOrigin } from '../sources/source.js'
import type { Marker } from './api-records.js'
import { desiredState, type DesiredInputs, type DesiredService, type NodeInputs } from './desired-state.js'

/** A service or check that does not run as desired. */
export interface Difference<Definition> {
  readonly id: string
  readonly running: Entry<Definition> | undefined
  readonly desired: Entry<Definition> | undefined
}

export interface Differences {
  readonly services: Difference<ServiceDefinition>[]
  readonly checks: Difference<CheckDefinition>[]
  readonly markers: { readonly id: string; readonly serviceId: string; readonly desired: Marker | undefined }[]
}

type Running = Pick<LocalState, 'services' | 'checks' | 'registered' | 'checkIdsOf'>

/**
 * Compares the desired state with the local state, for all services or for some. Changes nothing. The result includes
 * the entries that were only read again or moved; see {@link isChange}.
 */
export function compare(
  inputs: NodeInputs,
  local: Running,
  serviceIds: Iterable<string> = allServiceIds(inputs, local),
): Differences {
  const found: Differences = { services: [], checks: [], markers: [] }
  for (const id of serviceIds) {
    const desired = desiredState(inputs, id)
    const definition = local.registered(id)
    const origin = local.services().get(id)?.origin
    if (!isIdentical(desired.service, definition, origin))
      found.services.push({ id, desired: desired.service, running: definition && origin && { definition, origin } })
    compareChecks(id, desired, local, found)
  }
  // A check that moves to another service is not removed.
  const remaining = new Set(found.checks.flatMap(({ id, desired }) => (desired === undefined ? [] : id)))
  return { ...found, checks: found.checks.filter(({ id, desired }) => desired !== undefined || !remaining.has(id)) }
}

/** Whether the definition or its source differs, and not only its position. */
export const isChange = ({ running, desired }: Difference<unknown>): boolean =>
  running?.origin.source !== desired?.origin.source || !sameData(running?.definition, desired?.definition)

function allServiceIds({ declared, records }: DesiredInputs, local: Running): readonly string[] {
  const running = local.services()
  const missing = [...records.services.keys()].concat(declared.serviceIds()).filter(id => !running.has(id))
  return [...running.keys()].concat([...new Set(missing)], '')
}

function compareChecks(
  serviceId: string,
  { checks, marker }: DesiredService,
  local: Running,
  found: Differences,
): void {
  let present = 0
  for (const desired of checks) {
    const { id } = desired.definition
    const check = local.checks().get(id)
    if (check?.serviceId === serviceId) present++
    if (!isIdentical(desired, check?.definition, check?.origin))
      found.checks.push({ id, desired, running: runningCheck(local, id) })
  }
  if (marker !== undefined) {
    const id = maintenanceCheckId(serviceId === '' ? undefined : serviceId)
    if (!local.checks().has(id)) found.markers.push({ id, serviceId, desired: marker })
  }
  const ids = local.checkIdsOf(serviceId)
  if (ids.size === present) return
  const desiredIds = new Set(checks.map(({ definition }) => definition.id))
  for (const id of ids) {
    if (desiredIds.has(id)) continue
    const running = runningCheck(local, id)
    if (running !== undefined) found.checks.push({ id, running, desired: undefined })
    else if (marker === undefined) found.markers.push({ id, serviceId, desired: undefined })
  }
}

function runningCheck(local: Running, id: string): Entry<CheckDefinition> | undefined {
  const check = local.checks().get(id)
  return check?.definition && { definition: check.definition, origin: check.origin }
}

/** Sources return the same objects for what is unchanged, so thousands of entries need no deep comparison. */
const isIdentical = (desired: Entry<unknown> | undefined, definition: unknown, origin?: EntryOrigin): boolean =>
  desired?.definition === definition
  && (desired === undefined || (desired.origin.source === origin?.source && desired.origin.at === origin.at))
