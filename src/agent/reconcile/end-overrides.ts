import { sameData } from '../../lib/data/plain-data.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { originText, type Entry, type EntryOrigin, type IsRenewed, type SourceKind } from '../sources/source.js'
import type { CheckRecord, ServiceRecord } from './api-records.js'
import type { DesiredInputs } from './desired-state.js'

export interface OverrideContext extends DesiredInputs {
  readonly source: SourceKind
  readonly isRenewed: IsRenewed
  /** Undefined in a dry run. */
  readonly log: Logger | undefined
}

/**
 * Updates the records for the current declarations of one source. An override applies only to the declaration that the
 * request found, so a new, changed or renewed declaration ends it. A registration outlasts its declaration.
 */
export function endOverrides(context: OverrideContext): void {
  const { declared, records } = context
  for (const [id, record] of records.services) {
    const current = declared.service(id)
    if (!isOutdated(record.overrides, current, context)) continue
    if (current === undefined) records.setService({ definition: record.definition })
    else replaceService(record, current.origin, context)
  }
  for (const [id, record] of records.checks) {
    const current = declared.check(id)
    if (record.inheritedFrom !== undefined || !isOutdated(record.overrides, current, context)) continue
    if (current !== undefined && !isStillNeeded(record, current.definition.serviceId, context)) {
      if (record.overrides === undefined) logTakeover('check', id, current.origin, context)
      records.deleteCheck(id)
    } else if (record.overrides !== undefined || record.hasLostId !== true)
      records.setCheck({ ...record, overrides: undefined, hasLostId: current !== undefined })
  }
  for (const [id, overrides] of records.removedServices)
    if (isOutdated(overrides, declared.service(id), context)) records.removedServices.delete(id)
  for (const [id, overrides] of records.removedChecks)
    if (isOutdated(overrides, declared.check(id), context)) records.removedChecks.delete(id)
  for (const [id, { overrides }] of records.retagged)
    if (!sameData(overrides?.definition, declared.service(id)?.definition)) records.retagged.delete(id)
}

function isOutdated(
  overridden: Entry<unknown> | undefined,
  current: Entry<unknown> | undefined,
  { source, isRenewed }: OverrideContext,
): boolean {
  if ((current ?? overridden)?.origin.source !== source) return false
  return (
    current === undefined
    || overridden?.origin.at?.file !== current.origin.at?.file
    || isRenewed(current.origin)
    || !sameData(overridden?.definition, current.definition)
  )
}

/** The checks that a client has added separately stay, and so does maintenance mode. */
function replaceService(record: ServiceRecord, origin: EntryOrigin, context: OverrideContext): void {
  const { records } = context
  const { id } = record.definition
  if (record.overrides === undefined) logTakeover('service', id, origin, context)
  records.deleteService(id)
  for (const check of records.checksOf(id))
    if (check.inheritedFrom !== undefined || hasCheck(record, check.id)) records.deleteCheck(check.id)
}

/** Whether its service would lack the check, either now or once the declaration with the same ID is gone. */
const isStillNeeded = ({ id, serviceId, marker }: CheckRecord, declaredFor: string, { records }: DesiredInputs) =>
  marker === undefined
  && serviceId !== ''
  && (serviceId !== declaredFor || hasCheck(records.services.get(serviceId), id))

const hasCheck = (record: ServiceRecord | undefined, checkId: string): boolean =>
  record?.definition.checks.some(({ id }) => id === checkId) === true

function logTakeover(kind: 'service' | 'check', id: string, origin: EntryOrigin, { log }: OverrideContext): void {
  const { name } = origin.source
  log?.warn(`a ${name} declares a ${kind} that was registered over the API: the ${name} wins`, {
    [kind]: id,
    at: originText(origin),
  })
}
