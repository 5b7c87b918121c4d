import type { CheckDefinition, ServiceDefinition } from '../../config/index.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { isFromClientLibrary } from '../../model/catalog/client-library.js'
import { originText } from '../sources/source.js'
import { originalIdOf, substituteId, type CheckRecord } from './api-records.js'
import type { DesiredInputs } from './desired-state.js'

/** How long maintenance mode and the checks of clients outlast the file of their service, in ms. */
export const retentionMs = 3_600_000
const containerGone = 'its container was removed or replaced'

export interface RetentionContext extends DesiredInputs {
  /** In monotonic ms. */
  readonly now: number
  /** Undefined in a dry run. */
  readonly log: Logger | undefined
}

/** Updates the records that keep a service from losing a check when one of its sources goes away. */
export function retainChecks(serviceId: string, context: RetentionContext): void {
  if (serviceId === '') return
  const { declared, records } = context
  const registered = records.services.get(serviceId)?.definition
  if (registered !== undefined) inheritChecks(registered, context)
  const service = registered ?? declared.service(serviceId)?.definition
  for (const record of records.checksOf(serviceId)) followService(record, service, context)
}

/** Deletes the records that wait for a container that no longer exists. */
export function forgetContainer(id: string, context: RetentionContext): void {
  for (const record of context.records.checks.values())
    if (record.container === id && record.waitsUntil !== undefined) drop(record, containerGone, context)
}

/**
 * A service that a client has registered over a declaration stays when that declaration goes, possibly while the agent
 * is stopped. It therefore has a copy of each declared check, which runs from then on.
 */
function inheritChecks({ id: serviceId, port }: ServiceDefinition, { declared, records }: DesiredInputs): void {
  const service = declared.service(serviceId)?.definition
  const copies = records.checksOf(serviceId).filter(({ inheritedFrom }) => inheritedFrom !== undefined)
  const isRegistered = (id: string): boolean => {
    const record = records.checks.get(id)
    return record?.serviceId === serviceId && record.inheritedFrom === undefined
  }
  if (service === undefined) {
    for (const copy of copies) {
      const id = originalIdOf(copy)
      if (isRegistered(id) || declared.check(id)?.definition.serviceId === serviceId) records.deleteCheck(copy.id)
    }
    return
  }
  const outdated = new Set(copies.map(({ id }) => id))
  // On another port than the container's, the client has registered a different instance.
  for (const check of service.container === undefined || service.port === port ? declared.checksOf(serviceId) : []) {
    let { id } = check.definition
    if (records.removedChecks.has(id) || isRegistered(id)) continue
    if ((records.checks.get(id)?.serviceId ?? serviceId) !== serviceId) id = substituteId(check.definition)
    const known = records.checks.get(id)
    const definition = { ...copyOf(check.definition, service.container), id }
    if (known === undefined || (outdated.delete(id) && !sameData(known.definition, definition)))
      records.setCheck({ id, serviceId, definition, inheritedFrom: originText(check.origin) })
  }
  for (const id of outdated) records.deleteCheck(id)
}

/** The copy uses the token of the registration. It runs only after its container has stopped. */
function copyOf(check: CheckDefinition, container: string | undefined): CheckDefinition {
  if (check.kind.type !== 'container' || container === undefined) return { ...check, token: '' }
  return { ...placeholderFor(check, 'The container of this service has stopped.'), container }
}

/** Returns a critical check that takes the place of one that can no longer run. */
export const placeholderFor = (
  { id, serviceId, outputMaxSize, advisory, container }: CheckDefinition,
  notes: string,
): CheckDefinition => ({
  id,
  name: id,
  notes,
  serviceId,
  token: '',
  status: 'critical',
  kind: { type: 'ttl', ttl: retentionMs },
  successBeforePassing: 0,
  failuresBeforeWarning: 0,
  failuresBeforeCritical: 0,
  outputMaxSize,
  ...(advisory !== undefined && { advisory }),
  ...(container !== undefined && { container }),
  written: {},
})

/** A record waits for an absent service: for an hour, or while its container exists. */
function followService(record: CheckRecord, service: ServiceDefinition | undefined, context: RetentionContext): void {
  const { records, now } = context
  const { serviceId, container, waitsUntil } = record
  const isWaiting = waitsUntil !== undefined
  if (isWaiting && now >= waitsUntil) drop(record, 'its service has been absent for an hour', context)
  else if (service === undefined) {
    if (!isWaiting) records.setCheck({ ...record, waitsUntil: container === undefined ? now + retentionMs : Infinity })
  } else if (
    isWaiting
    && (container !== service.container || (records.services.has(serviceId) && !resumes(record, service)))
  )
    drop(record, container === undefined ? 'another source has taken over its service' : containerGone, context)
  else if (isWaiting || container !== service.container)
    records.setCheck({ ...record, container: service.container, waitsUntil: undefined })
}

/** An application that uses the Node.js client deregisters and registers its service at each restart. */
const resumes = ({ marker }: CheckRecord, service: ServiceDefinition): boolean =>
  marker !== undefined && isFromClientLibrary(service)

function drop({ id, serviceId, marker }: CheckRecord, reason: string, { records, log }: RetentionContext): void {
  records.deleteCheck(id)
  if (marker !== undefined) log?.info(`maintenance mode ended: ${reason}`, { service: serviceId })
  else log?.warn('dropped a persisted check whose service no longer exists', { check: id, service: serviceId, reason })
}
