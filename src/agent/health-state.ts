import type { CheckDefinition, ServiceDefinition } from '../config/index.js'
import { waitingMarkerPrefix, worstStatus, type CheckStatus } from '../model/catalog/health.js'
import type { Cause } from '../model/changes.js'
import { isAdvisory, type HealthReads, type LocalCheck, type LocalService } from './api.js'
import { waitingMarker } from './checks/waiting-marker.js'
import type { LocalChange, LocalState } from './local-state.js'

/** What the sync and the aliases need. */
export type WatchedHealth = HealthReads & Pick<LocalState, 'subscribe' | 'adoptTags' | 'cause'>

/**
 * Returns the status that the catalog has for a service, or for the node. It is critical if the catalog lacks the
 * service under this name, address and port.
 */
export type PublishedStatus = (service: ServiceDefinition | undefined) => CheckStatus

/** A service or the node, while it has withheld checks. */
interface Wait {
  readonly checkIds: Set<string>
  /** The IDs of the checks that it had when the wait began. */
  readonly previousIds: readonly string[]
}

/**
 * The local state as it decides about traffic: the catalog, DNS, aliases and `/v1/agent/health` read this.
 *
 * It lacks the advisory checks. It also lacks the *withheld* checks: those that a file has added to a serving instance
 * or its node, until their first result. Until then, the checks that they replace remain, and no instance that they
 * cover may become healthier. An instance that is not passing therefore gets a marker with its worst status since.
 */
export class HealthState implements WatchedHealth {
  readonly #local: LocalState
  readonly #publishedStatus: PublishedStatus
  readonly #listeners = new Set<(change: LocalChange) => void>()
  /** By check ID. */
  readonly #withheld = new Map<string, { readonly serviceId: string; readonly cause: Cause }>()
  /** By service ID; '' is the node. */
  readonly #waits = new Map<string, Wait>()
  /** The markers, and the previous checks of the waits. By check ID. */
  readonly #temporary = new Map<string, LocalCheck>()

  constructor(local: LocalState, publishedStatus: PublishedStatus) {
    this.#local = local
    this.#publishedStatus = publishedStatus
    local.subscribe(change => {
      this.#changed(change)
    })
  }

  get cause(): Cause | undefined {
    return this.#local.cause
  }

  services(): ReadonlyMap<string, LocalService> {
    return this.#local.services()
  }

  checks(): ReturnType<HealthReads['checks']> {
    return this.#checks
  }

