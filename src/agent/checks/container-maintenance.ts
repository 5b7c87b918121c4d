import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { LocalState } from '../local-state.js'
import type { Persistence } from '../persistence/persistence.js'
import { maintenanceCheckId } from './maintenance.js'

interface ContainerMaintenanceDeps {
  readonly local: LocalState
  readonly persistence: Persistence
  readonly log: Logger
}

interface Marker {
  readonly container: string
  readonly reason: string
  readonly since: number | undefined
}

/**
 * Retains the maintenance mode of a container's service while the container is stopped or its engine is unreachable.
 * The marker stays on disk, with the ID of its container.
 */
export class ContainerMaintenance {
  readonly #deps: ContainerMaintenanceDeps
  /** By the ID of the absent service. */
  readonly #waiting = new Map<string, Marker>()

  constructor(deps: ContainerMaintenanceDeps) {
    this.#deps = deps
  }

  /** The containers that a marker waits for. */
  containers(): readonly string[] {
    return [...this.#waiting.values()].map(({ container }) => container)
  }

  /** Applies a persisted marker now, or when its service returns. */
  restore(serviceId: string, marker: Marker): void {
    this.#waiting.set(serviceId, marker)
    if (this.#deps.local.services().has(serviceId)) this.declared(serviceId, undefined)
  }

  /** Call it before a source withdraws a service. */
  withdrawing(serviceId: string): void {
    const { local } = this.#deps
    const container = local.registered(serviceId)?.container
    const mark = local.checks().get(maintenanceCheckId(serviceId))
    if (container !== undefined && mark !== undefined)
      this.#waiting.set(serviceId, { container, reason: mark.notes, since: mark.since })
  }

  /**
   * Call it after a source has declared a service.
   * @param previous the container that had the service until now
   */
  declared(serviceId: string, previous: string | undefined): void {
    const { local, persistence } = this.#deps
    const container = local.registered(serviceId)?.container
    const waiting = this.#waiting.get(serviceId)
    if (waiting !== undefined && waiting.container !== container) this.#drop(serviceId)
    else if (waiting !== undefined) local.mark(serviceId, waiting.reason, waiting.since)
    this.#waiting.delete(serviceId)
    // A service that moves directly to another container or source retains its marker.
    const mark = previous === container ? undefined : local.checks().get(maintenanceCheckId(serviceId))
    if (mark !== undefined && waiting === undefined)
      this.#logFailure(persistence.putMarker(mark.id, serviceId, mark.notes, mark.since, container))
  }

  containerRemoved(id: string): void {
    for (const [serviceId, { container }] of this.#waiting) if (container === id) this.#drop(serviceId)
  }

  #drop(serviceId: string): void {
    const { local, persistence, log } = this.#deps
    const id = maintenanceCheckId(serviceId)
    this.#waiting.delete(serviceId)
    // A client may have registered the ID and enabled maintenance mode again.
    if (local.checks().has(id)) return
    log.info('maintenance mode ended: its container was removed or replaced', { service: serviceId })
    this.#logFailure(persistence.deleteCheck(id))
  }

  /** A failed write is retried. */
  #logFailure(write: Promise<void>): void {
    write.catch((error: unknown) => {
      this.#deps.log.warn('could not persist a change of maintenance mode', { error: errorMessage(error) })
    })
  }
}
