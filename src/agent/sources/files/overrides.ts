import { fileAndLine } from '../../../config/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import { BurstLog, type Logger } from '../../../lib/telemetry/index.js'
import type { Override } from '../../api.js'
import type { LocalState } from '../../local-state.js'
import { ApiRecords } from '../../reconcile/api-records.js'
import { compare, type Difference } from '../../reconcile/compare.js'
import type { Reconciler } from '../../reconcile/reconciler.js'
import { isEqualCheck, isEqualService } from './equal-definitions.js'

interface OverridesDeps {
  readonly local: LocalState
  readonly reconciler: Reconciler
  /** Called when an override begins or ends. */
  readonly onChange: () => void
  readonly clock: Clock
  readonly log: Logger
}

/** Reports and logs the services and checks that do not run as their files declare them. */
export class Overrides {
  readonly #deps: OverridesDeps
  readonly #log: BurstLog
  /** By service ID. */
  readonly #current = new Map<string, readonly Override[]>()

  constructor(deps: OverridesDeps) {
    this.#deps = deps
    this.#log = new BurstLog(deps.log, deps.clock, {
      level: 'warn',
      summary: 'more services and checks are overridden through the API',
    })
  }

  /** Oldest first. */
  get all(): readonly Override[] {
    return [...this.#current.values()].flat().sort((a, b) => a.since - b.since)
  }

  /** Compares these services with their files, or all that the API has changed. Call it after each reconciliation. */
  refresh(serviceIds?: ReadonlySet<string>): void {
    for (const serviceId of serviceIds
      ?? new Set([...this.#current.keys(), ...this.#deps.reconciler.servicesWithRecords()])) {
      const before = this.#current.get(serviceId) ?? []
      const overrides = this.#differences(serviceId).map(found => {
        const { kind, id, action, at } = found
        const known = before.find(one => one.kind === kind && one.id === id && one.action === action)
        const fields = { [kind]: id, action, at: fileAndLine(at), hint: '"muster reload" restores it' }
        if (!known) this.#log.log(`a ${kind} is overridden through the API, and differs from its file`, fields)
        return { ...found, since: known?.since ?? this.#deps.clock.now() }
      })
      if (overrides.length === 0) this.#current.delete(serviceId)
      else this.#current.set(serviceId, overrides)
      if (overrides.length !== before.length) this.#deps.onChange()
    }
  }

  close(): void {
    this.#log.flush()
  }

  /** Compares a service with its desired state as it would be without the API's records. */
  #differences(serviceId: string): readonly Omit<Override, 'since'>[] {
    const { local, reconciler } = this.#deps
    const { files } = reconciler
    const declared = files.service(serviceId)?.definition
    const registered = local.registered(serviceId)
    if (declared === undefined && files.checksOf(serviceId).length === 0) return []
    const records = new ApiRecords()
    if (declared === undefined && registered !== undefined) records.setService({ definition: registered })
    const { services, checks } = compare({ declared: files, records, nodeAddress: reconciler.nodeAddress }, local, [
      serviceId,
    ])
    const service = (declared ?? registered)?.name ?? ''
    const overrideOf = (kind: Override['kind'], { id, running, desired }: Difference<unknown>) => {
      const at = desired?.origin.at
      const action: Override['action'] = running === undefined ? 'deregistered' : 'replaced'
      return at === undefined ? [] : [{ kind, id, serviceId, service, action, at }]
    }
    const hasOwnCheck = checks.some(
      ({ id, desired }) => !desired && !files.check(id) && registered?.checks.some(check => check.id === id),
    )
    const isEqual = declared && registered && isEqualService(declared, registered) && !hasOwnCheck
    // The checks of a deregistered service go with it, so only the service is reported.
    const ofChecks = serviceId !== '' && registered === undefined ? [] : checks
    return [
      ...(isEqual === true ? [] : services).flatMap(one => overrideOf('service', one)),
      ...ofChecks
        .filter(({ running, desired }) => !(running && desired && isEqualCheck(running.definition, desired.definition)))
        .flatMap(one => overrideOf('check', one)),
    ]
  }
}