  checksOfService(serviceId: string): readonly LocalCheck[] {
    const running = this.#local.checksOfService(serviceId).filter(this.#counts)
    if (this.#temporary.size === 0) return running
    const ids = [...(this.#waits.get(serviceId)?.previousIds ?? []), waitingMarkerPrefix + serviceId]
    const temporary = ids.flatMap(id => (this.#running(id) === undefined ? (this.#temporary.get(id) ?? []) : []))
    return [...running, ...temporary.filter(check => check.serviceId === serviceId)]
  }

  adoptTags(serviceId: string, tags: readonly string[]): void {
    this.#local.adoptTags(serviceId, tags)
  }

  /** Calls `listener` after each change. It may also name a check whose entry here is unchanged. */
  subscribe(listener: (change: LocalChange) => void): { close(): void } {
    this.#listeners.add(listener)
    return { close: () => this.#listeners.delete(listener) }
  }

  /** Returns a test of whether a service, or the node for '', is serving now, both here and in the catalog. */
  servingTest(): (serviceId: string) => boolean {
    const ofNode = this.#statusOf('')
    return serviceId => ofNode !== 'critical' && (serviceId === '' || this.#statusOf(serviceId) !== 'critical')
  }

  isWithheld(checkId: string): boolean {
    return this.#withheld.has(checkId)
  }

  /** Call it before the local state gets the check, or loses the checks that it replaces. */
  withhold({ id, serviceId }: CheckDefinition, cause: Cause): void {
    const previous = this.#withheld.get(id)?.serviceId ?? serviceId
    const wait = this.#waits.get(serviceId) ?? this.#startWait(serviceId)
    // The ID may have belonged to a check of another service.
    if (this.#temporary.get(id)?.serviceId !== serviceId) this.#temporary.delete(id)
    wait.checkIds.add(id)
    this.#withheld.set(id, { serviceId, cause })
    if (previous !== serviceId) this.#leaveWait(previous, id)
  }

  /** Ends the wait for a check, because it has a result or is no longer the same check. */
  release(id: string): void {
    const withheld = this.#withheld.get(id)
    if (withheld === undefined) return
    const { serviceId, cause } = withheld
    this.#withheld.delete(id)
    this.#local.because(this.cause ?? cause, () => {
      this.#leaveWait(serviceId, id)
      if (this.#running(id) !== undefined) this.#changed({ kind: 'check', id, op: 'put' })
    })
  }

  readonly #counts = (check: LocalCheck): boolean => !isAdvisory(check) && !this.#withheld.has(check.id)

  readonly #checks = {
    get: (id: string): LocalCheck | undefined => this.#running(id) ?? this.#temporary.get(id),
    has: (id: string): boolean => this.#checks.get(id) !== undefined,
    values: (): readonly LocalCheck[] => [
      ...[...this.#local.checks().values()].filter(this.#counts),
      ...[...this.#temporary.values()].filter(({ id }) => this.#running(id) === undefined),
    ],
  }

  #running(id: string): LocalCheck | undefined {
    const check = this.#local.checks().get(id)
    return check !== undefined && this.#counts(check) ? check : undefined
  }

  /** The worst status of the own checks of a service or the node, here and in the catalog. */
  #statusOf(serviceId: string): CheckStatus {
    const service = this.#local.services().get(serviceId)
    const statuses = this.checksOfService(serviceId).map(({ status }) => status)
    return statuses.reduce(worstStatus, this.#publishedStatus(service?.definition))
  }

  #startWait(serviceId: string): Wait {
    const previous = this.checksOfService(serviceId).filter(({ definition }) => definition !== undefined)
    for (const check of previous) this.#temporary.set(check.id, check)
    const wait = { checkIds: new Set<string>(), previousIds: previous.map(({ id }) => id) }
    this.#waits.set(serviceId, wait)
    this.#updateMarkers(serviceId)
    return wait
  }

  /** Ends the wait when its last check leaves. */
  #leaveWait(serviceId: string, checkId: string): void {
    const wait = this.#waits.get(serviceId)
    wait?.checkIds.delete(checkId)
    if (wait?.checkIds.size !== 0) return
    this.#waits.delete(serviceId)
    for (const id of wait.previousIds) if (this.#temporary.get(id)?.serviceId === serviceId) this.#removeTemporary(id)
    this.#updateMarkers(serviceId)
  }

  #changed(change: LocalChange): void {
    const { kind, id, op } = change
    const check = kind === 'check' ? this.#local.checks().get(id) : undefined
    if (check !== undefined && !this.#counts(check)) {
      // An edit may have made a published check advisory.
      if (op === 'put' && isAdvisory(check))
        this.#notify({ kind, id, op: 'gone', token: check.definition?.token ?? '' })
      return
    }
    this.#notify(change)
    if (this.#waits.size === 0 || op === 'output') return
    if (kind === 'service') this.#updateMarkers(id)
    else if (check !== undefined && check.status !== 'passing') this.#updateMarkers(check.serviceId)
  }

  /** Updates the marker of a service, or those of all services for ''. */
  #updateMarkers(owner: string): void {
    const ofNode = this.#statusOf('')
    for (const serviceId of owner === '' ? this.#local.services().keys() : [owner]) {
      const id = waitingMarkerPrefix + serviceId
      const service = this.#local.services().get(serviceId)
      const isCovered = service !== undefined && (this.#waits.has('') || this.#waits.has(serviceId))
      const status = isCovered ? worstStatus(ofNode, this.#statusOf(serviceId)) : 'passing'
      if (service === undefined || status === 'passing') this.#removeTemporary(id)
      else if (this.#temporary.get(id)?.status !== status) {
        this.#temporary.set(id, waitingMarker(service, status))
        this.#notify({ kind: 'check', id, op: 'put' })
      }
    }
  }

  #removeTemporary(id: string): void {
    const token = this.#temporary.get(id)?.definition?.token ?? ''
    if (this.#temporary.delete(id) && this.#running(id) === undefined)
      this.#notify({ kind: 'check', id, op: 'gone', token })
  }

  #notify(change: LocalChange): void {
    for (const listener of this.#listeners) listener(change)
  }
}
