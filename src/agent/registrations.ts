import type { CheckDefinition } from '../config/index.js'
import type { Clock } from '../lib/async/clock.js'
import { errorMessage } from '../lib/errors.js'
import type { Logger } from '../lib/telemetry/index.js'
import { isFromClientLibrary } from '../model/catalog/client-library.js'
import type { DeregisterOptions, LocalCheck, LocalReads, ServiceRegistration } from './api.js'
import { checksWithWarning, maintenanceCheckId, maintenanceReason } from './checks/maintenance.js'
import type { Persistence } from './persistence/persistence.js'
import { substituteId } from './reconcile/api-records.js'
import type { Reconciler } from './reconcile/reconciler.js'
import { awaitSave } from './reconcile/record-store.js'
import { fileKind } from './sources/files/kind.js'
import { originText } from './sources/source.js'

export interface RegistrationsDependencies {
  readonly local: LocalReads
  readonly reconciler: Reconciler
  /** Called after each request, when the local state has changed. */
  readonly onReconciled: () => void
  readonly persistence: Pick<Persistence, 'flush'>
  readonly clock: Clock
  readonly log: Logger
}

/**
 * Turns the requests of clients into records, and has the reconciler apply them. Each method changes the local state
 * before it returns, and resolves when the records are on disk.
 */
export class Registrations {
  readonly #deps: RegistrationsDependencies

  constructor(deps: RegistrationsDependencies) {
    this.#deps = deps
  }

  async registerService({ definition, replaceExistingChecks }: ServiceRegistration): Promise<void> {
    const { local, reconciler, persistence, log } = this.#deps
    const { records, declared } = reconciler
    const { id } = definition
    const overrides = declared.service(id)
    // `Overrides` reports this for files.
    if (overrides !== undefined && overrides.origin.source !== fileKind && !records.services.has(id)) {
      const { name } = overrides.origin.source
      const fields = { service: id, at: originText(overrides.origin) }
      log.warn(`a client registered a service that a ${name} declares: the ${name} wins at the next reload`, fields)
    }
    records.removedServices.delete(id)
    records.retagged.delete(id)
    records.setService({ definition, overrides })
    if (replaceExistingChecks)
      for (const check of local.checksOfService(id)) if (check.definition !== undefined) this.#recordRemoval(check)
    for (const check of definition.checks) this.#recordCheck(check)
    const saved = this.#reconcile()
    // An earlier attempt may have removed checks that are still on disk.
    await (replaceExistingChecks ? Promise.all([saved, awaitSave(`service ${id}`, persistence.flush())]) : saved)
  }

  /**
   * Handles a registration that equals a file, and leaves the service to that file. It applies only the tags under
   * `enable_tag_override`, and the removal of the checks that clients have added.
   */
  async confirmService({ definition: { id, tags }, replaceExistingChecks }: ServiceRegistration): Promise<void> {
    const { reconciler } = this.#deps
    const { records, declared } = reconciler
    const overrides = declared.service(id)
    records.removedServices.delete(id)
    if (overrides?.definition.enableTagOverride === true)
      records.retagged.set(id, { definition: { ...overrides.definition, tags }, overrides })
    if (replaceExistingChecks)
      for (const check of records.checksOf(id)) if (check.marker === undefined) records.deleteCheck(check.id)
    await this.#reconcile(id)
  }

  async registerCheck(definition: CheckDefinition): Promise<void> {
    this.#recordCheck(definition)
    await this.#reconcile()
  }

  /** Removes a service of any source with its checks. Resolves to false if it did not exist. */
  async removeService(id: string, { retainsMaintenance = false }: DeregisterOptions = {}): Promise<boolean> {
    const { local, reconciler } = this.#deps
    const { records, declared } = reconciler
    const existed = local.services().has(id)
    // Delete even if it did not exist: an earlier removal may not be on disk yet.
    records.deleteService(id)
    if (existed) {
      const overrides = declared.service(id)
      if (overrides !== undefined) records.removedServices.set(id, overrides)
      records.retagged.delete(id)
      for (const { definition } of declared.checksOf(id)) records.removedChecks.delete(definition.id)
      for (const check of records.checksOf(id))
        if (check.marker === undefined || !retainsMaintenance) records.deleteCheck(check.id)
    }
    await this.#reconcile()
    return existed
  }

