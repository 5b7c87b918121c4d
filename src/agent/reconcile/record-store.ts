import { startsProgram } from '../../checks/schema/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import type { SecretMask } from '../../lib/text/secret-values.js'
import { maintenanceCheckId } from '../checks/maintenance.js'
import type { PersistedCheck } from '../persistence/persisted-format.js'
import type { Persistence, Restored } from '../persistence/persistence.js'
import { ApiRecords, type CheckRecord } from './api-records.js'
import { placeholderFor, retentionMs } from './retain-checks.js'

const notPersisted = 'This check is no longer declared, and was not persisted because it has a script or a secret.'

export interface RecordStoreDependencies {
  readonly persistence: Persistence
  readonly clock: Clock
  readonly secrets: SecretMask
}

/** Returns the records of the previous process. None of them overrides a declaration any longer. */
export function restoreRecords({ services, checks }: Restored, clock: Clock): ApiRecords {
  const records = new ApiRecords()
  for (const definition of services) records.setService({ definition })
  for (const entry of checks) {
    const { Container: container, Expires } = entry
    const remainingMs = Expires === undefined ? Infinity : Math.min(Expires - clock.now(), retentionMs)
    const waitsUntil = (container ?? Expires) === undefined ? undefined : clock.monotonic() + remainingMs
    records.setCheck({ ...recordOf(entry), container, waitsUntil })
  }
  records.takeChanges()
  return records
}

function recordOf(entry: PersistedCheck): CheckRecord {
  if (entry.Source === 'remote') {
    const { Check: definition, InheritedFrom: inheritedFrom } = entry
    return { id: definition.id, serviceId: definition.serviceId, definition, inheritedFrom }
  }
  const { ServiceID: serviceId, Reason: reason, Since: since, Warnings: warnings } = entry
  return {
    id: maintenanceCheckId(serviceId === '' ? undefined : serviceId),
    serviceId,
    marker: { reason, since, warnings },
  }
}

/** Persists the changed records. Rejects with MusterError AGENT_NOT_SAVED, and the write is then retried. */
export function persistRecords(records: ApiRecords, deps: RecordStoreDependencies): Promise<unknown> {
  const { persistence } = deps
  const { services, checks } = records.takeChanges()
  return Promise.all([
    ...[...services].map(id => {
      const record = records.services.get(id)
      return record === undefined
        ? awaitDelete(`service ${id}`, persistence.deleteService(id))
        : awaitSave(`service ${id}`, persistence.putService(record.definition))
    }),
    ...[...checks].map(id => persistCheck(id, records.checks.get(id), deps)),
  ])
}

function persistCheck(id: string, record: CheckRecord | undefined, deps: RecordStoreDependencies): Promise<void> {
  const { persistence, clock, secrets } = deps
  const { serviceId = '', definition, marker, inheritedFrom, container, waitsUntil = Infinity } = record ?? {}
  const Expires = waitsUntil === Infinity ? undefined : Math.round(clock.now() + waitsUntil - clock.monotonic())
  const owner = { Container: container, Expires }
  if (marker !== undefined)
    return awaitSave(
      `maintenance marker ${id}`,
      persistence.putMarker(id, serviceId, marker.reason, marker.since, {
        ...owner,
        ...(marker.warnings && { Warnings: marker.warnings }),
      }),
    )
  if (definition === undefined) return awaitDelete(`check ${id}`, persistence.deleteCheck(id))
  // A client must not make the agent persist the script or secret of a file.
  const isPrivate =
    inheritedFrom !== undefined && (startsProgram(definition.kind.type) || hasSecret(definition, secrets))
  const stored = isPrivate ? placeholderFor(definition, notPersisted) : definition
  return awaitSave(`check ${id}`, persistence.putCheck(stored, { ...owner, InheritedFrom: inheritedFrom }))
}

function hasSecret(value: unknown, secrets: SecretMask): boolean {
  if (typeof value === 'string') return secrets.mask(value) !== value
  return typeof value === 'object' && value !== null && Object.values(value).some(one => hasSecret(one, secrets))
}

/** Returns a function that wraps a failed write in an error explaining the consequence to the client. */
const explainFailure =
  (consequence: string, hint: string) =>
  (entry: string, write: Promise<void>): Promise<void> =>
    write.catch((error: unknown) => {
      const limitHint = error instanceof MusterError && error.code === 'AGENT_TOO_MANY_ENTRIES' ? error.hint : undefined
      throw new MusterError('AGENT_NOT_SAVED', `${entry} ${consequence}: ${errorMessage(error)}`, {
        cause: error,
        hint: limitHint ?? hint,
      })
    })

export const awaitSave = explainFailure(
  'is registered, but would not survive a restart',
  'the agent keeps retrying; free up disk space or make data_dir writable',
)

const awaitDelete = explainFailure(
  'is removed, but would come back at a restart',
  'the agent keeps retrying; make data_dir writable',
)
