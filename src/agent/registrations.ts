import type { CheckRunner } from '../checks/index.js'
import type { Clock } from '../lib/async/clock.js'
import { MusterError, errorMessage } from '../lib/errors.js'
import type { CheckDefinition, DeclaredCheck, DeclaredService, ServiceDefinition } from '../config/index.js'
import type { Logger } from '../lib/telemetry/index.js'
import type { LocalCheck, ServiceRegistration } from './api.js'
import type { CheckStates } from './checks/check-states.js'
import { RetainedMaintenance } from './checks/retained-maintenance.js'
import type { LocalState, RestoreStatus, AffectedChecks } from './local-state.js'
import { maintenanceCheckId, maintenanceType } from './checks/maintenance.js'
import type { PersistedCheck } from './persistence/persisted-format.js'
import type { Persistence } from './persistence/persistence.js'
import { apiKind, apiOrigin } from './sources/api/kind.js'
import { fileKind } from './sources/files/kind.js'
import { originText, type EntryOrigin, type SourceKind } from './sources/source.js'

export interface RegistrationsDependencies {
  readonly local: LocalState
  readonly runner: CheckRunner
  readonly states: CheckStates
  readonly persistence: Persistence
  readonly clock: Clock
  readonly log: Logger
}

/** A declared service that `deregister_critical_service_after` has removed. */
export interface ReapedService {
  readonly id: string
  readonly name: string
  readonly origin: EntryOrigin
  readonly checkId: string
  /** Unix milliseconds. */
  readonly since: number
}

/**
 * Handles every registration and deregistration: updates the local state, starts and stops checks, and persists API
 * registrations. A config file takes precedence over an API registration with the same ID.
 */
export class Registrations {
  readonly retainedMaintenance: RetainedMaintenance
  /** By ID. An entry lasts until its service is registered again or no longer declared. */
  readonly reaped = new Map<string, ReapedService>()
  readonly #deps: RegistrationsDependencies
  readonly #restore: RestoreStatus
  /** Checks of API services that a config file has taken over since startup. They must not be restored. */
  readonly #takenOver = new Set<string>()

  constructor(deps: RegistrationsDependencies) {
    this.#deps = deps
    this.retainedMaintenance = new RetainedMaintenance(deps)
    this.#restore = definition => deps.states.restore(definition)
  }

  /** Restores services registered through the API. Call it before applying config files, which take precedence. */
  restoreServices(services: readonly ServiceDefinition[]): void {
    for (const service of services)
      this.#deps.local.putService(service, apiOrigin, { replaceChecks: 'none', withoutChecks: true })
  }