  /**
   * Removes a service whose check has been critical for `deregister_critical_service_after`. A declared service stays,
   * because no client would register it again. Its check keeps it out of DNS until it recovers.
   */
  reap(service: string, check: string): void {
    const { local, reconciler, log } = this.#deps
    const definition = local.services().get(service)?.definition
    if (definition === undefined || reconciler.declared.service(service) !== undefined) return
    log.warn('deregistered a service that was critical for too long', { service, check })
    this.removeService(service, { retainsMaintenance: isFromClientLibrary(definition) }).catch((error: unknown) => {
      log.error('failed to remove a deregistered service from disk', { service, error: errorMessage(error) })
    })
  }

  /** Removes a check of any source, or a maintenance marker. Resolves to false if it did not exist. */
  async removeCheck(id: string): Promise<boolean> {
    const { local, reconciler } = this.#deps
    const check = local.checks().get(id)
    if (check !== undefined) this.#recordRemoval(check)
    // An earlier removal may not be on disk yet.
    else if (!reconciler.records.checks.has(id)) reconciler.records.deleteCheck(id)
    await this.#reconcile(check?.serviceId)
    return check !== undefined
  }

  /** Enables or disables maintenance mode for a service or the node. Resolves to false for an unknown service. */
  async setMaintenance(serviceId: string | undefined, enable: boolean, reason: string): Promise<boolean> {
    const { local, reconciler, clock, log } = this.#deps
    const id = maintenanceCheckId(serviceId)
    const fields = serviceId === undefined ? {} : { service: serviceId }
    if (serviceId !== undefined && !local.services().has(serviceId)) return false
    const exists = local.checks().has(id)
    if (!enable) {
      if (exists) log.info('maintenance mode disabled', fields)
      await this.removeCheck(id)
      return true
    }
    if (!exists) log.info('maintenance mode enabled', { ...fields, reason })
    const warnings = checksWithWarning(local, serviceId)
    const marker = { reason: maintenanceReason(serviceId, reason), since: clock.now(), warnings }
    // An existing marker or check with this ID is unchanged, but it may not be on disk yet.
    const record = exists ? reconciler.records.checks.get(id) : { id, serviceId: serviceId ?? '', marker }
    if (record !== undefined) reconciler.records.setCheck(record)
    await this.#reconcile()
    return true
  }

  #reconcile(serviceId?: string): Promise<unknown> {
    const saved = this.#deps.reconciler.reconcileRecords(serviceId)
    this.#deps.onReconciled()
    return saved
  }

  #recordCheck(definition: CheckDefinition): void {
    const { records, declared } = this.#deps.reconciler
    const { id, serviceId } = definition
    const overrides = declared.check(id)
    if (overrides?.definition.serviceId === serviceId) records.removedChecks.delete(id)
    const other = records.checks.get(id)
    if (other?.inheritedFrom !== undefined && other.definition && other.serviceId !== serviceId) {
      const substitute = { id: substituteId(other) }
      records.setCheck({ ...other, ...substitute, definition: { ...other.definition, ...substitute } })
    }
    records.setCheck({ id, serviceId, definition, overrides })
  }

  /** Another service may have a record or a declaration with the same ID, which stays. */
  #recordRemoval(check: LocalCheck): void {
    const { records, declared } = this.#deps.reconciler
    const id = check.origin.originalId ?? check.id
    const overrides = declared.check(id)
    for (const one of [id, check.id])
      if (records.checks.get(one)?.serviceId === check.serviceId) records.deleteCheck(one)
    if (overrides?.definition.serviceId === check.serviceId) records.removedChecks.set(id, overrides)
  }
}
