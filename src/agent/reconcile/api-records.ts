import type { CheckDefinition, ServiceDefinition } from '../../config/index.js'
import type { Entry } from '../sources/source.js'

export interface ServiceRecord {
  readonly definition: ServiceDefinition
  /** The declaration that the registration has replaced. */
  readonly overrides?: Entry<ServiceDefinition> | undefined
}

/** Maintenance mode. `since` is in Unix milliseconds. */
export interface Marker {
  readonly reason: string
  readonly since: number | undefined
  /** The checks that had a warning when the mode began. Undefined if an earlier release has begun it. */
  readonly warnings?: readonly string[] | undefined
}

/** A check has a `definition`, and maintenance mode a `marker`. */
export interface CheckRecord {
  readonly id: string
  /** '' for the node. */
  readonly serviceId: string
  readonly definition?: CheckDefinition
  readonly marker?: Marker
  /** The declaration that the registration has replaced. Without it, a declaration with this ID takes precedence. */
  readonly overrides?: Entry<CheckDefinition> | undefined
  /** A declaration for another service has taken the ID, and may take it again. */
  readonly hasLostId?: boolean
  /** Set for the copy of a declared check that an overridden service retains: where it was declared. */
  readonly inheritedFrom?: string | undefined
  /** The ID of the container that has the service. */
  readonly container?: string | undefined
  /** Set while the service is absent: until when the record waits for it, in monotonic ms. */
  readonly waitsUntil?: number | undefined
}

/** The ID of a check whose own ID a check of another service has taken. */
export const substituteId = ({ id, serviceId }: Pick<CheckRecord, 'id' | 'serviceId'>): string => `${id}@${serviceId}`

/** The ID of the declared check that an inherited record is a copy of. */
export function originalIdOf({ id, serviceId }: CheckRecord): string {
  const suffix = substituteId({ id: '', serviceId })
  return id.endsWith(suffix) ? id.slice(0, -suffix.length) : id
}

/** The IDs of the services and checks that were set or deleted, and of the services that those checks belong to. */
export type RecordChanges = Readonly<Record<'services' | 'checks' | 'servicesOfChecks', Set<string>>>

const noChanges = (): RecordChanges => ({ services: new Set(), checks: new Set(), servicesOfChecks: new Set() })
const none: readonly never[] = []

/** What clients have registered, overridden and removed through the API. Only services and checks are persisted. */
export class ApiRecords {
  readonly removedServices = new Map<string, Entry<ServiceDefinition>>()
  readonly removedChecks = new Map<string, Entry<CheckDefinition>>()
  /** The services of files with the tags that a client has set under `reject_api_overrides`. */
  readonly retagged = new Map<string, ServiceRecord>()
  readonly #services = new Map<string, ServiceRecord>()
  readonly #checks = new Map<string, CheckRecord>()
  readonly #checksByService = new Map<string, Map<string, CheckRecord>>()
  #changes = noChanges()

  get services(): ReadonlyMap<string, ServiceRecord> {
    return this.#services
  }
  get checks(): ReadonlyMap<string, CheckRecord> {
    return this.#checks
  }

  /** The IDs of the services that are registered, or that a registered check belongs to. */
  serviceIds(): ReadonlySet<string> {
    return new Set([...this.#services.keys(), ...this.#checksByService.keys()])
  }

  checksOf(serviceId: string): readonly CheckRecord[] {
    const checks = this.#checksByService.get(serviceId)
    return checks === undefined ? none : [...checks.values()]
  }

  setService(record: ServiceRecord): void {
    this.#services.set(record.definition.id, record)
    this.#changes.services.add(record.definition.id)
  }

  deleteService(id: string): void {
    this.#services.delete(id)
    this.#changes.services.add(id)
  }

  setCheck(record: CheckRecord): void {
    const { id, serviceId } = record
    if (this.#checks.get(id)?.serviceId !== serviceId) this.deleteCheck(id)
    this.#checks.set(id, record)
    const ofService = this.#checksByService.get(serviceId) ?? new Map<string, CheckRecord>()
    this.#checksByService.set(serviceId, ofService.set(id, record))
    this.#changes.checks.add(id)
    this.#changes.servicesOfChecks.add(serviceId)
  }

  deleteCheck(id: string): void {
    this.#changes.checks.add(id)
    const serviceId = this.#checks.get(id)?.serviceId
    if (serviceId === undefined) return
    this.#checks.delete(id)
    const ofService = this.#checksByService.get(serviceId)
    ofService?.delete(id)
    if (ofService?.size === 0) this.#checksByService.delete(serviceId)
    this.#changes.servicesOfChecks.add(serviceId)
  }

  /** The changes since the last {@link takeChanges}. */
  get changes(): RecordChanges {
    return this.#changes
  }

  takeChanges(): RecordChanges {
    const changes = this.#changes
    this.#changes = noChanges()
    return changes
  }

  /** Returns independent records for a dry run. */
  copy(): ApiRecords {
    const copy = new ApiRecords()
    for (const record of this.#services.values()) copy.setService(record)
    for (const record of this.#checks.values()) copy.setCheck(record)
    for (const [id, record] of this.removedServices) copy.removedServices.set(id, record)
    for (const [id, record] of this.removedChecks) copy.removedChecks.set(id, record)
    for (const [id, record] of this.retagged) copy.retagged.set(id, record)
    return copy
  }
}