  /**
   * Restores checks and maintenance markers registered through the API. Call it after applying config files, which may
   * declare their services.
   */
  restoreChecks(checks: readonly PersistedCheck[]): void {
    const { local, log } = this.#deps
    for (const entry of checks) {
      const serviceId = entry.Source === 'maintenance' ? entry.ServiceID : entry.Check.serviceId
      const id =
        entry.Source === 'maintenance' ? maintenanceCheckId(serviceId === '' ? undefined : serviceId) : entry.Check.id
      if (this.#takenOver.has(id)) continue
      if (entry.Source === 'maintenance') {
        if (serviceId === '') local.mark(undefined, entry.Reason, entry.Since)
        else this.retainedMaintenance.restore(serviceId, entry.Reason, entry.Since, entry)
      } else if (serviceId !== '' && !local.services().has(serviceId)) {
        log.warn('dropped a persisted check whose service no longer exists', { check: id, service: serviceId })
        this.#logDeleteFailure(this.#deps.persistence.deleteCheck(id))
      } else if (local.checks().get(id)?.origin.source.isDeclarative === true) {
        log.warn('a file declares a check that was registered over the API: the file wins', { check: id })
        this.#logDeleteFailure(this.#deps.persistence.deleteCheck(id))
      } else {
        this.#updateRunner({ put: toList(local.putCheck(entry.Check, apiOrigin, this.#restore)), gone: [] })
      }
    }
  }

  /**
   * Registers or updates a service of a declarative source.
   * @param isRestored the source has declared it before, so taking it back from the API needs no warning
   */
  declareService(source: SourceKind, { definition, origin }: DeclaredService, isRestored = false): void {
    const { local, log, persistence } = this.#deps
    if (local.services().get(definition.id)?.origin.source === apiKind) {
      const owned = local.registered(definition.id)?.checks ?? []
      log[isRestored ? 'debug' : 'warn'](
        `a ${source.name} declares a service that was registered over the API: the ${source.name} wins`,
        {
          service: definition.id,
          at: source.describe(origin),
        },
      )
      this.#logDeleteFailure(persistence.deleteService(definition.id))
      for (const check of owned) {
        this.#takenOver.add(check.id)
        this.#logDeleteFailure(persistence.deleteCheck(check.id))
      }
    }
    for (const { id } of definition.checks)
      if (local.checks().get(id)?.origin.source === apiKind) this.#logDeleteFailure(persistence.deleteCheck(id))
    this.reaped.delete(definition.id)
    const previous = local.registered(definition.id)?.container
    this.#updateRunner(
      local.putService(definition, { source, at: origin }, { replaceChecks: 'own', restore: this.#restore }),
    )
    this.retainedMaintenance.declared(definition.id, previous)
  }

  /** Registers a standalone check of a declarative source. Logs and returns false if its service does not exist. */
  declareCheck(source: SourceKind, { definition, origin }: DeclaredCheck, isRestored = false): boolean {
    const { local, log, persistence } = this.#deps
    if (definition.serviceId !== '' && !local.services().has(definition.serviceId)) {
      log.warn('a file declares a check of a service that does not exist', {
        check: definition.id,
        service: definition.serviceId,
        at: source.describe(origin),
      })
      return false
    }
    if (local.checks().get(definition.id)?.origin.source === apiKind) {
      log[isRestored ? 'debug' : 'warn'](
        `a ${source.name} declares a check that was registered over the API: the ${source.name} wins`,
        {
          check: definition.id,
          at: source.describe(origin),
        },
      )
      this.#logDeleteFailure(persistence.deleteCheck(definition.id))
    }
    this.#updateRunner({ put: toList(local.putCheck(definition, { source, at: origin }, this.#restore)), gone: [] })
    return true
  }

  /** Removes a service that its source no longer declares, unless another source has taken it over. */
  withdrawService(source: SourceKind, id: string): void {
    if (this.reaped.get(id)?.origin.source === source) this.reaped.delete(id)
    if (this.#deps.local.services().get(id)?.origin.source !== source) return
    this.retainedMaintenance.withdrawing(id)
    this.#removeService(id)
  }

  /** Removes a check that its source no longer declares. */
  withdrawCheck(source: SourceKind, id: string): void {
    const { local, runner } = this.#deps
    if (local.checks().get(id)?.origin.source !== source) return
    local.removeCheck(id)
    runner.stop(id)
  }

  /** Registers a service from the API. Resolves when it is on disk. */
  registerService({ definition, replaceExistingChecks }: ServiceRegistration): Promise<void> {
    const { local, log, persistence } = this.#deps
    const before = local.services().get(definition.id)?.origin
    // `Overrides` reports this for files.
    if (before?.source.isDeclarative === true && before.source !== fileKind) {
      const { name } = before.source
      log.warn(`a client registered a service that a ${name} declares: the ${name} wins at the next reload`, {
        service: definition.id,
        at: originText(before),
      })
    }
    this.reaped.delete(definition.id)
    this.retainedMaintenance.registered(definition.id)
    const affected = local.putService(definition, apiOrigin, { replaceChecks: replaceExistingChecks ? 'all' : 'none' })
    this.#updateRunner(affected)
    const service = awaitSave(`service ${definition.id}`, persistence.putService(definition))
    if (definition.checks.length === 0 && affected.gone.length === 0 && !replaceExistingChecks) return service
    return all([
      service,
      ...definition.checks.map(check => awaitSave(`check ${check.id}`, persistence.putCheck(check))),
      ...affected.gone.map(id => awaitDelete(`check ${id}`, persistence.deleteCheck(id))),
      // An earlier attempt may have removed checks that are still on disk.
      ...(replaceExistingChecks ? [awaitSave(`service ${definition.id}`, persistence.flush())] : []),
    ])
  }

  /** Registers a check from the API. Resolves when it is on disk. */
  async registerCheck(definition: CheckDefinition): Promise<void> {
    const { local, persistence } = this.#deps
    this.#updateRunner({ put: toList(local.putCheck(definition, apiOrigin)), gone: [] })
    await awaitSave(`check ${definition.id}`, persistence.putCheck(definition))
  }

  /**
   * Removes a service and its checks, whether it came from a file or the API. Resolves when the removal is on disk, to
   * false if the service did not exist.
   */
  async removeService(id: string): Promise<boolean> {
    const { local, persistence } = this.#deps
    const existed = local.services().has(id)
    const persistedChecks = existed ? local.checksOfService(id).filter(check => check.origin.source === apiKind) : []
    this.#removeService(id)
    await Promise.all([
      // Delete even if it did not exist: an earlier removal may not be on disk yet.
      awaitDelete(`service ${id}`, persistence.deleteService(id)),
      ...persistedChecks.map(check => awaitDelete(`check ${check.id}`, persistence.deleteCheck(check.id))),
    ])
    return existed
  }

  /**
   * Removes a check or maintenance marker, whether it came from a file or the API. Returns false if it does not exist.
   */
  async removeCheck(id: string): Promise<boolean> {
    const { local, persistence, runner } = this.#deps
    const existed = local.removeCheck(id)
    if (existed) runner.stop(id)
    await awaitDelete(`check ${id}`, persistence.deleteCheck(id))
    return existed
  }

  /**
   * Enables or disables maintenance mode for a service or the node. Resolves when the change is on disk, to false if
   * the service does not exist.
   */
  async setMaintenance(serviceId: string | undefined, enable: boolean, reason: string): Promise<boolean> {
    const { local, log, persistence } = this.#deps
    const id = maintenanceCheckId(serviceId)
    if (serviceId !== undefined && !local.services().has(serviceId)) return false
    if (!enable) {
      if (local.checks().has(id))
        log.info('maintenance mode disabled', serviceId === undefined ? {} : { service: serviceId })
      await this.removeCheck(id)
      return true
    }
    if (!local.checks().has(id))
      log.info('maintenance mode enabled', { ...(serviceId !== undefined && { service: serviceId }), reason })
    local.mark(serviceId, reason)
    // An existing entry with this ID is unchanged, whether it is a marker or an ordinary check.
    const mark = local.checks().get(id)
    const container = serviceId === undefined ? undefined : local.registered(serviceId)?.container
    if (mark?.type === maintenanceType)
      await awaitSave(
        `maintenance marker ${id}`,
        persistence.putMarker(id, serviceId ?? '', mark.notes, mark.since, { Container: container }),
      )
    return true
  }

  #removeService(id: string): void {
    const gone = this.#deps.local.removeService(id)
    if (gone !== undefined) this.#updateRunner(gone)
  }

  #updateRunner({ put, gone }: AffectedChecks): void {
    const { local, runner, states } = this.#deps
    for (const id of gone) runner.stop(id)
    for (const check of put) {
      if (check.definition === undefined) continue
      const expires = states.expires(check.id)
      const known = expires !== undefined || local.hasReported(check.id)
      runner.start(
        check.definition,
        known
          ? { status: check.status, output: check.output, ...(expires === undefined ? {} : { ttlExpires: expires }) }
          : undefined,
      )
      // A TTL check has a deadline only once it has started.
      states.save(check.id)
    }
  }

  /** For deletions that are not awaited: they are retried, and leftovers are deleted at the next start. */
  #logDeleteFailure(deletion: Promise<void>): void {
    deletion.catch((error: unknown) => {
      this.#deps.log.warn('could not delete a persisted entry', { error: errorMessage(error) })
    })
  }
}

/** Returns a function that wraps a failed write in an error explaining the consequence to the client. */
const explainFailure =
  (consequence: string, hint: string) =>
  (entry: string, write: Promise<void>): Promise<void> =>
    write.catch((error: unknown) => {
      throw new MusterError('AGENT_NOT_SAVED', `${entry} ${consequence}: ${errorMessage(error)}`, {
        cause: error,
        hint,
      })
    })

const awaitSave = explainFailure(
  'is registered, but would not survive a restart',
  'the agent keeps retrying; free up disk space or make data_dir writable',
)

const awaitDelete = explainFailure(
  'is removed, but would come back at a restart',
  'the agent keeps retrying; make data_dir writable',
)

async function all(writes: readonly Promise<void>[]): Promise<void> {
  await Promise.all(writes)
}

const toList = (check: LocalCheck | undefined): readonly LocalCheck[] => (check === undefined ? [] : [check])
